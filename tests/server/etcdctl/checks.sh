# shellcheck shell=bash
# These functions make assertions on the output of commands. Source this file.
#
#   expect WHAT WANTED COMMAND...    the output contains WANTED; 'not WANTED': it does not
#   await WHAT WANTED COMMAND...     the same, but retries the command for up to two minutes

fail() {
  echo "FAIL: $*" >&2
  exit 1
}

output_is_wanted() { # WANTED OUTPUT
  if [[ $1 == 'not '* ]]; then
    [[ $2 != *"${1#not }"* ]]
  else
    [[ $2 == *"$1"* ]]
  fi
}

expect() {
  local output
  output="$("${@:3}" 2>&1)" || true
  output_is_wanted "$2" "$output" || fail "$1: wanted '$2', got: $output"
  echo "ok $1"
}

await() {
  local output deadline=$((SECONDS + 120))
  while ((SECONDS < deadline)); do
    output="$("${@:3}" 2>&1)" || true
    if output_is_wanted "$2" "$output"; then
      echo "ok $1"
      return
    fi
    sleep 0.1
  done
  fail "$1: wanted '$2', got: $output"
}
