#!/bin/bash
# Prints the path of helm, for rendering and testing the chart. Debian 12 has no package of it.
set -euo pipefail
bin=$("$(dirname "$0")/conda.sh" helm kubernetes-helm=3.15.1)
echo "$bin/helm"
