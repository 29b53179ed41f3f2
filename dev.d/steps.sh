# shellcheck shell=bash
# Runs commands as titled steps and adds up their results.

passed=0
failed=0
retries=()

# step TITLE COMMAND...: adds the command's last `N passed, N failed` line to the totals. A command that prints no such
# line counts as one test.
step() {
  local title=$1 log last began=$SECONDS status=0 verdict=
  log=$(mktemp)
  printf '\n== %s\n' "$title"
  ("${@:2}") 2>&1 | tee "$log" || status=$?
  last=$(grep -E '^[0-9]+ passed, [0-9]+ failed' "$log" | tail -1) || true
  mapfile -t -O ${#retries[@]} retries < <(sed -n 's/^RETRY \(.*\) ([0-9.]* s).*/\1/p' "$log")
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
  printf '== %s: %d s%s\n' "$title" $((SECONDS - began)) "$verdict"
}

# Prints the retries of end-to-end cases and the totals; fails if any step failed.
finish_steps() {
  printf '\nretries: %d\n' ${#retries[@]}
  if [ ${#retries[@]} != 0 ]; then printf '  %s\n' "${retries[@]}"; fi
  printf '%d passed, %d failed\n' $passed $failed
  [ $failed = 0 ]
}
