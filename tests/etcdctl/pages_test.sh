#!/usr/bin/env bash
# Runs the commands of the pages in docs/operations exactly as they are written.
#
#   pages_test.sh LOCKSTEPD PAGE...
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
program="$(readlink -f "$1")"
mapfile -t manual < <(readlink -f "${@:2}")
folder="${TEST_TMPDIR:-$(mktemp -d)}/pages"
source "$here/../support/cluster.sh"
trap stop_cluster EXIT
export ETCDCTL_API=3
patience=(--heartbeat-interval=100 --election-timeout=1000)

fail() {
  echo "FAIL: $*" >&2
  exit 1
}
# The indented lines of a page.
commands() { awk -v title="$1" '/^#/ { on = ($0 == title) } on && /^    /' "${manual[@]}"; }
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
# A member's process, by the name it is given; `restore` ends by itself.
cluster_folder="$folder"
lockstepd() {
  if [[ $1 == restore ]]; then
    "$program" "$@" 2>>"$folder/restore.log"
    return
  fi
  local name="${1#--name=}"
  : >"$folder/$name.log"
  "$program" "$@" "${patience[@]}" --quota-backend-bytes=1000000 2>"$folder/$name.log" &
  member_pid[${name#m}]=$! # So that it is stopped at the end.
  # Founders and restored members become ready only when the last one runs.
  [[ $* != *--initial-cluster-state=existing* && $* != *--force-new-cluster* && $name != m3 ]] || await_ready "${name#m}"
}
page() {
  local text
  text="$(commands "## $1")"
  [[ -n $text ]] || fail "no page '$1' in ${manual[*]}"
  echo "== $1"
  eval "$text" || fail "page '$1'"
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
eval "$(commands '# Running a cluster')"

page 'Bootstrap a cluster'
await_ready 1
await_ready 2
etcdctl put greeting hello

eval "$(commands '# Monitoring')" >signs || fail "page 'Monitoring'"
[[ $(grep -cE '^(etcd|lockstep)_[a-z_]+ 1$' signs) == 2 ]] || fail "the member does not look healthy: $(cat signs)"

page 'The cluster is slow' >signs
for metric in wal_fsync_duration_seconds_sum apply_duration_seconds_count calls_waiting memory_waiting \
  turns_long_total leader_changes_seen_total; do
  grep -q "_$metric " signs || fail "the page's commands do not show $metric"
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

for number in 1 2 3; do stop_member "$number" KILL; done
rm -rf "$folder/m2" "$folder/m3"
page 'Recover from the loss of a majority'
[[ $(value "$C1") == hello && $(value "$C2") == hello ]] || fail 'the keys of the last member are not there'

page 'Back up'
stop_cluster
page 'Restore' >"$folder/restored"
grep -q '^hello$' "$folder/restored" || fail 'the restored cluster has not the keys'
echo PASS
