#!/usr/bin/env bash
# Runs the commands of "Replay an outage" in docs/operations/incidents.md exactly as they are written, after a leader
# was killed.
#
#   night_test.sh LOCKSTEPD LOCKSTEP MANUAL
#
# shellcheck disable=SC1091,SC2034,SC2154  # cluster.sh defines and reads these variables.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
lockstepd="$(readlink -f "$1")"
program="$(readlink -f "$2")"
manual="$(readlink -f "$3")"
folder="${TEST_TMPDIR:-$(mktemp -d)}/night"
source "$here/../../support/cluster.sh"
trap stop_cluster EXIT

fail() {
  echo "FAIL: $*" >&2
  exit 1
}
lockstep() { "$program" "$@"; }
put() {
  local tries
  for ((tries = 0; tries < 100; tries++)); do
    if ETCDCTL_API=3 etcdctl --endpoints="$ENDPOINTS" put greeting "$1" >/dev/null 2>&1; then return; fi
    sleep 0.1
  done
  fail "nobody takes a write"
}
leader() {
  local number tries
  for ((tries = 0; tries < 100; tries++)); do
    for number in "${!member_pid[@]}"; do
      if [[ "$(curl -s -m 2 "${client_url[$number]}/metrics")" == *'etcd_server_is_leader 1'* ]]; then
        echo "$number"
        return
      fi
    done
    sleep 0.1
  done
  fail 'nobody leads'
}

start_cluster "$lockstepd" "$folder" 3
put evening
old="$(leader)"
sleep 1 # A crash may lose the last second of a recording.
stop_member "$old" KILL
put night
start_member "$old"
await_ready "$old"
stop_member 2 TERM # A stopped member's recording is read from its data directory.
put morning
sleep 1.5

for number in 1 3; do declare "C$number=${client_url[$number]}"; done
cd "$folder"
page="$(awk '/^#/ { on = ($0 == "## Replay an outage") } on && /^    /' "$manual")"
[[ -n $page ]] || fail "no such page in $manual"
eval "$page" >story || fail "the page's commands: $(cat story)"
cat story
for file in night.html night.scenario; do
  [[ -s $file ]] || fail "the page's commands write no $file"
done
grep -q '^expect leader' night.scenario || fail "the scenario does not say who leads: $(cat night.scenario)"
for file in story night.scenario; do
  grep -q 'no regression test' "$file" || fail "$file does not say that the export is no regression test"
done
for words in "member $old (m$old) leads from now on" "no message from its leader, member $old (m$old), for" 'starts in term' \
  'The longest time without a leader' 'every property holds'; do
  grep -q "$words" story || fail "the story does not say: $words"
done
lockstep recording save m2 --since=12h --output=short.recording 2>&1 | grep 'holds less than --since' >/dev/null ||
  fail 'no warning that the recording is shorter than was asked for'
if grep -q morning ./*.recording; then fail 'a value is in a recording'; fi

lockstep replay --json m1.recording | tail -n 1 | grep -q '"differences":0,"violations":0' || fail 'no summary for machines'
printf damage | dd of=m1.recording bs=1 seek=2000 conv=notrunc status=none
status=0
lockstep replay m1.recording m3.recording >damaged || status=$?
[[ $status -eq 2 ]] || fail "damage gives status $status: $(cat damaged)"
grep -q 'gap in the recording: m1.recording: byte' damaged || fail 'the damage is not said'
echo PASS
