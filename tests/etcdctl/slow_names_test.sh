#!/usr/bin/env bash
# Checks that members find each other although DNS responds slowly, and stops responding for one name.
#
#   slow_names_test.sh PROGRAM
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
# shellcheck source=/dev/null
source "$here/namespaces.sh"
enter_namespaces "$@"
program="$(readlink -f "$1")"
folder="$(mktemp -d)"
trap 'end_and_remove "$folder"' EXIT
export ETCDCTL_API=3

echo 'nameserver 127.0.0.1' >"$folder/resolv.conf"
echo 'hosts: files dns' >"$folder/nsswitch.conf"
mount --bind "$folder/resolv.conf" "$(readlink -f /etc/resolv.conf)"
mount --bind "$folder/nsswitch.conf" "$(readlink -f /etc/nsswitch.conf)"
python3 "$here/slow_dns.py" "$folder/silent" &

cluster='m1=http://m1.test:1001,m2=http://m2.test:1002,m3=http://m3.test:1003'
members=()
start() {
  local n
  for n in "$@"; do
    "$program" --name="m$n" --data-dir="$folder/m$n" --initial-cluster="$cluster" \
      --listen-peer-urls="http://127.0.0.1:100$n" --initial-advertise-peer-urls="http://m$n.test:100$n" \
      --listen-client-urls="http://127.0.0.1:200$n" --advertise-client-urls="http://127.0.0.1:200$n" >>"$folder/m$n.log" 2>&1 &
    members+=("$!")
  done
}
await_write() { # WHEN
  local since="$SECONDS"
  while ! etcdctl --endpoints=127.0.0.1:2001,127.0.0.1:2002 --command-timeout=1s put key value >"$folder/put" 2>&1; do
    if ((SECONDS - since > 40)); then
      echo "FAIL: no write within 40 s $1" >&2
      tail -n 5 "$folder"/m*.log >&2
      exit 1
    fi
  done
  echo "a write after $((SECONDS - since)) s $1"
}

start 1 2 3
await_write 'where names are answered late'
kill "${members[@]}"
wait "${members[@]}" || true
touch "$folder/silent"
start 1 2
await_write 'where that of a member that is down is never answered'
