#!/usr/bin/env bash
# The programs that take a directory leave the user's files in it alone.
#
#   directories_test.sh CLUSTER_BENCHMARK CHAOS
set -euo pipefail
directory="$(mktemp -d -p "${TEST_TMPDIR:-/tmp}")"
mkdir "$directory"/{1,nodes}
for name in mine 1/mine nodes/mine history.ndjson; do echo "$name" >"$directory/$name"; done
cp -r "$directory" "$directory.before"

# No part of the benchmark has this name, so it only prepares its directory and cleans up.
"$1" "$directory" nothing
diff -r "$directory.before" "$directory"

status=0
"$2" --minutes=0.01 --folder="$directory" || status=$?
diff -r "$directory.before" "$directory"
[[ $status -eq 2 ]]
