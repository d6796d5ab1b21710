#!/usr/bin/env bash
# Tests peer certificates. Each member has its own address and a certificate for that address. The test also
# checks the log lines for rejected, lost and missing peers.
#
#   member_certificates_test.sh LOCKSTEPD [DIR]
# shellcheck disable=SC1091,SC2004,SC2034,SC2154  # cluster.sh defines the functions and the arrays used here.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
lockstepd="$(readlink -f "$1")"
folder="${2:-${TEST_TMPDIR:-$(mktemp -d)}}/member_certificates"
source "$here/../../support/cluster.sh"
source "$here/checks.sh"
source "$here/certificates.sh"
trap stop_cluster EXIT
export ETCDCTL_API=3

# One CA signs the certificates of members, clients and unrelated servers.
pki="$folder/pki"
make_authority "$pki"
net="${cluster_host%.*}"
for number in 1 2 3 4 9; do make_certificate "$pki" "m$number" "IP:$net.$number" serverAuth,clientAuth; done
make_certificate "$pki" client IP:127.0.0.1 clientAuth
make_certificate "$pki" nobody

cluster_program="$lockstepd" cluster_folder="$folder" cluster_initial='' endpoints=''
for number in 1 2 3 4; do
  assign_urls "$number"
  peer_url[$number]="https://$net.$number:${peer_url[$number]##*:}"
  [[ $number == 4 ]] || cluster_initial+="${cluster_initial:+,}m$number=${peer_url[$number]}"
  [[ $number == 4 ]] || endpoints+="${endpoints:+,}${client_url[$number]}"
done
start() { # NUMBER CERTIFICATE FLAGS...
  start_member "$1" --heartbeat-interval=100 --election-timeout=1000 --peer-cert-file="$pki/$2.pem" \
    --peer-key-file="$pki/$2.key" --peer-trusted-ca-file="$pki/ca.pem" --peer-crl-file="$pki/crl.pem" "${@:3}"
}
ctl() { etcdctl --endpoints="$endpoints" "$@"; }
logs() { cat "$folder"/m[123].log; }

for number in 1 2 3; do start "$number" "m$number"; done
for number in 1 2 3; do await_ready "$number"; done
expect 'members with certificates for their addresses' OK ctl put a 1

# ---- These checks cover the HTTP endpoints on the peer port.
page() { # CERTIFICATE
  curl -s --max-time 120 --cacert "$pki/ca.pem" --cert "$pki/$1.pem" --key "$pki/$1.key" "${peer_url[1]}/members"
}
expect 'a member may ask who the members are' peerURLs page m2
for other in client nobody m9; do expect "$other may not" 'not peerURLs' page "$other"; done
expect 'nor may somebody without a certificate' 'not peerURLs' \
  curl -s --max-time 120 --cacert "$pki/ca.pem" "${peer_url[1]}/members"
expect 'a client is told of' "the certificate of 'client' (for 127.0.0.1) is one for clients alone" logs
expect 'another server too' "the certificate of 'm9' (for $net.9) is not valid for" logs

# ---- An added member joins with its own certificate, and can become the leader.
stop_member 3
await 'a member is lost, and that is told' '"msg":"lost the connection to a member","member":"m3 ('"$net.3" logs
await 'there is a leader' OK ctl put a 1
expect 'a member is added' 'added to cluster' ctl member add m4 --learner --peer-urls="${peer_url[4]}"
founders="$cluster_initial"
cluster_initial+=",m4=${peer_url[4]}"
start 4 m9 --initial-cluster-state=existing
await 'not with the certificate of another host' 'the certificate must be valid for the host' cat "$folder/m4.log"
stop_member 4
start 4 m4 --initial-cluster-state=existing
await_ready 4
expect 'it has what was written' 1 etcdctl --endpoints="${client_url[4]}" get a --print-value-only
cluster_initial="$founders"
id_of_newcomer="$(ctl member list | awk -F', ' -v url="${peer_url[4]}" '$4 == url { print $1 }')"
await 'the newcomer votes' promoted ctl member promote "$id_of_newcomer"
lead() {
  local number
  for number in 1 2; do etcdctl --endpoints="${client_url[$number]}" move-leader "$id_of_newcomer" 2>&1; done
  curl -s "${client_url[4]}/metrics" | grep etcd_server_is_leader
}
await 'the newcomer leads' 'etcd_server_is_leader 1' lead

# ---- The certificate of another host is rejected.
start 3 m9
await 'with the certificate of another host it is refused' \
  "the certificate of 'm9' (for $net.9) is not valid for $net.3" cat "$folder/m1.log" "$folder/m2.log" "$folder/m4.log"
await 'it waits for a quorum' '"msg":"waiting for a quorum"' cat "$folder/m3.log"
expect 'and does not get ready' 'not ready to serve' cat "$folder/m3.log"
stop_member 3
start 3 m3
await_ready 3
echo 'ok with its own it is back, though it has never heard of who leads now'

# ---- A member's certificate is revoked while that member is connected.
revoke_certificate "$pki" m4
await 'a revoked member is refused' 'certificate revoked' logs
await 'it loses its leader' 'etcd_server_has_leader 0' curl -s "${client_url[4]}/metrics"
write_without_it() {
  local value
  value="at $(date +%s.%N)"
  ctl put a "$value"
  [[ "$(etcdctl --endpoints="${client_url[4]}" get a --print-value-only --consistency=s)" == "$value" ]] || echo 'alone'
}
await 'and the others go on without it' $'OK\nalone' write_without_it

# ---- Without a quorum, the remaining members log which peers are missing.
stop_member 2
stop_member 3
await 'who is waited for' '"msg":"waiting for a quorum","missing":"m2 ('"$net.2:" cat "$folder/m1.log"
status_of() { curl -s -o "$folder/page" -w '%{http_code} ' "${client_url[1]}$1" && cat "$folder/page"; }
expect 'that is no reason to restart it' '200 ok' status_of /livez
expect 'nor for older probes' '200 {"health":"true"' status_of '/health?serializable=true'
expect 'but to send clients elsewhere' '503 ' status_of /readyz
expect 'with the reason' '[-]linearizable_read failed' status_of /readyz
expect 'which can be left out' '200 ok' status_of '/readyz?exclude=linearizable_read'
await 'metrics say so too' 'etcd_server_has_leader 0' curl -s "${client_url[1]}/metrics"
expect 'member by member' 'etcd_network_active_peers{Local=' curl -s "${client_url[1]}/metrics"
echo PASS
