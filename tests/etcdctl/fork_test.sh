#!/usr/bin/env bash
# Tests that a cluster's only voter survives a member that an operator has promoted on an older copy of the cluster.
#
#   fork_test.sh LOCKSTEPD
# shellcheck disable=SC1091,SC2034,SC2154  # cluster.sh is sourced.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
folder="${TEST_TMPDIR:-$(mktemp -d)}/fork"
source "$here/../support/cluster.sh"
source "$here/checks.sh"
trap stop_cluster EXIT
export ETCDCTL_API=3

at() { etcdctl --endpoints="${client_url[$1]}" "${@:2}"; }
join() { # NUMBER [FLAGS of `member add`...]
  assign_urls "$1"
  await "m$1 is added" 'added to cluster' at 1 member add "m$1" --peer-urls="${peer_url[$1]}" "${@:2}"
  cluster_initial+=",m$1=${peer_url[$1]}"
  start_member "$1" --initial-cluster-state=existing
  await_ready "$1"
}

start_cluster "$(readlink -f "$1")" "$folder" 1
join 2 --learner
stop_member 2
stop_member 1
cp -a "$folder/m1" "$folder/copy"

# ---- The real cluster replaces its voter while the learner is down.
start_member 1
await_ready 1
join 3
await 'm1 is removed' 'removed from cluster' at 3 member remove 1
await 'the new voter takes a write' OK at 3 put paid yes
stop_member 1 KILL
stop_member 3 KILL

# ---- The copy promotes the learner. It then gives the new voter's id to another member, and removes that one.
rm -rf "$folder/m1"
mv "$folder/copy" "$folder/m1"
start_member 1
start_member 2 --initial-cluster-state=existing
await_ready 1
for ((i = 0; i < 30; i++)); do at 1 put "fork$i" x >/dev/null; done
await 'the copy promotes m2' 'promoted in cluster' at 1 member promote 2
assign_urls 4
await 'the copy reuses the id' ' 3 added' at 1 member add m4 --peer-urls="${peer_url[4]}" --learner
await 'the copy removes that id' 'removed from cluster' at 1 member remove 3
expect 'm2 has applied that' OK at 2 put last x
stop_member 1 KILL

start_member 3 --initial-cluster-state=existing
one_has_ended() { has_ended 2 || has_ended 3; }
retry one_has_ended || fail 'the member with the other history goes on'
await_ready 3
await 'the real voter has its write' yes at 3 get paid
expect 'it takes more' OK at 3 put more yes
