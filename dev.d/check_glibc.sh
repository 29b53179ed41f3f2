#!/bin/bash
# Fails if a program or library below DIRECTORY needs a newer glibc than VERSION.
#   check_glibc.sh VERSION DIRECTORY
set -euo pipefail
limit=GLIBC_$1 status=0

while IFS= read -r -d '' file; do
  if ! readelf --file-header "$file" >/dev/null 2>&1; then continue; fi
  # A need without a number, such as GLIBC_ABI_DT_RELR (2.36), sorts after all versions. Not every linker records that one.
  newest=$(LC_ALL=C readelf --wide --dynamic --version-info "$file" |
    sed -n -e 's/.*(RELR).*/GLIBC_ABI_DT_RELR/p' -e '/^Version needs/,$s/.*Name: \(GLIBC_[^ ]*\).*/\1/p' -e "1i$limit" |
    sort -V | tail -n 1)
  if [ "$newest" != "$limit" ]; then
    echo "check_glibc: $file needs $newest, but must run on glibc $1" >&2
    status=1
  fi
done < <(find "$2" -type f -print0)
exit $status
