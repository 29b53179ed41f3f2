#!/bin/bash
# Hugging Face's own clients for the end-to-end cases, each in a virtual environment below .deps/hub, and a small real
# model (90 MB) in .deps/hub/model. Does nothing when they are there.
#   hub_clients.sh [transformers | pyarrow]    with an argument, also that library (transformers without PyTorch)
#   hub_clients.sh frameworks                  also transformers with PyTorch, datasets, llama.cpp and @huggingface/hub
set -euo pipefail
cd "$(dirname "$0")/../.."
root=$PWD/.deps/hub

# environment NAME REQUIREMENT...
environment() {
  local home=$root/$1
  if [ "$(cat "$home/ready" 2>/dev/null)" = "${*:2}" ]; then return; fi
  rm -rf "$home"
  python3 -m venv --without-pip "$home"
  "$root/pip/bin/pip" --python "$home/bin/python" install --quiet --disable-pip-version-check --no-compile "${@:2}"
  echo "${*:2}" >"$home/ready"
}

if [ ! -x "$root/pip/bin/pip" ]; then python3 -m venv "$root/pip"; fi
environment 0.36 'huggingface_hub==0.36.*'
environment 1 'huggingface_hub==1.*'
environment 2 'huggingface_hub==2.*' safetensors numpy
environment xet-1.2 'huggingface_hub==1.2.*' 'hf_xet==1.2.0'
if [ "${1:-}" = transformers ]; then environment transformers 'transformers==5.*'; fi
if [ "${1:-}" = pyarrow ]; then environment pyarrow 'huggingface_hub==2.*' 'pyarrow==27.*'; fi

if [ "${1:-}" = frameworks ] && [ ! -e "$root/frameworks/ready" ]; then
  mkdir -p "$root/frameworks"
  programs=$(dev.d/tools/conda.sh frameworks python=3.12 pytorch-cpu transformers datasets gguf 'llama.cpp=*=cpu*' nodejs)
  ln -sfn "$programs" "$root/frameworks/bin"
  PATH=$programs:$PATH npm install --silent --prefix "$root/frameworks" @huggingface/hub@2
  touch "$root/frameworks/ready"
fi

# The HTTP library of client 2 fails if HF_HUB_ETAG_TIMEOUT is very large.
if [ ! -e "$root/model.ready" ]; then
  HF_HUB_DISABLE_PROGRESS_BARS=1 HF_HOME=$root/home "$root/0.36/bin/python" - "$root/model" <<'PYTHON'
import sys
import huggingface_hub
huggingface_hub.snapshot_download("sentence-transformers/all-MiniLM-L6-v2", local_dir=sys.argv[1],
                                  allow_patterns=["*.json", "*.txt", "model.safetensors"])
PYTHON
  touch "$root/model.ready"
fi
