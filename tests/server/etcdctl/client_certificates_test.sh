#!/usr/bin/env bash
# Tests client certificates: verification, resumed TLS sessions, revocation, and reloading of changed files.
#
#   client_certificates_test.sh LOCKSTEPD [DIR]
# shellcheck disable=SC1091,SC2004,SC2034,SC2154  # cluster.sh defines the functions and the arrays used here.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
lockstepd="$(readlink -f "$1")"
folder="${2:-${TEST_TMPDIR:-$(mktemp -d)}}/client_certificates"
source "$here/../../support/cluster.sh"
source "$here/checks.sh"
source "$here/certificates.sh"
watcher=''
finish() {
  [[ -z $watcher ]] || kill "$watcher" 2>/dev/null || true
  stop_cluster
}
trap finish EXIT
export ETCDCTL_API=3

pki="$folder/pki"
make_authority "$pki"
for name in server friend guest; do
  make_certificate "$pki" "$name" "DNS:localhost,IP:$cluster_host" serverAuth,clientAuth
done
make_authority "$folder/others"
make_certificate "$folder/others" stranger

# `as WHO COMMAND...` runs etcdctl with the certificate of WHO.
as() {
  etcdctl --endpoints="$url" --cacert="$pki/ca.pem" --cert="$pki/$1.pem" --key="$pki/$1.key" "${@:2}"
}
log() { cat "$folder/m1.log"; }
# Runs an etcdctl command that must fail, and prints the member's log. etcdctl tries to connect until its timeout.
refused() {
  if [[ $("$@" --dial-timeout=500ms --command-timeout=500ms 2>&1) == *Error* ]]; then log; else touch "$folder/served"; fi
}

cluster_program="$lockstepd" cluster_folder="$folder"
assign_urls 1
cluster_initial="m1=${peer_url[1]}"
client_url[1]="${client_url[1]/http:/https:}"
url="${client_url[1]}"
# The member has a trusted CA, but no --client-cert-auth.
start_member 1 --cert-file="$pki/server.pem" --key-file="$pki/server.key" --trusted-ca-file="$pki/ca.pem" \
  --client-crl-file="$pki/crl.pem"
await_ready 1

expect 'a certificate of two days' '"msg":"a certificate expires soon","shown-to":"clients","days":"' log

# ---- Only clients with a certificate from the CA are served.
expect 'a client with a certificate' OK as friend put a 1
await 'a client without one is refused, with the reason' '"msg":"a client is refused","address":"127.0.0.1","why":"' \
  refused etcdctl --endpoints="$url" --cacert="$pki/ca.pem" put a 2
await 'a certificate of another authority' "the certificate of 'stranger'" \
  refused etcdctl --endpoints="$url" --cacert="$pki/ca.pem" --cert="$folder/others/stranger.pem" \
  --key="$folder/others/stranger.key" put a 3
expect 'nothing came of them' 1 as friend get a --print-value-only

# ---- A client can resume its TLS session, and each connection is shut down cleanly.
# `visit PROTOCOL SESSION-FILE FLAGS...` fetches a page with openssl s_client, which reports an unclean shutdown.
visit() {
  local host="${url#https://}"
  printf 'GET /version HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n\r\n' "$host" |
    openssl s_client -connect "$host" -CAfile "$pki/ca.pem" -cert "$pki/guest.pem" -key "$pki/guest.key" -ign_eof \
      "-$1" "${@:3}" "$2" && echo clean
}
for protocol in tls1_2 tls1_3; do
  session="$folder/$protocol.session"
  visit "$protocol" "$session" -sess_out >"$folder/first" 2>&1 || true
  visit "$protocol" "$session" -sess_in >"$folder/second" 2>&1 || true
  expect "$protocol: a first visit" 'New, TLSv1' cat "$folder/first"
  expect "$protocol: a second one resumes it" 'Reused, TLSv1' cat "$folder/second"
  expect "$protocol: and is served" etcdserver cat "$folder/second"
  expect "$protocol: to the end" clean cat "$folder/second"
  expect "$protocol: which is told" 'not unexpected eof' cat "$folder/second"
