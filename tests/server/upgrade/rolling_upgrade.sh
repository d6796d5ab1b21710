#!/usr/bin/env bash
# Tests with real daemons that a cluster rolls from and to release 0.4.0, that an older peer is refused with advice, and
# that the data of each older release opens after all members have stopped. LAST is lockstepd as released in the commit
# 004e1987, and FIRST to FIFTH as in 88e9bd0, 3eb15a3, 77c0248, ef9bbf2 and 72a09da2.
#
#   rolling_upgrade.sh LOCKSTEPD LAST [FIRST SECOND THIRD FOURTH FIFTH]
#
# shellcheck disable=SC2034,SC2154  # cluster.sh defines and reads these variables.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
mapfile -t daemons < <(readlink -f "$@")
current="${daemons[0]}" last="${daemons[1]}" first="${daemons[2]:-}" second="${daemons[3]:-}" third="${daemons[4]:-}"
fourth="${daemons[5]:-}" fifth="${daemons[6]:-}"
folder="$(mktemp -d)"
# shellcheck source=/dev/null
source "$here/../../support/cluster.sh"
# shellcheck source=/dev/null
source "$here/../etcdctl/checks.sh"
trap 'stop_cluster; rm -rf "$folder"' EXIT
# The corruption check interval is set through ETCD_CORRUPT_CHECK_TIME, because the oldest release under test
# ($first) ignores that variable but would refuse the equivalent command-line flag.
export ETCDCTL_API=3 ETCD_CORRUPT_CHECK_TIME=2s
user=()
written=0

ctl() { etcdctl --endpoints="${client_url[$1]}" --command-timeout=15s "${user[@]}" "${@:2}"; }
log_of() { cat "$cluster_folder/m$1.log"; }
metric() { curl -s "${client_url[$1]}/metrics" | sed -n "s/^$2 \(.*\)/[\1]/p"; }

replace() { # NUMBER PROGRAM
  stop_member "$1"
  cluster_program="$2"
  start_member "$1"
}

# Writes through every member, and checks that every member has all keys written so far.
write_and_verify() { # WHAT
  local number i
  for number in 1 2 3; do
    for ((i = 0; i < 12; i++)); do await write OK ctl "$number" put "key$((++written))" "$1" >/dev/null; done
  done
  for number in 1 2 3; do
    await "$1: m$number has every key" "\"count\":$written}" ctl "$number" get --prefix key --limit=1 -w json
  done
}

roll() { # WHAT PROGRAM NUMBER...
  local number
  for number in "${@:3}"; do
    replace "$number" "$2"
    await_ready "$number"
    write_and_verify "$1 m$number"
  done
}

enable_auth() {
  expect 'a user is added' created ctl 1 user add root:secret
  ctl 1 user grant-role root root >/dev/null
  expect 'authentication is enabled' Enabled ctl 1 auth enable
  user=(--user=root:secret)
}

expect_upgraded() {
  local number
  for number in 1 2 3; do
    await "m$number is at cluster version 5" '[5]' metric "$number" lockstep_cluster_version
    await "m$number passes a corruption check" 'not [0]' metric "$number" lockstep_state_checks_passed_total
  done
  expect 'there is no alarm' 'not CORRUPT' ctl 1 alarm list
}

begin() { # NAME PROGRAM FLAGS...
  stop_cluster
  echo "== $1"
  user=() written=0
  start_cluster "$2" "$folder/$1" 3 --snapshot-count=20 "${@:3}"
  write_and_verify 'before the upgrade'
}

# Stops all members, and starts them with the current daemon.
upgrade_at_once() {
  local number
  stop_cluster
  cluster_program="$current"
  for number in 1 2 3; do start_member "$number"; done
}

# Checks that every member has stored the same group identity, and an identity for each of the three members.
expect_identities() {
  local number
  for number in 1 2 3; do await "m$number knows all identities" '[3]' count_identities "$number"; done
  await 'the members agree on the identity of their group' '[3]' count_agreeing
}
roster_of() { cat "$cluster_folder/m$1/member/testimonies"; }
count_identities() { echo "[$(roster_of "$1" | grep -c '^member [1-3] 0 [1-9]')]"; }
count_agreeing() {
  echo "[$(cat "$cluster_folder"/m?/member/testimonies | grep -cxF "$(roster_of 1 | grep '^group [1-9]')")]"
}

# Restores the cluster with a released daemon, and starts it with the current one.
restore_with() { # PROGRAM
  local number
  expect 'a backup is saved' 'Snapshot saved' ctl 1 snapshot save "$cluster_folder/backup"
  stop_cluster
  cluster_program="$current"
  for number in 1 2 3; do
    rm -r "$cluster_folder/m$number"
    expect "m$number is restored" '"restored"' "$1" restore "$cluster_folder/backup" --name="m$number" \
      --data-dir="$cluster_folder/m$number" --initial-cluster="$cluster_initial" --initial-cluster-token=test \
      --initial-advertise-peer-urls="${peer_url[$number]}"
    start_member "$number"
  done
  write_and_verify 'after the restore'
}

