#!/usr/bin/env bash
# Members that come, go, are promoted, lose their disk, hand over and are killed: real processes, through etcdctl.
#
#   members_test.sh LOCKSTEPD [FOLDER]
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
lockstepd="$(readlink -f "$1")"
folder="${2:-${TEST_TMPDIR:-$(mktemp -d)}}/members"
source "$here/../../support/cluster.sh"
source "$here/checks.sh"
trap stop_cluster EXIT
export ETCDCTL_API=3

ctl() { etcdctl --endpoints="$ENDPOINTS" "$@"; }
member_id() { ctl member list | awk -F', ' -v urls="${peer_url[$1]}" '$4 == urls { print $1 }'; }
leader_id() { ctl endpoint status -w json | grep -o '"leader":[0-9]*' | head -n 1 | cut -d: -f2; }
number_of_leader() {
  local number
  for number in "${!member_pid[@]}"; do
    if [[ $((16#$(member_id "$number"))) == "$(leader_id)" ]]; then echo "$number"; fi
  done
}
join() { # NUMBER CLUSTER
  cluster_initial="$2"
  start_member "$1" --initial-cluster-state=existing
}

# A busy machine needs patience.
start_cluster "$lockstepd" "$folder" 3 --heartbeat-interval=100 --election-timeout=1000
founders="$cluster_initial"
expect 'a put' OK ctl put before 1

# ---- A learner joins, catches up, is promoted.
assign_urls 4
with_fourth="$founders,m4=${peer_url[4]}"
expect 'a member is added as learner' 'added to cluster' ctl member add m4 --learner --peer-urls="${peer_url[4]}"
join 4 "$with_fourth"
await_ready 4
expect 'the learner is listed' true bash -c "etcdctl --endpoints=$ENDPOINTS member list | grep m4 | sed 's/.*, //'"
expect 'a learner serves no writes that clients address to it' 'rpc not supported for learner' \
  etcdctl --endpoints="${client_url[4]}" put x y
stop_member 4 KILL
await 'a write follows the loss of its connections' OK ctl put after 1
expect 'a dead learner is not promoted' 'in sync with leader' ctl member promote "$(member_id 4)"
join 4 "$with_fourth"
await_ready 4
await 'the learner is promoted' promoted ctl member promote "$(member_id 4)"
expect 'a key written before is there' 1 etcdctl --endpoints="${client_url[4]}" get before --print-value-only

# ---- A member leaves; its process ends.
removed="$(member_id 4)"
expect 'a member is removed' removed ctl member remove "$removed"
await 'its process ends' gone bash -c "kill -0 ${member_pid[4]} 2>/dev/null || echo gone"
expect 'and says why' 'has been removed from the cluster' cat "$folder/m4.log"
unset "member_pid[4]"

# ---- A member whose disk is lost does not come back under its old number, but joins anew.
stop_member 3 KILL
rm -rf "$folder/m3"
cluster_initial="$founders"
start_member 3
await 'an empty disk is refused' 'has already been bootstrapped' cat "$folder/m3.log"
wait "${member_pid[3]}" && fail 'it starts all the same'
unset "member_pid[3]"
await 'the others go on' OK ctl put before 1
expect 'the old member is removed' removed ctl member remove "$(member_id 3)"
expect 'and added anew' 'added to cluster' ctl member add m3 --peer-urls="${peer_url[3]}"
join 3 "$founders"
await_ready 3
expect 'a key written before is there' 1 etcdctl --endpoints="${client_url[3]}" get before --print-value-only

# ---- Restarts: with files the flags about the beginning count no more.
stop_member 3
cluster_initial="m3=${peer_url[3]}"
start_member 3
await_ready 3
expect 'a restarted member serves' 1 etcdctl --endpoints="${client_url[3]}" get before --print-value-only

for list in '' "m2=${peer_url[2]}"; do
  stop_member 1
  cluster_initial="$list"
  take_port
  more="http://$cluster_host:$port"
  start_member 1 --listen-peer-urls="${peer_url[1]},$more"
  await_ready 1
  expect "a founder is back with --initial-cluster='$list'" 1 \
    etcdctl --endpoints="${client_url[1]}" get before --print-value-only
  expect 'and is reached at each of its peer URLs' peerURLs curl -s "$more/members"
done

# ---- Leadership is moved, handed over at a stop, and taken over after a kill.
leader="$(number_of_leader)"
other=$((leader % 3 + 1))
expect 'leadership moves' 'Leadership transferred' \
  etcdctl --endpoints="${client_url[$leader]}" move-leader "$(member_id "$other")"
await 'to whom it was moved' "$((16#$(member_id "$other")))" leader_id
stop_member "$other"
grep -q '"msg":"stopped"' "$folder/m$other.log" || fail 'a member does not stop cleanly'
await 'the others go on' OK ctl put after 2
cluster_initial="$founders"
start_member "$other"
await_ready "$other"
leader="$(number_of_leader)"
stop_member "$leader" KILL
await 'writes go on after a kill' OK ctl put after 3
start_member "$leader"
await_ready "$leader"
await 'all members agree' 1 bash -c "etcdctl --endpoints=$ENDPOINTS endpoint hashkv | awk '{ print \$NF }' | sort -u | wc -l"

# ---- A backup; pages.
expect 'a snapshot is saved' 'Snapshot saved' etcdctl --endpoints="${client_url[1]}" snapshot save "$folder/backup"
expect 'it is restored' '"msg":"restored"' "$lockstepd" restore "$folder/backup" --data-dir="$folder/restored/m1" --name=m1 \
  --initial-advertise-peer-urls="${peer_url[1]}" --initial-cluster-token=restored --keep-revision
expect 'a damaged one is not' 'the backup is incomplete or damaged' "$lockstepd" restore "$folder/m1.log" --data-dir="$folder/none"
revision="$(ctl get none -w json | grep -o '"revision":[0-9]*')"
expect 'health' '{"health":"true"' curl -s "${client_url[1]}/health"
expect 'readiness' ok curl -s "${client_url[1]}/readyz"
expect 'liveness' ok curl -s "${client_url[1]}/livez"
expect 'each check' '[+]linearizable_read ok' curl -s "${client_url[1]}/readyz?verbose"
expect 'a single one' ok curl -s "${client_url[1]}/readyz/data_corruption"
expect 'but no other' '404' curl -s "${client_url[1]}/readyz/nothing"
alarm() { # ACTION
  curl -s -o "$folder/alarm" "${client_url[1]}/v3/maintenance/alarm" -d "{\"action\":\"$1\",\"memberID\":\"1\",\"alarm\":\"CORRUPT\"}"
}
alarm ACTIVATE
expect 'data that are not to be trusted' '[-]data_corruption failed' curl -s "${client_url[1]}/readyz"
alarm DEACTIVATE
expect 'version' '"etcdserver":"3.7.' curl -s "${client_url[1]}/version"
expect 'metrics' 'etcd_server_has_leader 1' curl -s "${client_url[1]}/metrics"

# ---- What etcd's alerts and dashboards ask for is there. Some of it only a leader knows, some only whoever has lost a member.
for number in 1 2 3; do curl -s "${client_url[$number]}/metrics"; done >"$folder/metrics"
while read -r metric labels; do
  [[ $metric == '#'* || -z $metric ]] && continue
  found="$(grep -E "^${metric}[ {]" "$folder/metrics" || true)"
  for label in $labels; do
    if [[ $label == *=* ]]; then label="${label%=*}=\"${label#*=}\""; else label+='="'; fi
    found="$(grep -E "[{,]$label" <<<"$found" || true)"
  done
  [[ -n $found ]] || fail "no metric $metric $labels"
done <"$here/queried_metrics.txt"
echo 'ok what the alerts of etcd query is served'

# ---- What was restored: the same keys and revisions, in a cluster of one that others join.
stop_cluster
cluster_folder="$folder/restored"
cluster_initial="m1=${peer_url[1]}"
ENDPOINTS="${client_url[1]#http://}"
start_member 1
await_ready 1
expect 'the restored keys' 3 ctl get after --print-value-only
expect 'at the restored revision' "$revision" ctl get none -w json
expect 'whoever joins' 'added to cluster' ctl member add m2 --peer-urls="${peer_url[2]}"
join 2 "$cluster_initial,m2=${peer_url[2]}"
await_ready 2
expect 'has them too' 3 etcdctl --endpoints="${client_url[2]}" get after --print-value-only

# ---- A single member adds a voter, and restarts before that voter has started. It then has no quorum to replay its log.
stop_cluster
cluster_folder="$folder/pair"
cluster_initial="m1=${peer_url[1]}"
mkdir -p "$cluster_folder"
start_member 1
await_ready 1
second="$(ctl member add m2 --peer-urls="${peer_url[2]}" | awk '/added to cluster/ { print $2 }')"
await 'the configuration has a second voter' "\"members\":\"(1 $second)\"" cat "$cluster_folder/m1.log"
stop_member 1
start_member 1
await 'the first member listens again' '"listening"' cat "$cluster_folder/m1.log"
join 2 "$cluster_initial,m2=${peer_url[2]}"
await_ready 2
expect 'the pair serves writes' OK ctl put pair 2

# ---- A member moves. The other one restarts from a snapshot with the old URL, and needs it to replay the update.
stop_member 1
start_member 1 --snapshot-count=2
await_ready 1
has_snapshot() { ctl put filler 1 >/dev/null && compgen -G "$cluster_folder/m1/member/snapshots/snapshot-*" >/dev/null; }
retry has_snapshot || fail 'no snapshot is taken'
stop_member 1
start_member 1
await_ready 1
moved="$(member_id 2)"
take_port
peer_url[2]="http://$cluster_host:$port"
stop_member 2
start_member 2 --listen-peer-urls="${cluster_initial##*=},${peer_url[2]}"
await_ready 2
expect 'a peer URL is updated' updated ctl member update "$moved" --peer-urls="${peer_url[2]}"
await 'the other member stores it' "$cluster_host:$port" cat "$cluster_folder/m1/member.json"
stop_member 1 KILL
stop_member 2
start_member 1
start_member 2
await_ready 1
expect 'a restart keeps the new URL' "$cluster_host:$port" cat "$cluster_folder/m1/member.json"

# Nobody listens at this URL, and the cluster needs both of its members.
take_port
mistyped="http://$cluster_host:$port"
for urls in "$mistyped" "$mistyped,${peer_url[2]}" "${peer_url[2]}"; do
  await "the peer URLs become $urls" updated ctl member update "$moved" --peer-urls="$urls"
  await 'the cluster still takes writes' OK ctl put key value
done

echo PASS
