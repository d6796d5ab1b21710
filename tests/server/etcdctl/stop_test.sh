#!/usr/bin/env bash
# Checks that a leader without a majority shuts down cleanly while a forwarded request is pending.
#
#   stop_test.sh LOCKSTEPD [DIR]
#
# shellcheck disable=SC2034,SC2154  # cluster.sh defines and reads these variables.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
lockstepd="$(readlink -f "$1")"
folder="${2:-${TEST_TMPDIR:-$(mktemp -d)}}/stop"
# shellcheck source=/dev/null
source "$here/../../support/cluster.sh"
# shellcheck source=/dev/null
source "$here/checks.sh"
end() {
  for pid in "${member_pid[@]}"; do kill -CONT "$pid" || true; done
  stop_cluster
}
trap end EXIT
export ETCDCTL_API=3

metric() { # NUMBER NAME
  curl -s "${client_url[$1]}/metrics" | sed -n "s/^$2 //p"
}
# Prints the number of uncommitted entries in a member's log.
open_entries() {
  echo "open: $(($(metric "$1" lockstep_log_last_index) - $(metric "$1" etcd_server_proposals_committed_total)))"
}

# The long election timeout prevents elections while members are stopped.
start_cluster "$lockstepd" "$folder" 4 --heartbeat-interval=100 --election-timeout=10000
leader=''
others=()
for number in 1 2 3 4; do
  if [[ $(metric "$number" etcd_server_is_leader) == 1 ]]; then leader="$number"; else others+=("$number"); fi
done
[[ -n $leader ]] || fail 'nobody leads'
# Wait for the entry that raises the cluster version, so that it is not counted as an uncommitted entry below.
# These flags need no more than kClusterVersionDefault.
await 'the cluster version is raised' 5 metric "$leader" lockstep_cluster_version
await 'the log is committed' 'open: 0' open_entries "$leader"

for number in "${others[@]:1}"; do kill -STOP "${member_pid[$number]}"; done
etcdctl --endpoints="${client_url[${others[0]}]}" put key value >/dev/null 2>&1 &
client=$!
await 'the leader has the request' 'open: 1' open_entries "$leader"
kill -STOP "${member_pid[${others[0]}]}"

kill -TERM "${member_pid[$leader]}"
status=0
wait "${member_pid[$leader]}" || status=$?
unset "member_pid[$leader]"
kill "$client" 2>/dev/null || true
[[ $status -eq 0 ]] || fail "the leader ends with status $status: $(tail -n 3 "$folder/m$leader.log")"
grep -q '"msg":"stopped"' "$folder/m$leader.log" || fail 'the log does not say that the leader has stopped'
echo 'ok the leader ends'
