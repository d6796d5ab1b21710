#!/usr/bin/env bash
# Checks that the exports of a planted bug fail with it, and pass without it.
#
# Usage: planted_test.sh PLANTED LOCKSTEP PROPERTY...
set -euo pipefail

planted="$1" lockstep="$2"
shift 2
folder="$(mktemp -d "${TEST_TMPDIR:-/tmp}/planted.XXXXXX")"

fail() {
  echo "FAIL: $*" >&2
  exit 1
}

"$planted" "$folder" "$@" || fail 'the bug is not found, or its exports do not fail'
for file in "$folder"/*.scenario; do
  "$lockstep" replay "$file" >"$folder/out" || fail "$file fails without the bug: $(cat "$folder/out")"
done

# A program that has the fix cannot try the export, so it must not offer a regression test.
"$lockstep" replay "$folder"/members/* --scenario="$folder/fixed.scenario" >"$folder/out" 2>&1 || true
if [[ -e $folder/fixed.scenario ]]; then
  grep -q 'no regression test' "$folder/fixed.scenario" || fail "$(cat "$folder/fixed.scenario")"
  if grep -q 'DID SOMETHING ELSE' "$folder/out"; then fail 'a difference is exported'; fi
else
  grep -q 'no scenario file: ' "$folder/out" || fail "$(tail "$folder/out")"
fi
echo PASS
