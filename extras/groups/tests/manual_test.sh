#!/usr/bin/env bash
# Runs the program of docs/groups.md twice, and compares its output with what that page says.
set -euo pipefail

diff <(echo 'group 7 has 1, and group 8 has 0') <("$1" "$TEST_TMPDIR/data" --create)
diff <(echo 'group 7 has 2, and group 8 has 0') <("$1" "$TEST_TMPDIR/data")