done
expect 'clients learn whose certificates are wanted' 'Acceptable client certificate CA names' cat "$folder/first"

# ---- A client's certificate is revoked while that client is connected.
as_guest_for_long() {
  exec etcdctl --endpoints="$url" --cacert="$pki/ca.pem" --cert="$pki/guest.pem" --key="$pki/guest.key" watch a
}
expect 'a guest writes' OK as guest put a 4
as_guest_for_long >"$folder/watched" 2>&1 &
watcher=$!
await 'and watches' 5 bash -c "$(declare -f as); url=$url pki=$pki; as friend put a 5 >/dev/null; cat $folder/watched"
connections() { ss -Htn state established dst "${url#https://}" | awk '{ print $3 }'; }
watching="$(connections)"
[[ -n $watching ]] || fail 'the watch has no connection'
revoke_certificate "$pki" guest
await 'a revoked client is refused, and the reason told' 'certificate revoked' refused as guest put a 6
visit tls1_3 "$folder/tls1_3.session" -sess_in >"$folder/third" 2>&1 || true
expect 'a session from before does not help it' 'not etcdserver' cat "$folder/third"
await 'the member closes the connection of its watch' "not $watching" connections
expect 'others are served' OK as friend put a hidden
refusals() {
  curl -s --cacert "$pki/ca.pem" --cert "$pki/friend.pem" --key "$pki/friend.key" "$url/metrics" |
    grep -F 'lockstep_refused_total{from="clients"} '
}
await 'the watch is refused when it connects again' "not $(refusals)" refusals
expect 'its watch sees no more' 'not hidden' cat "$folder/watched"

# ---- Invalid new certificate files are ignored, and valid ones take effect.
serial() { openssl s_client -connect "${url#https://}" -cert "$pki/friend.pem" -key "$pki/friend.key" </dev/null 2>&1 |
  openssl x509 -noout -serial; }
before="$(serial)"
cp "$pki/server.pem" "$folder/server.old"
head -c 100 "$folder/server.old" >"$pki/server.pem"
await 'half a certificate is told of' 'cannot load the changed certificates' log
expect 'and not used' "$before" serial
expect 'clients are served on' OK as friend put a 8
make_certificate "$pki" server "DNS:localhost,IP:$cluster_host" serverAuth
await 'a new certificate is used' "not $before" serial
expect 'clients are served' OK as friend put a 9
expect 'how many were refused' 'lockstep_refused_total{from="clients"} ' \
  curl -s --cacert "$pki/ca.pem" --cert "$pki/friend.pem" --key "$pki/friend.key" "$url/metrics"

# ---- Environment variables restrict the accepted certificates and require TLS 1.3.
stop_member 1
export ETCD_CLIENT_CERT_ALLOWED_CN=friend ETCD_TLS_MIN_VERSION=TLS1.3
start_member 1 --cert-file="$pki/server.pem" --key-file="$pki/server.key" --trusted-ca-file="$pki/ca.pem"
await_ready 1
make_certificate "$pki" guest "DNS:localhost,IP:$cluster_host" serverAuth,clientAuth
expect 'a client by the name that is allowed' OK as friend put a 10
await 'one by another name is told why' "the certificate of 'guest'" refused as guest put a 11
[[ ! -e $folder/served ]] || fail 'a client that had to be refused was served'
tls_of_friend() {
  openssl s_client -connect "${url#https://}" -cert "$pki/friend.pem" -key "$pki/friend.key" "-$1" </dev/null 2>&1
}
expect 'TLS 1.3' 'New, TLSv1.3' tls_of_friend tls1_3
expect 'no TLS 1.2' 'not New, TLSv1.2' tls_of_friend tls1_2

# ---- A certificate that has expired is logged as such.
stop_member 1
(cd "$pki" && openssl x509 -req -days 0 -in server.csr -CA ca.pem -CAkey ca.key -extfile server.ext -out expired.pem)
start_member 1 --cert-file="$pki/expired.pem" --key-file="$pki/server.key" --trusted-ca-file="$pki/ca.pem"
await 'an expired certificate' '"msg":"a certificate has expired","shown-to":"clients"' log
echo PASS
