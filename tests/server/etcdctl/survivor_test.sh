#!/usr/bin/env bash
# Tests the permanent loss of a majority: what the surviving member still serves, and how its data is recovered.
#
#   survivor_test.sh LOCKSTEPD [DIR]
# shellcheck disable=SC1091,SC2034,SC2154  # cluster.sh is sourced.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
lockstepd="$(readlink -f "$1")"
folder="${2:-${TEST_TMPDIR:-$(mktemp -d)}}/survivor"
source "$here/../../support/cluster.sh"
trap stop_cluster EXIT
export ETCDCTL_API=3

fail() {
  echo "FAIL: $*" >&2
  exit 1
}
ctl() { etcdctl --endpoints="$ENDPOINTS" "$@"; }
alone() { etcdctl --endpoints="${client_url[$left]}" "$@"; }
keys() { "$1" get --prefix key --keys-only --limit=0 | grep -c '^key' || true; }
expect() { # WHAT WANTED GOT
  [[ $3 == *"$2"* ]] || fail "$1: wanted '$2', got: $3"
  echo "ok $1"
}

start_cluster "$lockstepd" "$folder" 3 --heartbeat-interval=100 --election-timeout=1000
for ((i = 1; i <= 200; i++)); do printf 'put key%03d value%d\n' "$i" "$i"; done >"$folder/puts"
ctl txn <<<$'\n'"$(head -n 100 "$folder/puts")"$'\n\n' >/dev/null
ctl txn <<<$'\n'"$(tail -n 100 "$folder/puts")"$'\n\n' >/dev/null
[[ $(keys ctl) == 200 ]] || fail 'the keys are not written'

# ---- A forced start that cannot listen changes nothing, so the member can still rejoin the others.
stop_member 3
start_member 3 --force-new-cluster --listen-metrics-urls="${client_url[1]}"
retry has_ended 3 || fail 'it starts on a port that is taken'
expect 'it names the remedy' '"remedy":"change-request"' "$(cat "$folder/m3.log")"
if grep -q 'lockstepd inspect' "$folder/m3.log"; then fail 'it blames its files'; fi
start_member 3
await_ready 3
expect 'it has its peers' 'started, m1' "$(etcdctl --endpoints="${client_url[3]}" member list)"

# ---- Two of three members lose their disks. The third has restarted, so it does not know the commit index.
left=3
for number in 1 2 3; do stop_member "$number" KILL; done
rm -rf "$folder/m1" "$folder/m2"
start_member "$left"
retry alone endpoint status >/dev/null 2>&1 || fail 'the member that is left does not answer'

expect 'it refuses a backup' 'with --force-new-cluster' "$(alone snapshot save "$folder/alone" 2>&1 || true)"

# ---- The surviving member continues as a single-member cluster, with all of its data.
stop_member "$left" KILL
start_member "$left" --force-new-cluster
await_ready "$left"
expect 'it warns of what may be missing' 'had acknowledged and this one had not received are lost' \
  "$(cat "$folder/m$left.log")"
[[ $(keys alone) == 200 ]] || fail "of 200 keys $(keys alone) are there"
expect 'it is the only member' 'started, m3' "$(alone member list)"
[[ $(alone member list | wc -l) == 1 ]] || fail "the lost ones are still members: $(alone member list)"
alone put after 1 >/dev/null
expect 'it saves a backup again' 'Snapshot saved' "$(alone snapshot save "$folder/backup" 2>&1)"
"$lockstepd" restore "$folder/backup" --data-dir="$folder/restored" --name=m1 --initial-cluster-token=restored \
  --initial-advertise-peer-urls="${peer_url[1]}" 2>"$folder/restore.log"
expect 'with every key' '"msg":"restored"' "$(cat "$folder/restore.log")"

# ---- A truncated backup is an error. etcdctl is paused during the transfer, and then the member stops.
head -c 1200000 /dev/zero | tr '\0' x >"$folder/value"
for ((i = 1; i <= 40; i++)); do alone put "large$i" <"$folder/value" >/dev/null; done
for ((tries = 0; tries < 50; tries++)); do
  rm -f "$folder"/early*
  # A function in the background would be a subshell, and stopping that would not pause etcdctl.
  etcdctl --endpoints="${client_url[$left]}" snapshot save "$folder/early" >"$folder/early.log" 2>&1 &
  saving=$!
  until [[ -s $folder/early.part || -e $folder/early ]]; do kill -0 "$saving" 2>/dev/null || break; done
  kill -STOP "$saving" 2>/dev/null && [[ ! -e $folder/early ]] && break
  kill -CONT "$saving" 2>/dev/null || true
  wait "$saving" || true
done
((tries < 50)) || fail 'no backup could be interrupted'
stop_member "$left" KILL
kill -CONT "$saving"
wait "$saving" && fail "a part is said to be a backup: $(cat "$folder/early.log")"
[[ -e $folder/early ]] && fail 'a part has the name of a backup'
echo 'ok a backup that ends early fails'
start_member "$left" --force-new-cluster
await_ready "$left"
alone del --prefix large >/dev/null

# ---- If --force-new-cluster stays on the command line, the cluster stays the same.
cluster_id() { alone endpoint status -w json | grep -o '"cluster_id":[0-9]*'; }
before="$(cluster_id)"
stop_member "$left" KILL
start_member "$left" --force-new-cluster
await_ready "$left"
expect 'it is done once' 'was already applied by an earlier start' "$(cat "$folder/m$left.log")"
expect 'and stays the same cluster' "$before" "$(cluster_id)"
expect 'what was written since is there' 1 "$(alone get after --print-value-only)"

# ---- If a start with --force-new-cluster is killed at any point, the next start succeeds with or without the flag.
for ((round = 0; round < 4; round++)); do
  stop_member "$left" KILL
  start_member "$left" # After this start without --force-new-cluster, the flag can take effect again.
  await_ready "$left"
  stop_member "$left" KILL
  start_member "$left" --force-new-cluster
  sleep "0.0$((RANDOM % 10))"
  stop_member "$left" KILL
  again=()
  ((round % 2)) || again=(--force-new-cluster)
  start_member "$left" "${again[@]}"
  await_ready "$left"
  [[ $(keys alone) == 200 && $(alone get after --print-value-only) == 1 ]] || fail "keys are missing after a stop: round $round"
done
echo 'ok stopped within'
expect 'clients are told where it is' "${client_url[$left]}" "$(alone member list)"

# ---- Other members can join the recovered cluster in the usual way.
alone member add m1 --peer-urls="${peer_url[1]}" >/dev/null
cluster_initial="m1=${peer_url[1]},m3=${peer_url[3]}"
start_member 1 --initial-cluster-state=existing
await_ready 1
[[ $(keys ctl) == 200 ]] || fail 'the new member has not the keys'
echo 'ok another member joins'

# ---- A member without data refuses --force-new-cluster.
cluster_initial="m2=${peer_url[2]}"
start_member 2 --force-new-cluster
wait "${member_pid[2]}" && fail 'an empty folder is taken for a survivor'
unset "member_pid[2]"
expect 'an empty folder is refused' "holds no member's files" "$(cat "$folder/m2.log")"
echo PASS
