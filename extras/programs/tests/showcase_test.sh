#!/usr/bin/env bash
# Runs `./run demo`, which finds, shrinks and draws the bug of examples/standby, and runs the example as real processes.
set -euo pipefail
fuzz="$PWD/examples/standby/fuzz" master="$PWD/examples/standby/master" demo="$PWD/examples/standby/demo.py"
cd "$TEST_TMPDIR"

fail() {
  echo "FAILED: $*" >&2
  exit 1
}

# Usage: expect STATUS PATTERN ARGUMENT...
expect() {
  local status=0
  "$fuzz" "${@:3}" >out 2>&1 || status=$?
  if [[ "$status" != "$1" ]] || ! grep -Eq "$2" out; then fail "${*:3} ended with $status: $(cat out)"; fi
}

STANDBY_FUZZ="$fuzz" "$demo" --output=. >story
(($(wc -l <story) <= 10)) || fail "the story is too long: $(cat story)"
for told in 'wins the election' 'has expired, and master-. becomes the primary' 'overwrites it' '^Page: .*two-primaries.html$'; do
  grep -q "$told" story || fail "the story lacks '$told': $(cat story)"
done
while read -r _ _ sentence; do
  grep -qF "\"text\":\"$sentence\"" two-primaries.html || fail "the demo's page lacks '$sentence'"
done < <(grep '^ ' story)
(($(grep -o '"quoted":true' two-primaries.html | wc -l) >= 2)) || fail "the demo's page does not mark both entries"
grep -q '"lane":"journal"' two-primaries.html || fail "the demo's page has no lane for the journal"

export UNFENCED=1
seed="$(basename seed-*.trace .trace)"
expect 1 'FAILED: NoEntryIsOverwritten' fuzz --start-seed="${seed#seed-}" --seeds=1 --jobs=1
expect 1 '^Reproduced' replay seed-*.trace
expect 1 '^Reproduced' replay --in-process seed-*.trace
expect 1 'AppendEntries' replay --group=1 seed-*.trace
expect 0 '^after +[0-9,]+ events' shrink seed-*.trace --seconds=3 --jobs=1 --output=small
expect 1 '\[master-.\] holds primary' replay small.trace
expect 2 'story:1: expected a time in seconds' view small.trace --story=story
expect 0 small.html view small.trace
grep -q '"text":"master-. holds primary with token' small.html || fail "the page tells no story of its own"
grep -q '"lane":"journal"' small.html || fail "the page has no lane for the journal"

unset UNFENCED
expect 3 'does not violate NoEntryIsOverwritten' replay small.trace
for shard in 0 1; do expect 0 PASSED fuzz --seeds=100 --jobs=1 --shard="$shard/2"; done
expect 0 'no violation in 100 seeds' merge shard-*.result
expect 0 'Campaign: ok' coverage --seeds=5

pids=()
trap 'kill -9 "${pids[@]}" 2>/dev/null || true' EXIT
for i in 1 2 3; do
  "$master" "$i" journal unix://peer{1,2,3} &
  pids[i]=$!
done

# Waits until a master other than number $1 has written the last entry, and prints its number.
await_primary() {
  for _ in {1..1200}; do
    tail -n 1 journal 2>/dev/null | grep -oP "master-\\K[^$1]" && return
    sleep 0.1
  done
  fail "no master writes the journal"
}
primary="$(await_primary 0)"
kill -9 "${pids[primary]}"
before="$(tail -n +2 journal)"
await_primary "$primary"
[[ "$(tail -n +2 journal)" == "$before"* ]] || fail "the new primary has changed earlier entries"
