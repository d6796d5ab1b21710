#!/usr/bin/env bash
# Checks that the lean load generator counts exactly the operations that a real server has carried out.
#
#   lean_test.sh LEAN SERVER      SERVER is lockstepd or etcd
#
# shellcheck disable=SC1091,SC2034,SC2154  # cluster.sh defines and reads these variables.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
lean="$(readlink -f "$1")"
server="$(readlink -f "$2")"
source "$here/../../support/cluster.sh"
source "$here/../../server/etcdctl/checks.sh"
source "$here/../../server/etcdctl/certificates.sh"
work="$(mktemp -d -p "${TEST_TMPDIR:-/tmp}")"
trap 'stop_cluster; rm -rf "$work"' EXIT
export ETCDCTL_API=3

ctl() { etcdctl --endpoints="$ENDPOINTS" "$@"; }
revision() { ctl get key -w json | sed -E 's/.*"revision":([0-9]+).*/\1/'; }

# `check CONDITION FLAGS...` runs the load generator with FLAGS. It fails unless the arithmetic CONDITION is true, which
# may use `operations`, `failed` and `revisions` (the number of revisions that the load created).
check() {
  local before line operations failed revisions
  before="$(revision)"
  line="$("$lean" -endpoints "$ENDPOINTS" -seconds 0.2 "${@:2}")"
  [[ $line =~ operations=([0-9]+)\ failed=([0-9]+) ]] || fail "unexpected output: $line"
  operations="${BASH_REMATCH[1]}" failed="${BASH_REMATCH[2]}" revisions=$(($(revision) - before))
  (($1)) || fail "${*:2}: wanted $1, got revisions=$revisions $line"
  echo "ok ${*:2}: $line"
}
all_put='operations > 0 && failed == 0 && revisions == operations'
all_read='operations > 0 && failed == 0 && revisions == 0'
all_failed='operations == 0 && failed > 0 && revisions == 0'

# The server's limit of 8 concurrent streams is lower than the number of clients on one connection.
start_cluster "$server" "$work" 1 --log-level=info --max-concurrent-streams=8

check "$all_failed" -do range -keys 1
check "$all_put" -do put -keys 1 -clients 1
value="$(ctl get key0000000000000 --print-value-only)"
[[ $value =~ ^[A-Za-z0-9+/]{256}$ ]] || fail "unexpected value: $value"
check "$all_read" -do range -keys 1
check "$all_put" -do put -keys 1000 -clients 100 -connections 3
check 'operations <= revisions && revisions <= operations + failed && operations + failed <= 21' -do put -rate 100

# Each value exceeds an HTTP/2 frame and a stream's flow-control window. Together, the first puts of the 16 clients
# exceed the connection's window.
check "$all_put" -do put -keys 1 -clients 16 -connections 1 -bytes 1200000 -seconds 0.01
check "$all_read" -do range -keys 1 -clients 16 -connections 1 -seconds 0.01
# Both values are too large. The server rejects 1.6 MB after reading the request, and 4 MB before it has read it all.
check "$all_failed" -do put -clients 2 -bytes 1600000 -seconds 0.01
check "$all_failed" -do put -clients 20 -connections 1 -bytes 4000000 -seconds 0.01

expect 'an unknown workload' "invalid flag -do 'fill'" "$lean" -endpoints "$ENDPOINTS" -do fill
stop_cluster
expect 'a stopped server' "cannot read from $ENDPOINTS: Connection refused" "$lean" -endpoints "$ENDPOINTS"

tls="$work/tls" cluster_scheme=https
make_authority "$tls"
make_certificate "$tls" member "IP:$cluster_host"
make_certificate "$tls" client
export ETCDCTL_CACERT="$tls/ca.pem" ETCDCTL_CERT="$tls/client.pem" ETCDCTL_KEY="$tls/client.key"
start_cluster "$server" "$work/secure" 1 --log-level=info \
  --{,peer-}{client-cert-auth,"trusted-ca-file=$tls/ca.pem","cert-file=$tls/member.pem","key-file=$tls/member.key"}
check "$all_put" -tls "$tls" -do put -keys 1000 -clients 100 -connections 3
check "$all_put" -tls "$tls" -do put -keys 1 -clients 16 -connections 1 -bytes 1200000 -seconds 0.01
check "$all_read" -tls "$tls" -do range -keys 1 -clients 16 -connections 1 -seconds 0.01
make_authority "$work/other"
make_certificate "$work/other" client
expect 'an unknown authority' 'TLS: certificate verify failed' "$lean" -endpoints "$ENDPOINTS" -tls "$work/other"
