#!/usr/bin/env bash
# Checks that members give up the connections that a network partition has cut, and serve again when it heals.
#
#   cut_network_test.sh PROGRAM [SECONDS]
#
# Each member has its own network namespace, connected to one bridge. A partition detaches the links, so packets are
# dropped silently and TCP backs off. A member that waited for TCP's next retransmission would recover late.
#
# With SECONDS, the script is a benchmark: it cuts the network for that long, and prints the time to the next write.
# PROGRAM accepts etcd's flags, so etcd itself can then be used for comparison.
# shellcheck disable=SC1091,SC2004,SC2034,SC2154  # cluster.sh defines and reads these variables.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
source "$here/../../support/namespaces.sh"
enter_namespaces "$@"
source "$here/../../support/cluster.sh"
cluster_program="$(readlink -f "$1")"
folder="$(mktemp -d)"
cluster_folder="$folder"
trap 'end_and_remove "$folder"' EXIT
export ETCDCTL_API=3

fail() {
  echo "FAIL: $*" >&2
  tail -n 20 "$folder"/m*.log >&2
  exit 1
}

ip link add switch type bridge
ip link set switch up
for n in 1 2 3; do
  ip netns add "m$n"
  ip link add "port$n" type veth peer name cable address "02:00:00:00:00:0$n" netns "m$n"
  ip link set "port$n" master switch up
  ip -n "m$n" address add "10.0.0.$n/24" dev cable
  ip -n "m$n" link set cable up
  ip -n "m$n" link set lo up
  # Static ARP entries make packets get lost in transit, as behind a router, instead of failing address resolution.
  for other in 1 2 3; do
    ((other == n)) || ip -n "m$n" neighbour add "10.0.0.$other" lladdr "02:00:00:00:00:0$other" dev cable nud permanent
  done
  client_url[$n]=http://127.0.0.1:2379 peer_url[$n]="http://10.0.0.$n:2380"
  cluster_initial+="${cluster_initial:+,}m$n=${peer_url[$n]}"
done
for n in 1 2 3; do
  member_prefix=(ip netns exec "m$n")
  start_member "$n"
done

write_anywhere() {
  local n
  for n in 1 2 3; do
    if ip netns exec "m$n" etcdctl --command-timeout=1s put key value >"$folder/put" 2>&1; then return; fi
  done
  return 1
}
all_have_started() { [[ $(ip netns exec m1 etcdctl member list | grep -c ', started') -eq 3 ]]; }
# Makes each member the leader once, so that every pair of members has an open connection when the partition begins.
rotate_leadership() {
  local leader n
  for leader in $(ip netns exec m1 etcdctl member list | cut -d, -f1); do
    for n in 1 2 3; do ip netns exec "m$n" etcdctl move-leader "$leader" 2>&1 || true; done
  done >"$folder/moves"
  [[ $(grep -c '^Leadership transferred' "$folder/moves") -ge 2 ]]
}
# Prints both ends of each connection between members that is in the TCP state $1.
connections() {
  local n
  for n in 1 2 3; do ip netns exec "m$n" ss -Htn state "$1" dst 10.0.0.0/24 | awk '{ print $3, $4 }'; done
}
none_is_established() { [[ -z $(connections established) ]]; }
is_connecting() { attempts="$(connections syn-sent)" && [[ -n $attempts ]]; }
has_new_attempts_only() {
  local now
  now="$(connections syn-sent)" && [[ -n $now ]] && ! grep -qxF "$attempts" <<<"$now"
}

retry write_anywhere || fail 'no write before the cut'
retry all_have_started || fail 'not all members have started'
retry rotate_leadership || fail "leadership does not move: $(cat "$folder/moves")"
if none_is_established; then fail 'the members have no connections'; fi
for n in 1 2 3; do ip link set "port$n" nomaster; done
if [[ $# -gt 1 ]]; then
  sleep "$2"
else
  # The kernel alone would keep a connection for 15 minutes, and an attempt to connect for longer than retry waits.
  retry none_is_established || fail "the members keep silent connections: $(connections established)"
  retry is_connecting || fail 'the members do not try to connect again'
  retry has_new_attempts_only || fail "the members keep unanswered attempts to connect: $attempts"
fi
if ip netns exec m1 etcdctl --command-timeout=500ms put key value >"$folder/put" 2>&1; then fail 'a write succeeds while the network is cut'; fi
for n in 1 2 3; do ip link set "port$n" master switch; done
healed="$(date +%s%3N)"
retry write_anywhere || fail 'no write after the cut'
echo "a write succeeds $(($(date +%s%3N) - healed)) ms after the cut"
