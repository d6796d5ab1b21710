#!/usr/bin/env bash
# Checks that common operator mistakes with disks and flags lose no acknowledged write.
#
#   founding_test.sh LOCKSTEPD [DIR]
#
# shellcheck disable=SC1091,SC2034,SC2154  # cluster.sh defines and reads these variables.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
lockstepd="$(readlink -f "$1")"
folder="${2:-${TEST_TMPDIR:-$(mktemp -d)}}/founding"
source "$here/../../support/cluster.sh"
trap stop_cluster EXIT
export ETCDCTL_API=3
timing_flags=(--heartbeat-interval=100 --election-timeout=1000)

fail() {
  echo "FAIL: $*" >&2
  tail -n 5 "$cluster_folder"/m?.log >&2
  exit 1
}
# Waits until the member has logged WORD since its last start.
await_word() { # WHAT NUMBER WORD
  retry grep -q "$3" "$cluster_folder/m$2.log" || fail "$1: m$2 does not say '$3'"
  echo "ok $1"
}
value() { # NUMBER KEY
  retry etcdctl --endpoints="${client_url[$1]}" get "$2" --print-value-only 2>/dev/null
}
put() { # NUMBER KEY VALUE
  retry etcdctl --endpoints="${client_url[$1]}" put "$2" "$3" >/dev/null 2>&1 || fail "no put at m$1"
}
takes_no_writes() { ! etcdctl --endpoints="${client_url[$1]}" --command-timeout=3s put x y >/dev/null 2>&1; }

# ---- A member restarts with its old flags on an emptied disk. Two members acknowledge a write while the third is down.
# One of the two then loses its disk, and is started together with the member that was down.
start_cluster "$lockstepd" "$folder/emptied" 3 "${timing_flags[@]}"
put 1 key before
stop_member 3 KILL
put 1 key acknowledged
stop_member 1 KILL
stop_member 2 KILL
rm -rf "$cluster_folder/m2"
start_member 3
start_member 2
await_word 'an empty disk is refused' 2 'knows this node with a different disk'
takes_no_writes 3 || fail 'the two without the write decide'
start_member 1
await_ready 1
[[ $(value 1 key) == acknowledged && $(value 3 key) == acknowledged ]] || fail 'an acknowledged write is lost'
echo 'ok the write is there'
stop_cluster

# ---- A single-member cluster is restarted with a list of three members.
cluster_folder="$folder/grown"
mkdir -p "$cluster_folder"
for number in 1 2 3; do assign_urls "$number"; done
cluster_initial="m1=${peer_url[1]}"
start_member 1
await_ready 1
put 1 key alone
stop_member 1
cluster_initial="m1=${peer_url[1]},m2=${peer_url[2]},m3=${peer_url[3]}"
for number in 1 2 3; do start_member "$number"; done
await_ready 1
await_word 'the new members wait for the old one' 2 'waiting for founders.*m1.*belongs to cluster'
await_word 'the old member says that its list no longer counts' 1 'initial-cluster applies only to the first start'
takes_no_writes 2 || fail 'the new members form a cluster of their own'
[[ $(value 1 key) == alone ]] || fail 'the cluster of one has lost its key'
echo 'ok there is one cluster'
stop_cluster

# ---- During bootstrap, members wait for a missing initial member, and wrong flags can be corrected.
cluster_folder="$folder/corrected"
mkdir -p "$cluster_folder"
for number in 1 2 3; do assign_urls "$number"; done
wrong="http://$cluster_host:1"
cluster_initial="m1=${peer_url[1]},m2=${peer_url[2]},m3=$wrong"
for number in 1 2; do start_member "$number"; done
await_word 'who waits says for whom' 1 '"waiting for founders","members":"m3"'
if etcdctl --endpoints="${client_url[1]}" --command-timeout=2s member list >/dev/null 2>&1; then
  fail 'a cluster of nobody is listed'
fi
takes_no_writes 1 || fail 'two of three founders begin'
# grep must read all of its input (no -q), because curl fails if the pipe is closed early.
curl -sf "${client_url[1]}/metrics" | grep '^lockstep_founders_awaited 1$' >/dev/null || fail 'no metric'
stop_member 1
stop_member 2
cluster_initial="m1=${peer_url[1]},m2=${peer_url[2]},m3=${peer_url[3]}"
for number in 1 2 3; do start_member "$number"; done
for number in 1 2 3; do await_ready "$number"; done
put 3 key corrected
echo 'ok a corrected command line founds the cluster'

# ---- A member starts on an older copy of its data directory, after all members have restarted.
for number in 1 2 3; do stop_member "$number"; done
cp -r "$cluster_folder/m2" "$cluster_folder/copy"
for number in 1 2 3; do start_member "$number"; done
for number in 1 2 3; do await_ready "$number"; done
# The stale copy is detected only if another member has seen m2 acknowledge newer entries, so m2 must be a follower.
# Leadership can change at any time, so the test repeats the leadership transfer until another member leads.
id_of() {
  etcdctl --endpoints="${client_url[1]}" member list 2>/dev/null |
    awk -F', ' -v url="${peer_url[$1]}" '$4 == url { print $1 }' || true
}
leads_elsewhere() {
  local leader second
  leader="$(etcdctl --endpoints="${client_url[2]}" endpoint status -w json 2>/dev/null | grep -o '"leader":[0-9]*' | cut -d: -f2)" || return 1
  second="$(id_of 2)"
  [[ -n $second && $leader != 0 && $leader != $((16#$second)) ]]
}
hands_over() {
  leads_elsewhere && return
  etcdctl --endpoints="${client_url[2]}" move-leader "$(id_of 1)" >/dev/null 2>&1
  return 1
}
retry hands_over || fail 'm2 goes on leading'
for ((i = 0; i < 20; i++)); do put 1 key "newer$i"; done
for number in 1 2 3; do stop_member "$number"; done
rm -rf "$cluster_folder/m2"
mv "$cluster_folder/copy" "$cluster_folder/m2"
for number in 1 2 3; do start_member "$number"; done
await_word 'an older copy is refused' 2 'these files are an older copy'
await_ready 1
[[ $(value 1 key) == newer19 ]] || fail 'an acknowledged write is lost'
echo PASS
