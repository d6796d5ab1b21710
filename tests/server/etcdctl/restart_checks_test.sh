#!/usr/bin/env bash
# Tests the cluster version, the corruption check, the log lines of alarms, and authentication across a restart.
#
#   restart_checks_test.sh LOCKSTEPD [DIR]
#
# shellcheck disable=SC2034,SC2154  # cluster.sh defines and reads these variables.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
lockstepd="$(readlink -f "$1")"
folder="${2:-${TEST_TMPDIR:-$(mktemp -d)}}/restart_checks"
# shellcheck source=/dev/null
source "$here/../../support/cluster.sh"
# shellcheck source=/dev/null
source "$here/checks.sh"
trap stop_cluster EXIT
export ETCDCTL_API=3

ctl() { etcdctl --endpoints="${client_url[1]}" "$@"; }
post() { curl -s --max-time "${3:-120}" "${client_url[1]}/v3/$1" -d "$2"; }
metric() { curl -s "${client_url[$1]}/metrics" | sed -n "s/^$2 \(.*\)/[\1]/p"; }
passed_twice() { [[ $(metric "$1" lockstep_state_checks_passed_total) != \[[01]\] ]] && echo passed; }

expect 'the version is our own' 'Lockstep Version: 0.' "$lockstepd" --version
start_cluster "$lockstepd" "$folder" 3 --storage-engine=disk --corrupt-check-time=200ms --bcrypt-cost=4
await 'a write' OK ctl put secret value
for number in 1 2 3; do
  await "m$number is at the newest cluster version" '[5]' metric "$number" lockstep_cluster_version
  await "m$number compares its state periodically" passed passed_twice "$number"
done

post maintenance/alarm '{"action":"ACTIVATE","memberID":2,"alarm":"NOSPACE"}' >/dev/null
await 'a raised alarm is logged' '"alarm raised","alarm":"NOSPACE","member":"2"' cat "$folder/m3.log"
ctl alarm disarm >/dev/null
await 'a cleared alarm is logged' '"alarm cleared"' cat "$folder/m3.log"

# The clean stop writes the key "secret" to the state on disk. Authentication is enabled afterwards. After the kill
# below, the member thus has that key at once, but learns that it is protected only by replaying its log.
stop_member 1
start_member 1
await_ready 1
await 'a user is added' 'not Error' ctl user add root:secret
ctl user grant-role root root >/dev/null
expect 'authentication is enabled' Enabled ctl auth enable
expect 'and applied by m1' secret ctl --user=root:secret get secret
for number in 1 2 3; do stop_member "$number" KILL; done
start_member 1
await 'm1 listens' ok curl -s "${client_url[1]}/livez"
watch='{"create_request":{"key":"c2VjcmV0","start_revision":1}}'
expect 'alone, it shows no key without a login' 'not dmFsdWU' post watch "$watch" 2
expect 'and no status' 'not raftTerm' post maintenance/status '{}' 1
start_member 2
await 'with a majority, it asks for a user' 'user name is empty' post watch "$watch" 1
