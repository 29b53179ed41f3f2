#!/bin/sh
# Prints the first 8 hex digits of the commit of these sources, or "unknown".
# shellcheck disable=SC2016  # `git archive` fills this in
commit='$Format:%H$'
case $commit in
  # With --git-dir, git does not look for a repository around the sources.
  *Format*) commit=$(git --git-dir="$(dirname "$0")/../../.git" rev-parse --verify HEAD 2>/dev/null) || commit=unknown ;;
esac
printf '%.8s\n' "$commit"
