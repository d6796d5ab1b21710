#!/usr/bin/env bash
# Checks that members serve again soon after a network partition heals.
#
#   cut_network_test.sh PROGRAM [SECONDS]
#
# PROGRAM accepts etcd's flags, so etcd itself can be used for comparison. Each member has its own network namespace,
# connected to one bridge. A partition detaches the links, so packets are dropped silently and TCP backs off. After a
# partition of 14 s, TCP's next retransmission would come 11 s later.
set -euo pipefail
# shellcheck source=/dev/null
source "$(dirname "${BASH_SOURCE[0]}")/namespaces.sh"
enter_namespaces "$@"
program="$(readlink -f "$1")"
cut_seconds="${2:-14}"

folder="$(mktemp -d)"
trap 'end_and_remove "$folder"' EXIT
export ETCDCTL_API=3
ETCD_UNSUPPORTED_ARCH="$(uname -m)"
export ETCD_UNSUPPORTED_ARCH

fail() {
  echo "FAIL: $*" >&2
  tail -n 20 "$folder"/m*.log >&2
  exit 1
}

ip link add switch type bridge
ip link set switch up
cluster=''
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
  cluster+="${cluster:+,}m$n=http://10.0.0.$n:2380"
done
for n in 1 2 3; do
  ip netns exec "m$n" "$program" --name="m$n" --data-dir="$folder/m$n" --initial-cluster="$cluster" \
    --listen-peer-urls="http://10.0.0.$n:2380" --initial-advertise-peer-urls="http://10.0.0.$n:2380" \
    --listen-client-urls=http://127.0.0.1:2379 --advertise-client-urls=http://127.0.0.1:2379 >"$folder/m$n.log" 2>&1 &
done

# Prints the milliseconds from `since` until a write succeeds on any member. Prints nothing after 60 s.
written_after() {
  local since="$1" n
  while (($(date +%s%3N) - since < 60000)); do
    for n in 1 2 3; do
      if ip netns exec "m$n" etcdctl --command-timeout=500ms put key value >"$folder/put" 2>&1; then
        echo $(($(date +%s%3N) - since))
        return
      fi
    done
  done
}
seconds() { echo "$(($1 / 1000)).$(($1 % 1000 / 100)) s"; }

took="$(written_after "$(date +%s%3N)")"
[[ -n $took ]] || fail 'no write before the cut'
echo "the first write after $(seconds "$took")"
# Make each member the leader once, so that every pair of members has an open connection when the partition begins.
for ((i = 0; i < 300; i++)); do
  [[ $(ip netns exec m1 etcdctl member list | grep -c started) -eq 3 ]] && break
  sleep 0.1
done
for leader in $(ip netns exec m1 etcdctl member list | cut -d, -f1); do
  for n in 1 2 3; do ip netns exec "m$n" etcdctl --command-timeout=5s move-leader "$leader" >>"$folder/moves" 2>&1 || true; done
done
[[ $(grep -c '^Leadership transferred' "$folder/moves") -ge 2 ]] || fail "leadership does not move: $(cat "$folder/moves")"
for n in 1 2 3; do ip link set "port$n" nomaster; done
sleep "$cut_seconds"
if ip netns exec m1 etcdctl --command-timeout=500ms put key value >"$folder/put" 2>&1; then fail 'a write succeeds while the network is cut'; fi
for n in 1 2 3; do ip link set "port$n" master switch; done
took="$(written_after "$(date +%s%3N)")"
[[ -n $took ]] || fail 'no write within a minute after the cut'
echo "a write succeeds $(seconds "$took") after a cut of $cut_seconds s"
((took < 7000)) || fail "the members need $(seconds "$took") to find each other again"
