#!/usr/bin/env bash
# TLS for clients and members, with certificates of an authority made here, and with those that lockstepd makes itself.
#
#   tls_test.sh LOCKSTEPD [FOLDER]
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
lockstepd="$(readlink -f "$1")"
folder="${2:-${TEST_TMPDIR:-$(mktemp -d)}}/tls"
source "$here/../../support/cluster.sh"
source "$here/checks.sh"
source "$here/certificates.sh"
trap stop_cluster EXIT
export ETCDCTL_API=3

pki="$folder/pki"
make_authority "$pki"
for name in member client; do
  make_certificate "$pki" "$name" "DNS:localhost,IP:$cluster_host" serverAuth,clientAuth
done

# The same URLs, with TLS. The listening flags come last, and so count.
start_secure() { # FLAGS...
  local number
  cluster_initial="${cluster_initial//http:/https:}"
  for number in 1 2 3; do
    client_url[$number]="${client_url[$number]/http:/https:}"
    peer_url[$number]="${peer_url[$number]/http:/https:}"
  done
  for number in 1 2 3; do start_member "$number" --heartbeat-interval=100 --election-timeout=1000 "$@"; done
  for number in 1 2 3; do await_ready "$number"; done
}
prepare() { # FOLDER
  cluster_program="$lockstepd" cluster_folder="$1" cluster_initial='' ENDPOINTS=''
  mkdir -p "$1"
  local number
  for number in 1 2 3; do
    assign_urls "$number"
    cluster_initial+="${cluster_initial:+,}m$number=${peer_url[$number]}"
    ENDPOINTS+="${ENDPOINTS:+,}${client_url[$number]/http:/https:}"
  done
}

prepare "$folder/mutual"
start_secure --cert-file="$pki/member.pem" --key-file="$pki/member.key" --trusted-ca-file="$pki/ca.pem" \
  --client-cert-auth --peer-cert-file="$pki/member.pem" --peer-key-file="$pki/member.key" \
  --peer-trusted-ca-file="$pki/ca.pem" --peer-client-cert-auth
with_certificate=(--cacert="$pki/ca.pem" --cert="$pki/client.pem" --key="$pki/client.key")
expect 'a client with a certificate' OK etcdctl --endpoints="$ENDPOINTS" "${with_certificate[@]}" put a 1
expect 'a client without one' 'Error' \
  etcdctl --endpoints="$ENDPOINTS" --cacert="$pki/ca.pem" --dial-timeout=1s --command-timeout=1s put a 2
expect 'a client in the clear' 'Error' \
  etcdctl --endpoints="${ENDPOINTS//https:/http:}" --dial-timeout=1s --command-timeout=1s put a 3
expect 'what was written' 1 etcdctl --endpoints="$ENDPOINTS" "${with_certificate[@]}" get a --print-value-only
expect 'a page, by HTTP/2 or not' '{"health":"true"' \
  curl -s --cacert "$pki/ca.pem" --cert "$pki/client.pem" --key "$pki/client.key" "${client_url[1]}/health"
stop_cluster

prepare "$folder/automatic"
start_secure --auto-tls --peer-auto-tls --cipher-suites=TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305
expect 'certificates made for the occasion' OK \
  etcdctl --endpoints="$ENDPOINTS" --insecure-transport=false --insecure-skip-tls-verify put b 1
echo PASS
