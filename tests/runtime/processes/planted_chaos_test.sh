#!/usr/bin/env bash
# Runs real processes with a planted bug in the Raft core. Replaying their recordings must report the violated property.
#
#   planted_chaos_test.sh CHAOS PROPERTY...      CHAOS is linked with the patched file
set -euo pipefail
chaos="$1"
shift
output="${TEST_TMPDIR:-$(mktemp -d)}/output"
if "$chaos" --minutes=0.1 --seed=1 --folder="${output%/*}/nodes" >"$output"; then
  echo "FAIL: nothing is found" && exit 1
fi
first="$(grep -m 1 ' at node ' "$output" || true)"
echo "first: $first"
for property in "$@"; do
  if [[ $first == "$property at node "* ]]; then echo PASS && exit; fi
done
cat "$output"
echo "FAIL: expected one of: $*"
exit 1
