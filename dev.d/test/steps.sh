# shellcheck shell=bash
# Runs commands as titled steps and adds up their results.

passed=0
failed=0
retries=()
failures=()
times=()

# failure_lines LOG: each failed test with the first line of its reason, or else the end of the log.
failure_lines() {
  { grep --text --no-group-separator -A1 '^FAIL ' "$1" || tail -5 "$1"; } | sed -n '1,40s/^/  /p'
}

# step TITLE COMMAND...: adds the command's last `N passed, N failed` line to the totals. A command that prints no such
# line counts as one test.
step() {
  local title=$1 log last began=$SECONDS status=0 verdict=
  log=$(mktemp)
  printf '\n== %s\n' "$title"
  ("${@:2}") 2>&1 | tee "$log" || status=$?
  last=$(grep -E '^[0-9]+ passed, [0-9]+ failed' "$log" | tail -1) || true
  mapfile -t -O ${#retries[@]} retries < <(sed -n 's/^RETRY \(.*\) ([0-9.]* s).*/\1/p' "$log")
  if [ $status != 0 ]; then failures+=("$title:" "$(failure_lines "$log")"); fi
  rm -f "$log"
  if [[ $last =~ ^([0-9]+)\ passed,\ ([0-9]+)\ failed ]]; then
    passed=$((passed + BASH_REMATCH[1]))
    failed=$((failed + BASH_REMATCH[2]))
    if [ $status != 0 ] && [ "${BASH_REMATCH[2]}" = 0 ]; then failed=$((failed + 1)); fi
  elif [ $status = 0 ]; then
    passed=$((passed + 1))
  else
    failed=$((failed + 1))
  fi
  if [ $status != 0 ]; then verdict=', FAILED'; fi
  times+=("$(printf '%5d s  %s%s' $((SECONDS - began)) "$title" "$verdict")")
  printf '== %s: %d s%s\n' "$title" $((SECONDS - began)) "$verdict"
}

# Prints each step's time, the retries of end-to-end cases, the failures and the totals; fails if any step failed.
# They are repeated because a CI service may keep only the end of a long log.
finish_steps() {
  printf '\ntime: %d s\n' $SECONDS
  printf '  %s\n' "${times[@]}"
  printf 'retries: %d\n' ${#retries[@]}
  if [ ${#retries[@]} != 0 ]; then printf '  %s\n' "${retries[@]}"; fi
  if [ ${#failures[@]} != 0 ]; then printf 'failed in %s\n%s\n' "${failures[@]}"; fi
  printf '%d passed, %d failed\n' $passed $failed
  [ $failed = 0 ]
}