member_id() { ctl 1 member list | awk -F', ' -v url="${peer_url[$1]}" '$4 == url { print $1 }'; }

# Lets m1 issue the id of a new member that runs PROGRAM, and makes that member a voter, the leader and a former member.
add_and_remove() { # PROGRAM
  local id
  assign_urls 4
  await 'm1 leads' 'Leadership transferred' etcdctl --endpoints="$ENDPOINTS" move-leader "$(member_id 1)"
  await 'm4 is added' 'added to cluster' ctl 1 member add m4 --learner --peer-urls="${peer_url[4]}"
  id="$(member_id 4)"
  cluster_program="$1" cluster_initial="$cluster_initial,m4=${peer_url[4]}" start_member 4 --initial-cluster-state=existing
  await 'm4 is promoted' promoted ctl 1 member promote "$id"
  await 'm4 leads' 'Leadership transferred' etcdctl --endpoints="$ENDPOINTS" move-leader "$id"
  write_and_verify 'with m4 as the leader'
  await 'm4 is removed' 'removed from cluster' ctl 1 member remove "$id"
  retry has_ended 4 || fail 'm4 does not exit'
  stop_member 4
  rm -r "$cluster_folder/m4"
}

for engine in memory disk; do
  begin "from-004e1987-$engine" "$last" --storage-engine="$engine" --bcrypt-cost=4
  roll upgraded "$current" 1 2
  add_and_remove "$last"
  add_and_remove "$current"
  enable_auth
  roll upgraded "$current" 3
  expect_upgraded
  roll 'rolled back' "$last" 1 2 3
  restore_with "$last"
done
[[ -n $first ]] || { echo PASS && exit; }

all_logs() { cat "$cluster_folder"/m?.log; }
write_through_each() {
  local number
  for number in 1 2 3; do ctl "$number" put probe value || true; done
}

# Upgrades one member of an older cluster, and awaits the advice in the output of COMMAND.
expect_refusal() { # COMMIT PROGRAM COMMAND
  begin "beside-$1" "$2"
  replace 1 "$current"
  await 'the older release is refused' 'upgrade through 0.4.0, or stop all members first' "$3"
}

expect_refusal 88e9bd0 "$first" all_logs
expect_refusal 3eb15a3 "$second" all_logs
expect_refusal 77c0248 "$third" all_logs
# Release 0.3.0 connects as release 0.4.0 does, and is recognized when a write is forwarded.
expect_refusal ef9bbf2 "$fourth" write_through_each
expect_refusal 72a09da2 "$fifth" write_through_each

expect_data_opens() {
  upgrade_at_once
  write_and_verify 'after the upgrade'
  expect_upgraded
  expect_identities
}

begin from-88e9bd0 "$first"
expect_data_opens
for release in "3eb15a3 $second" "77c0248 $third" "ef9bbf2 $fourth" "72a09da2 $fifth"; do
  for engine in memory disk; do
    begin "from-${release%% *}-$engine" "${release#* }" --storage-engine="$engine" --bcrypt-cost=4
    enable_auth
    expect_data_opens
  done
done

# Opens a ZooKeeper session, and prints the size of the response in brackets, which no address in an error message has.
connect_zookeeper() { # PORT
  local socket
  exec {socket}<>"/dev/tcp/$cluster_host/$1"
  {
    printf '\0\0\0\x2c'
    head -c 24 /dev/zero
    printf '\0\0\0\x10'
    head -c 16 /dev/zero
  } >&"$socket"
  echo "[$(head -c 40 <&"$socket" | wc -c)]"
}

# Release 0.1.0 must refuse a directory with ZooKeeper data, because it would skip ZooKeeper's commands.
begin with-znodes "$current"
take_port
zookeeper_port="$port"
stop_member 1
start_member 1 --zookeeper-client-address="$cluster_host" --zookeeper-client-port="$zookeeper_port"
await 'a ZooKeeper client connects' '[40]' connect_zookeeper "$zookeeper_port"
write_and_verify 'with znodes'
for release in "$first" "$second"; do
  replace 3 "$release"
  await 'a release refuses a directory with znodes' "key 'cluster_id' not found" log_of 3
done
roll 'upgraded again' "$current" 3

# m3 runs the oldest release ($first), which skips authenticated writes. m1 and m2 run its successor ($second),
# which applies them. After all three are upgraded to the current build, the cluster must detect the divergence.
begin already-diverged "$first"
roll 'second release' "$second" 1 2
replace 3 "$first"
await_ready 3
enable_auth
expect 'an authenticated write' OK ctl 1 put key1 new
# The read is linearizable, so m3 has reached that write before it is replaced.
await 'm3 has skipped it' 'before the upgrade' etcdctl --endpoints="${client_url[3]}" get key1
upgrade_at_once
await 'the diverged member is named' 'memberID:3 alarm:CORRUPT' ctl 1 alarm list
await 'and serves nothing' 'corrupt cluster' etcdctl --endpoints="${client_url[3]}" get key1 --consistency=s
await 'the log says why' "the members' states differ" all_logs
echo PASS
