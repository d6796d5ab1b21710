#!/usr/bin/env bash
# Tests that `lockstep-harness` and `lockstep` share the results of an adapter, and that the first refuses other runs.
set -euo pipefail
lockstep="$(realpath "$1")" harness="$(realpath "$2")" core="$(realpath "$3")" recording="$(realpath "$4")"
cd "$TEST_TMPDIR"

# Runs the command $3..., and expects the exit status $1 and a line that matches $2.
expect() {
  local status=0
  "${@:3}" >out 2>&1 || status=$?
  if [[ $status -eq $1 ]] && grep -qE -- "$2" out; then return; fi
  cat out
  echo "${*:3}: expected status $1 and '$2', but the status is $status"
  exit 1
}

expect 0 PASSED "$lockstep" fuzz --adapter="$core" --seeds=2 --shard=0/2 --output=shards --save
expect 0 PASSED "$harness" fuzz --adapter="$core" --seeds=2 --shard=1/2 --output=shards --save
expect 0 '^Again: lockstep-harness fuzz' "$harness" merge shards
expect 0 '^Again: lockstep fuzz' "$lockstep" merge shards
expect 0 '^No violation' "$harness" replay shards/seed-1.trace --adapter="$core"
expect 0 '^No violation' "$lockstep" replay shards/seed-2.trace --adapter="$core"

expect 0 PASSED "$lockstep" fuzz --stack=core --start-seed=1 --seeds=1 --save
expect 2 'not a run of an adapter; use the program' "$harness" replay seed-1.trace
expect 2 'give --adapter' "$harness" fuzz
for verb in replay view; do expect 2 'is a recording of a cluster member' "$harness" "$verb" "$recording"; done
