#!/usr/bin/env bash
# Tests that a cluster's members survive the changes of the members that an operator makes on an older copy of it.
#
#   fork_test.sh LOCKSTEPD
# shellcheck disable=SC1091,SC2034,SC2154  # cluster.sh is sourced.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
lockstepd="$(readlink -f "$1")"
root="${TEST_TMPDIR:-$(mktemp -d)}"
source "$here/../../support/cluster.sh"
source "$here/checks.sh"
trap stop_cluster EXIT
export ETCDCTL_API=3

at() { etcdctl --endpoints="${client_url[$1]}" "${@:2}"; }
# Prints the id that m1 lists for the member NUMBER.
id_of() { at 1 member list | awk -F', ' -v urls="${peer_url[$1]}" '$4 == urls { print $1 }'; }
add() { # NUMBER [FLAGS of `member add`...]
  assign_urls "$1"
  await "m$1 is added" 'added to cluster' at 1 member add "m$1" --peer-urls="${peer_url[$1]}" "${@:2}"
}
join() { # NUMBER [FLAGS of `member add`...]
  add "$@"
  cluster_initial+=",m$1=${peer_url[$1]}"
  start_member "$1" --initial-cluster-state=existing
  await_ready "$1"
}
begin() { # NAME
  stop_cluster
  folder="$root/$1"
  start_cluster "$lockstepd" "$folder" 1
}
copy_m1() {
  stop_member 1
  cp -a "$folder/m1" "$folder/copy"
  start_member 1
  await_ready 1
}
start_copy_as_m1() {
  stop_member 1 KILL
  mv "$folder/m1" "$folder/real"
  mv "$folder/copy" "$folder/m1"
  start_member 1
  await_ready 1
}
replace_m1_by() { # NUMBER
  join "$1"
  await 'm1 is removed' 'removed from cluster' at "$1" member remove 1
  await 'the new voter takes a write' OK at "$1" put paid yes
}
either_has_ended() { has_ended "$1" || has_ended "$2"; }
expect_healthy() { # NUMBER
  await 'the real voter has its write' yes at "$1" get paid
  expect 'it takes more' OK at "$1" put more yes
}

# ---- The copy promotes a learner, and then removes a member that has the real voter's number.
begin promoted
join 2 --learner
stop_member 2
copy_m1
replace_m1_by 3
stop_member 3 KILL
start_copy_as_m1
start_member 2 --initial-cluster-state=existing
for ((i = 0; i < 30; i++)); do at 1 put "fork$i" x >/dev/null; done
await 'the copy promotes m2' 'promoted in cluster' at 1 member promote "$(id_of 2)"
add 4 --learner
await 'the copy removes m4' 'removed from cluster' at 1 member remove "$(id_of 4)"
expect 'm2 has applied that' OK at 2 put last x
stop_member 1 KILL
start_member 3 --initial-cluster-state=existing
retry either_has_ended 2 3 || fail 'the member with the other history goes on'
await_ready 3
expect_healthy 3

# ---- The copy gives the real voter's number to a member of its own, and then that member the real voter's URL.
begin misdirected
copy_m1
replace_m1_by 2
start_copy_as_m1
cluster_initial="m1=${peer_url[1]}"
join 3
join 4
stop_member 3
await 'the URL is changed' 'updated in cluster' at 1 member update "$(id_of 3)" --peer-urls="${peer_url[2]}"
has_met() { has_ended 2 || grep -q 'this is node 2' "$folder/m4.log"; }
retry has_met || fail 'the copy does not reach the real voter'
expect_healthy 2

# ---- The copy removes a learner that has since become a voter.
begin removed
join 2 --learner
copy_m1
await 'm2 is promoted' 'promoted in cluster' at 1 member promote "$(id_of 2)"
await 'the real cluster takes a write' OK at 2 put paid yes
stop_member 2
start_copy_as_m1
await 'the copy removes m2' 'removed from cluster' at 1 member remove "$(id_of 2)"
start_member 2 --initial-cluster-state=existing
retry either_has_ended 1 2 || fail 'both histories go on'
stop_cluster
rm -r "$folder/m1"
mv "$folder/real" "$folder/m1"
start_member 1
start_member 2 --initial-cluster-state=existing
await_ready 2
expect_healthy 2
