#!/usr/bin/env bash
# Checks that members find each other although DNS responds slowly, and stops responding for one name.
#
#   slow_names_test.sh PROGRAM
# shellcheck disable=SC1091,SC2004,SC2034,SC2154  # cluster.sh defines and reads these variables.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
source "$here/../../support/namespaces.sh"
enter_namespaces "$@"
source "$here/../../support/cluster.sh"
source "$here/checks.sh"
cluster_program="$(readlink -f "$1")"
cluster_folder="$(mktemp -d)"
trap 'end_and_remove "$cluster_folder"' EXIT
export ETCDCTL_API=3

# With these options, a lookup that gets no response lasts longer than the test waits for a write.
printf 'nameserver 127.0.0.1\noptions timeout:30 attempts:5\n' >"$cluster_folder/resolv.conf"
echo 'hosts: files dns' >"$cluster_folder/nsswitch.conf"
mount --bind "$cluster_folder/resolv.conf" "$(readlink -f /etc/resolv.conf)"
mount --bind "$cluster_folder/nsswitch.conf" "$(readlink -f /etc/nsswitch.conf)"
python3 "$here/slow_dns.py" "$cluster_folder/silent" &
has_dns() { [[ -n $(ss -Huln sport = 53) ]]; }
retry has_dns || fail 'the DNS server does not start'

cluster_initial='m1=http://m1.test:1001,m2=http://m2.test:1002,m3=http://m3.test:1003'
start() {
  local n
  for n in "$@"; do
    client_url[$n]="http://127.0.0.1:200$n" peer_url[$n]="http://m$n.test:100$n"
    start_member "$n" --listen-peer-urls="http://127.0.0.1:100$n"
  done
}
await_write() { # WHEN
  retry etcdctl --endpoints=127.0.0.1:2001,127.0.0.1:2002 --command-timeout=2s put key value >"$cluster_folder/put" 2>&1 ||
    fail "no write $1: $(tail -n 5 "$cluster_folder"/m*.log)"
  echo "ok a write $1"
}

start 1 2 3
await_write 'where names are answered late'
stop_cluster
touch "$cluster_folder/silent"
start 1 2
await_write 'where that of a member that is down is never answered'
