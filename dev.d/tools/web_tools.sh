#!/bin/bash
# Chromium, and schemathesis in .deps/schemathesis, for the end-to-end cases of the web page and the ops API. Does
# nothing when they are there.
set -euo pipefail
cd "$(dirname "$0")/../.."

home=$PWD/.deps/schemathesis
requirement='schemathesis==4.32.*'

install_schemathesis() {
  if [ "$(cat "$home/ready" 2>/dev/null)" = "$requirement" ]; then return; fi
  rm -rf "$home"
  python3 -m venv "$home"
  "$home/bin/pip" install --quiet --disable-pip-version-check --no-compile "$requirement"
  echo "$requirement" >"$home/ready"
}

install_schemathesis &
installing=$!
status=0
command -v chromium >/dev/null || dev.d/build/setup.sh web || status=$?
wait "$installing"
exit "$status"
