#!/usr/bin/env bash
# Tests the verbs of `lockstep-harness` with the core's adapter, and with the planted bug D2 behind it.
set -euo pipefail
lockstep="$(realpath "$1")" core="$(realpath "$2")" buggy="$(realpath "$3")"
cd "$TEST_TMPDIR"

# Runs `lockstep $3...`, and expects the exit status $1 and a line that matches $2.
expect() {
  local status=0
  "$lockstep" "${@:3}" >out 2>&1 || status=$?
  if [[ $status -eq $1 ]] && grep -qE -- "$2" out; then return; fi
  cat out
  echo "lockstep ${*:3}: expected status $1 and '$2', but the status is $status"
  exit 1
}

expect 0 'follows the protocol' conform --adapter="$core"
expect 1 'expected the greeting' conform --adapter='echo hello'
expect 1 'replay -v conform.trace' conform --adapter="$core | sed -u /^apply/d"
expect 2 'wrote "oops"' fuzz --adapter="$core | sed -u 's/^state.*/oops\n&/'"
expect 2 'cannot be waived' fuzz --adapter="$core" --waive=Crash
expect 2 'lacks the feature' fuzz --adapter="$core --leases" --faults=early-timeout

# Shards merge only if they agree on the adapter's greeting and the waived properties.
for shard in 0 1; do expect 0 PASSED fuzz --adapter="$core" --seeds=4 --shard=$shard/2 --output=shards; done
expect 0 'no violation in 4 seeds' merge shards --junit=junit.xml
grep -q 'lockstep.fuzz.adapter' junit.xml
expect 2 'no --waive instead of' fuzz --adapter="$core" --seeds=4 --shard=0/2 --output=shards --waive=Liveness

# D2 acknowledges entries before they are durable. The simulator must show a write that is lost because of it.
expect 1 'Before that, QuorumLogInv' fuzz --adapter="$buggy" --start-seed=1 --seeds=40 --output=found
grep -q 'The lost write is command .* acknowledged to the client' out
trace="$(awk '/^FAILED: AckedNeverLost/ { found = 1 } found && /^Trace:/ { print $2; exit }' out)"
expect 2 'not run unasked' replay "$trace"
expect 1 '^Reproduced' replay "$trace" --adapter="$buggy"
expect 1 '> write entry' replay -v "$trace" --adapter="$buggy"
expect 3 '^DIVERGED' replay "$trace" --adapter="$core"
expect 0 '^after' shrink "$trace" --adapter="$buggy" --seconds=2 --output=small
expect 1 '^Reproduced' replay small.trace --adapter="$buggy"
expect 0 small.html view small.trace
grep -q '"logs":' small.html
grep -q '"command [0-9]* (client [^"]*","[^"]*","LOST: ' small.html

# A hanging child ends even if the simulator is killed. The pipe is at its end once the child is gone.
mkfifo alive
"$lockstep" conform --adapter='exec 3>alive; echo started >&3; sleep 1000; true' --patience=1000 &
exec 3<alive
read -r _ <&3
kill -s KILL "$!"
cat <&3
