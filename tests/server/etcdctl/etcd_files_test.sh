#!/usr/bin/env bash
# Migrates a store from Debian's etcd to lockstepd and back, through backups and a data directory. No key, revision,
# lease or user may be lost.
#
#   etcd_files_test.sh LOCKSTEPD [DIR]
#
# If ETCDUTL names an etcdutl binary, it restores the backup for etcd instead of etcdctl. ETCD selects another etcd
# binary than Debian's.
# shellcheck disable=SC1091,SC2034,SC2154  # cluster.sh and checks.sh are sourced.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
lockstepd="$(readlink -f "$1")"
folder="${2:-${TEST_TMPDIR:-$(mktemp -d)}}/files"
source "$here/../../support/cluster.sh"
source "$here/checks.sh"
trap stop_cluster EXIT
export ETCDCTL_API=3
etcd="${ETCD:-$(command -v etcd)}"
to_etcd="${ETCDUTL:-etcdctl}"
who=()
ctl() { etcdctl --endpoints="$ENDPOINTS" "${who[@]}" "$@"; }

# Prints every revision, event, lease and user, without the values that differ between clusters.
described() {
  local revision lease events watcher
  for ((revision = first; revision <= last; revision++)); do
    ctl get '' --prefix --rev="$revision" -w json
  done | sed -E 's/"(cluster_id|member_id|raft_term)":[0-9]+,?//g'
  exec {events}< <(exec timeout 120 etcdctl --endpoints="$ENDPOINTS" "${who[@]}" watch '' --prefix --rev="$first" -w json)
  watcher=$!
  sed -E -e 's/"(cluster_id|member_id|raft_term)":[0-9]+,?//g' -e "/\"mod_revision\":${last}[,}]/q" <&"$events"
  kill "$watcher" || fail "the watch has ended before revision $last"
  exec {events}<&-
  for lease in $(ctl lease list | tail -n +2 | sort); do
    ctl lease timetolive "$lease" --keys -w json | sed -E 's/"(cluster_id|member_id|revision|raft_term|ttl)":[0-9]+,?//g'
  done
  ctl user get root
  ctl user get reader
  ctl role get reading
}
# Checks that the migrated store has the same contents as the original etcd store. $1 names the check.
compare() {
  described >"$folder/now"
  diff "$folder/before" "$folder/now" >"$folder/difference" || fail "$1: $(head -c 2000 "$folder/difference")"
  echo "ok $1"
}
# Starts member 1 with the program $1 on its restored data directory.
start_restored() {
  cluster_program="$1"
  start_member 1
  await_ready 1
}

# ---- Create a store with history: a compaction, deletions, several versions, leases and users.
start_cluster "$etcd" "$folder" 1
for ((i = 1; i <= 40; i++)); do printf 'put key%02d "value %d"\n' "$i" "$i"; done >"$folder/puts"
ctl txn <<<$'\n'"$(cat "$folder/puts")"$'\n\n' >/dev/null
for ((i = 1; i <= 12; i++)); do ctl put "key0$((i % 4))" "again $i" >/dev/null; done
lease="$(ctl lease grant 5000 | awk '{ print $2 }')"
ctl lease grant 3000 >/dev/null
ctl put leased 1 --lease="$lease" >/dev/null
ctl del key10 key15 >/dev/null
head -c 9000 /dev/zero | tr '\0' x | ctl put large >/dev/null
ctl compact 12 >/dev/null
ctl del leased >/dev/null
ctl put leased 2 --lease="$lease" >/dev/null
ctl del --prefix key2 >/dev/null
ctl user add root:secret >/dev/null
ctl role add reading >/dev/null
ctl role grant-permission reading read --prefix=true key >/dev/null
ctl user add reader:word >/dev/null
ctl user grant-role reader reading >/dev/null
ctl auth enable >/dev/null 2>&1
who=(--user=root:secret)
first=12
revision_now() { ctl get x -w json | sed -E 's/.*"revision":([0-9]+).*/\1/'; }
last="$(revision_now)"
described >"$folder/before"
grep -q 'Roles: reading' "$folder/before" || fail 'etcd itself has not what was written'
ctl snapshot save "$folder/etcds" >/dev/null 2>&1
stop_member 1

