#!/bin/bash
# Installs conda-forge packages into .deps/conda/NAME, once, and prints the directory of their programs.
#   conda.sh NAME PACKAGE...
set -euo pipefail
cd "$(dirname "$0")/../.."
prefix=$PWD/.deps/conda/$1
shift
# An environment has its own path in its files, so it is made again after a move.
if [ "$(cat "$prefix/packages" 2>/dev/null)" != "$prefix $*" ]; then
  client=$(command -v micromamba mamba conda | head -1) || client=${MAMBA_EXE:-${CONDA_EXE:-}}
  if [ -z "$client" ]; then
    echo "conda: installing $* needs micromamba, mamba or conda on PATH" >&2
    exit 1
  fi
  rm -rf "$prefix"
  mkdir -p .deps/conda
  # With --quiet, micromamba would hide its errors too.
  if ! "$client" create --yes --prefix "$prefix" --override-channels --channel conda-forge "$@" >"$prefix.log" 2>&1; then
    tail -n 20 "$prefix.log" >&2
    echo "conda: cannot install $prefix; $prefix.log has the whole output" >&2
    exit 1
  fi
  echo "$prefix $*" >"$prefix/packages"
fi
echo "$prefix/bin"
