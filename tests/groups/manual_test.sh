#!/usr/bin/env bash
# Runs the program of docs/groups.md twice, and compares its output with what that page says.
set -euo pipefail

for count in 1 2; do
  diff <(echo "group 7 has $count, and group 8 has 0") <("$1" "$TEST_TMPDIR/data")
done