# ---- Migrate to lockstepd through a backup.
rm -rf "$folder/m1"
restore() {
  "$lockstepd" restore "$1" --name=m1 --data-dir="$folder/m1" --initial-advertise-peer-urls="${peer_url[1]}" \
    --initial-cluster-token=test --keep-revision 2>&1
}
expect 'a backup of etcd is restored' '"msg":"restored"' restore "$folder/etcds"
start_restored "$lockstepd"
compare 'lockstepd has all of it'
expect 'a reader reads' 'again' etcdctl --endpoints="$ENDPOINTS" --user=reader:word get key01
expect 'and writes nothing' 'permission denied' etcdctl --endpoints="$ENDPOINTS" --user=reader:word put key01 x

# ---- Migrate back to etcd.
ctl snapshot save "$folder/ours" >/dev/null 2>&1
expect 'etcd knows what it is' ", $last, " "$to_etcd" snapshot status "$folder/ours"
stop_member 1
rm -rf "$folder/m1"
"$to_etcd" snapshot restore "$folder/ours" --name=m1 --data-dir="$folder/m1" --initial-cluster="$cluster_initial" \
  --initial-advertise-peer-urls="${peer_url[1]}" --initial-cluster-token=test >/dev/null 2>&1
start_restored "$etcd"
compare 'etcd has all of it again'

# ---- Import the data directory of a killed etcd, whose latest acknowledged writes are only in its WAL.
for ((i = 1; i <= 30; i++)); do ctl put late "$i" >/dev/null; done
ctl lease grant 4000 >/dev/null
last="$(revision_now)"
described >"$folder/before"
stop_member 1 KILL
cluster_program="$lockstepd"
start_member 1
wait "${member_pid[1]}" && fail 'the files of an etcd are served as an empty store'
unset "member_pid[1]"
command="$(sed -nE "s/.*run 'lockstepd (restore [^']*)'.*/\1/p" "$folder/m1.log")"
[[ -n $command ]] || fail "no command is named: $(cat "$folder/m1.log")"
read -ra arguments <<<"$command"
cp -a "$folder/m1" "$folder/cut"
truncate -s 512 "$folder"/cut/member/wal/*.wal
expect 'a WAL that ends before the database is refused' 'the entries end at' \
  "$lockstepd" restore "$folder/cut" --data-dir="$folder/cut.lockstep"
expect 'the command that is named imports them' '"msg":"restored"' "$lockstepd" "${arguments[@]}"
rm -rf "$folder/m1"
mv "$folder/m1.lockstep" "$folder/m1"
start_member 1 --initial-cluster-token=etcd-cluster
await_ready 1
compare 'the last writes are there, too'
expect 'as the last one left them' 30 ctl get late --print-value-only

# ---- Restore a backup in Lockstep's own format.
stop_member 1
start_member 1 --initial-cluster-token=etcd-cluster --backup-format=lockstep
await_ready 1
ctl snapshot save "$folder/image" >/dev/null 2>&1
stop_member 1
rm -rf "$folder/m1"
expect 'a backup in our own form is restored' '"msg":"restored"' restore "$folder/image"
start_restored "$lockstepd"
compare 'with all of it'
stop_member 1

# ---- Unusable input to a restore is reported as an error.
rm -rf "$folder/m1"
head -c 50000 "$folder/etcds" >"$folder/half"
expect 'half a backup is refused' 'incomplete or damaged' restore "$folder/half"
head -c -32 "$folder/etcds" >"$folder/database"
expect 'a missing hash is named' 'without the SHA-256 that ends a complete backup' restore "$folder/database"
head -c 32 /dev/zero >>"$folder/database"
expect 'a wrong hash means damage' 'incomplete or damaged' restore "$folder/database"
mkdir -p "$folder/nothing"
expect 'so is a folder of something else' 'this is not a data directory of etcd' restore "$folder/nothing"
[[ ! -e $folder/m1/member.json ]] || fail 'and yet there is a member'
echo PASS
