#!/usr/bin/env bash
# Runs the commands of the pages in docs/operations as they are written, except for ZooKeeper's paths and address.
#
#   pages_test.sh LOCKSTEPD PAGE...
set -Eeuo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
program="$(readlink -f "$1")"
mapfile -t manual < <(readlink -f "${@:2}")
folder="${TEST_TMPDIR:-$(mktemp -d)}/pages"
source "$here/../../support/cluster.sh"
source "$here/certificates.sh"
source "$here/checks.sh"
trap stop_cluster EXIT
trap 'echo "FAIL: $BASH_COMMAND" >&2' ERR
export ETCDCTL_API=3
patience=(--heartbeat-interval=100 --election-timeout=1000)

# Prints the indented lines under a heading, and notes that the section is tested.
commands() {
  echo "$1" >>"$folder/tested"
  awk -v title="$1" '/^#/ { sub(/^#+ /, ""); on = ($0 == title) } on && /^    /' "${manual[@]}" |
    sed -E "s#/(var/lib|etc)/zookeeper#zookeeper#g; s#10\.0\.0\.1#$cluster_host#"
}
# As in the pages; what only takes its time is tried again.
etcdctl() {
  local deadline=$((SECONDS + 120))
  while ((SECONDS < deadline)); do
    if command etcdctl "$@" 2>"$folder/error"; then return; fi
    grep -qE 'in sync with leader|context deadline|unhealthy|timed out|connection refused' "$folder/error" || break
    sleep 0.2
  done
  cat "$folder/error" >&2
  return 1
}
# Starts a member in the background, or runs a subcommand to its end.
cluster_folder="$folder"
lockstepd() {
  if [[ $1 != --* ]]; then
    "$program" "$@"
    return
  fi
  local name="${1#--name=}"
  : >"$folder/$name.log"
  "$program" "$@" "${patience[@]}" --quota-backend-bytes=1000000 2>"$folder/$name.log" &
  member_pid[${name#m}]=$! # So that it is stopped at the end.
  # Founders and restored members become ready only when the last one runs.
  [[ $* != *--initial-cluster-state=existing* && $* != *--force-new-cluster* && $name != m3 ]] || await_ready "${name#m}"
}
# Runs a section. Do not call this in a condition, where Bash would ignore the failure of all commands but the last.
page() {
  local text
  text="$(commands "$1")"
  [[ -n $text ]] || fail "no page '$1' in ${manual[*]}"
  echo "== $1"
  eval "$text"
}
value() { ETCDCTL_ENDPOINTS="$1" command etcdctl get greeting --print-value-only; }

mkdir -p "$folder"
for number in 1 2 3 4; do
  assign_urls "$number"
  declare "C$number=${client_url[$number]}" "P$number=${peer_url[$number]}"
done
CLUSTER="m1=$P1,m2=$P2,m3=$P3"
export ETCDCTL_ENDPOINTS="$C1,$C2,$C3"
cd "$folder"
page 'Running a cluster'

page 'Bootstrap a cluster'
await_ready 1
await_ready 2
etcdctl put greeting hello

page 'Stop a member, or move the leader' >moved
grep -q "transferred from .* to $(member "$P2")" moved || fail "leadership has not moved: $(cat moved)"

page 'Monitoring' >signs
[[ $(grep -cE '^(etcd|lockstep)_[a-z_]+ 1$' signs) == 2 ]] || fail "the member does not look healthy: $(cat signs)"

page 'Size a member' >signs
[[ $(grep -c '^etcd_' signs) == 2 ]] || fail "the data or the quota is not shown: $(cat signs)"

page 'The cluster is slow' >signs
for metric in wal_fsync_duration_seconds_sum apply_duration_seconds_count calls_waiting memory_waiting \
  turns_long_total loop_blocked_seconds_total leader_changes_seen_total; do
  [[ $(grep -c "_$metric " signs) == 3 ]] || fail "the page's commands do not show $metric of every member"
done

fill() { printf '%600000s' '' | etcdctl put "scratch/$1"; }
has_alarm() { [[ $(etcdctl alarm list) == *NOSPACE* ]]; }
fill 1
if fill 2; then fail 'the quota admits too much'; fi
retry has_alarm || fail 'no alarm is raised'
page 'Quota'
ETCDCTL_ENDPOINTS=$C1 etcdctl get any # This member has then applied the page's commands.
ETCDCTL_ENDPOINTS=$C1 fill 2 || fail 'the quota still refuses writes'

page 'Add a member'
[[ $(value "$C4") == hello ]] || fail 'the new member has not the keys'
command etcdctl member list | grep -q "started, m4.*false" || fail 'it is no voter'

page 'Remove a member'
retry has_ended 4 || fail 'its process goes on'
grep -q 'has been removed from the cluster' "$folder/m4.log" || fail 'it does not say why it ended'

stop_member 3 KILL
rm -rf "$folder/m3"
export ETCDCTL_ENDPOINTS="$C1,$C2"
etcdctl put greeting hello # Once there is a leader.
page 'Replace a member that lost its disk'
[[ $(value "$C3") == hello ]] || fail 'the member that came back has not the keys'

for number in 2 3; do stop_member "$number" KILL; done
await 'the symptom of a lost majority' 'waiting for a quorum' cat m1.log
stop_member 1 KILL
rm -rf "$folder/m2" "$folder/m3"
page 'Recover from the loss of a majority'
[[ $(value "$C1") == hello && $(value "$C2") == hello ]] || fail 'the keys of the last member are not there'
[[ $(etcdctl member list | grep -c ', started, .*false$') == 3 ]] || fail 'the cluster does not have three voters'

page 'Back up'
stop_cluster
page 'Restore' >"$folder/restored"
grep -q '^hello$' "$folder/restored" || fail 'the restored cluster has not the keys'

for number in 1 2 3; do await "m$number has the usual version" '"version":"5"' cat "m$number.log"; done
stop_cluster

# The remaining sections need only one member. The export provides the files of ZooKeeper that the import reads.
mkdir -p single/zookeeper/conf
cd single
CLUSTER="m1=$P1"
ETCDCTL_ENDPOINTS=$C1
start_alone() {
  lockstepd --name=m1 --listen-peer-urls="$P1" --initial-advertise-peer-urls="$P1" \
    --listen-client-urls="$C1" --advertise-client-urls="$C1" "$@"
  await_ready 1
}
# An export needs znodes, which the first session creates. A request for a session is its length and 44 zero bytes.
open_session() {
  { printf '\0\0\0\54' && head -c 44 /dev/zero; } >&3 && [[ $(head -c 4 <&3 | wc -c) == 4 ]]
} 3<>"/dev/tcp/$cluster_host/2181"
start_alone --data-dir=m1 --zookeeper-client-port=2181 --zookeeper-client-address="$cluster_host"
retry open_session
page 'Go back to ZooKeeper'
stop_cluster
# Once ZooKeeper has run, it also has a log. This one has its header, and the opening of a session in the next epoch.
python3 - >zookeeper/version-2/log.200000001 <<'END'
import struct, sys, zlib
opening = struct.pack('>qiqqii', 1, 0, 0x200000001, 0, -10, 4000)
sys.stdout.buffer.write(b'ZKLG' + struct.pack('>iqqi', 2, 0, zlib.adler32(opening), len(opening)) + opening + b'B')
END
ln -s zookeeper zookeeper-log
printf '%s\n' clientPort=2181 "clientPortAddress=$cluster_host" admin.enableServer=false >zookeeper/conf/zoo.cfg
page 'Dry run' >flags
expect 'the dry run translates zoo.cfg' --zookeeper-client-port=2181 cat flags
eval "ZK_FLAGS=($(sed 1d flags)"$'\n)'
page 'Procedure'
await 'the imported member serves' 'lockstep_zookeeper_serving 1' curl -sS "$C1/metrics"
stop_cluster

make_authority .
make_certificate . m1 "IP:$cluster_host"
C1=${C1/http/https} P1=${P1/http/https}
export ETCDCTL_ENDPOINTS=$C1 ETCDCTL_CACERT=ca.pem ETCDCTL_CERT=m1.pem ETCDCTL_KEY=m1.key
eval "start_alone --data-dir=secure $(commands TLS)"
ROOT_PASSWORD=first APP_PASSWORD=second page 'Users and roles'
expect 'the role is confined to its prefix' 'permission denied' etcdctl --user=app:second put greeting hello

# The tests in tests/sim/recording run these two sections.
printf '%s\n' 'Replay an outage' 'Check client responses' >>"$folder/tested"
if awk '/^#/ { sub(/^#+ /, ""); title = $0 } /^    / { print title }' "${manual[@]}" | grep -vxFf "$folder/tested"; then
  fail 'no test runs the commands of the sections above'
fi
echo PASS
