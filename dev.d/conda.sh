#!/bin/bash
# Installs conda-forge packages into .deps/conda/NAME, once, and prints the directory of their programs.
#   conda.sh NAME PACKAGE...
set -euo pipefail
cd "$(dirname "$0")/.."
prefix=$PWD/.deps/conda/$1
shift
if [ "$(cat "$prefix/packages" 2>/dev/null)" != "$*" ]; then
  client=$(command -v micromamba mamba conda | head -1) || client=${MAMBA_EXE:-${CONDA_EXE:-}}
  if [ -z "$client" ]; then
    echo "conda: installing $* needs micromamba, mamba or conda on PATH" >&2
    exit 1
  fi
  rm -rf "$prefix"
  "$client" create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge "$@" >&2
  echo "$*" >"$prefix/packages"
fi
echo "$prefix/bin"
