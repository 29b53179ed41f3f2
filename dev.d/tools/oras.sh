#!/bin/bash
# Prints the path of oras, a registry client for the end-to-end cases. Debian 12 has no package of it.
set -euo pipefail
bin=$("$(dirname "$0")/conda.sh" oras oras=1.2.3)
echo "$bin/oras"
