#!/bin/bash
# The AWS CRT and the Run:ai model streamer (without PyTorch) in .deps/streamers. Does nothing when they are there.
set -euo pipefail
cd "$(dirname "$0")/../.."

home=$PWD/.deps/streamers
requirements=('awscrt==0.38.*' 'runai-model-streamer==0.18.*' 'runai-model-streamer-s3==0.18.*')
mkdir -p .deps
exec 9>"$home.lock"
flock 9
if [ "$(cat "$home/ready" 2>/dev/null)" = "${requirements[*]}" ]; then exit; fi
rm -rf "$home"
python3 -m venv "$home"
"$home/bin/pip" install --quiet --disable-pip-version-check --no-compile --no-deps "${requirements[@]}"
echo "${requirements[*]}" >"$home/ready"
