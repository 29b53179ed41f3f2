#!/bin/bash
# Apptainer, Ollama, oras and Debian's Docker Engine for the end-to-end cases. Does nothing when they are there.
# Docker is unpacked into .deps/docker, because installing its package would replace the machine's own.
set -euo pipefail
cd "$(dirname "$0")/../.."

unpack_docker() (
  if [ -d .deps/docker ]; then exit; fi
  mkdir -p .deps && work=$(mktemp -d "$PWD/.deps/docker.XXXXXX") && cd "$work" || exit
  trap 'rm -rf "$work"' EXIT
  download() { apt-get download -qq docker.io; }
  { download || { apt-get update -qq && download; }; } && dpkg-deb --extract docker.io_*.deb tree && mv tree ../docker
)

status=0
dev.d/tools/conda.sh apptainer apptainer=1.4.5 >/dev/null || status=1
dev.d/tools/conda.sh ollama 'ollama=0.24.*=cpu*' >/dev/null || status=1
dev.d/tools/oras.sh >/dev/null || status=1
unpack_docker || status=1
exit $status
