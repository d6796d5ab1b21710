#!/usr/bin/env bash
# Checks that etcdctl's commands for users and roles print the same for lockstepd and for Debian's etcd. It then tests
# watches that lose their permission, signed tokens, and users named by certificates, on lockstepd alone.
#
#   auth_test.sh LOCKSTEPD [DIR]
# shellcheck disable=SC1091,SC2034,SC2154  # cluster.sh defines the functions and the arrays used here.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
lockstepd="$(readlink -f "$1")"
folder="${2:-${TEST_TMPDIR:-$(mktemp -d)}}/auth"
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
# A busy machine needs these long Raft timeouts. The server also derives its minimum lease TTL from them.
timing_flags=(--heartbeat-interval=100 --election-timeout=1000 --bcrypt-cost=4)

# Masks the values that differ between runs, and drops etcdctl's own log lines.
plain() {
  grep -v '^{"level":"warn"' | sed -E -e 's/"(cluster_id|member_id|raft_term|leader)":[0-9]+/"\1":N/g' \
    -e 's/\b[0-9a-f]{12,16}\b/ID/g' -e 's/127\.[0-9.]+:[0-9]+/ADDRESS/g' -e 's/remaining\([0-9]+s\)/remaining(TIME)/'
}
run() {
  printf '$ %s\n' "$*"
  local status=0
  etcdctl --endpoints="$ENDPOINTS" "$@" >"$folder/output" 2>&1 || status=$?
  plain <"$folder/output" || true
  echo "[status $status]"
}
root() { run --user=root:secret "$@"; }
ann() { run --user=ann:hers "$@"; }

series() {
  run auth enable
  run user add root:secret
  run user add root:again
  run user add ann:hers
  run user add bob --no-password
  run role add keys
  run role add keys
  run role add more
  run role grant-permission keys readwrite k/ --prefix
  run role grant-permission keys read m
  run role grant-permission keys write w x
  run role grant-permission none read m
  run role get keys
  run role list
  run user list
  run user grant-role ann keys
  run user grant-role ann none
  run user grant-role eve keys
  run user get ann
  run user get ann --detail
  run put k/0 before
  run put z secret
  run user grant-role root root
  run auth enable
  run get k/0
  run put k/0 x
  run --user=ann:wrong get k/0
  run --user=eve:hers get k/0
  run --user=bob: get k/0
  ann get k/0
  ann put k/1 1
  ann get k/ --prefix --keys-only
  ann get '' --from-key
  ann get z
  ann put z x
  ann get m
  ann put m x
  ann put w1 x
  ann put w1 x --prev-kv
  ann get w1
  ann del k/1 --prev-kv
  ann del '' --from-key
  ann txn <<<$'\nget k/0\nget z\n\n\n'
  ann txn <<<$'value("z") = "secret"\n\nput k/0 known\n\n\n'
  ann txn <<<$'\nget k/0\nput k/2 2\n\n\n'
  ann watch z
  ann lease grant 100
  ann user list
  ann role list
  ann user get ann
  ann user get root
  ann role get keys
  ann user add mallory:x
  ann auth disable
  ann member remove 1234
  root user list
  root user get ann
  root role get root
  root role add root
  root get '' --from-key
  root role revoke-permission keys m
  root role revoke-permission keys m
  ann get m
  root role grant-permission keys read '' --from-key
  ann get z
  root role revoke-permission keys '' --from-key
  ann get z
  root user passwd ann --interactive=false <<<new
  ann get k/0
  run --user=ann:new get k/0
  root user revoke-role ann keys
  root user revoke-role ann keys
  run --user=ann:new get k/0
  root user revoke-role root root
  root user delete root
  root role delete root
  root role delete more
  root role delete more
  root user delete ann
  root user delete ann
  root auth disable
  run get k/0
  run auth disable
  run --user=root:secret get k/0
}

mkdir -p "$folder"
start_cluster "$lockstepd" "$folder/ours" 3 "${timing_flags[@]}"
series >"$folder/ours.out" 2>&1
stop_cluster
start_cluster "$(command -v etcd)" "$folder/etcds" 3 "${timing_flags[@]}"
series >"$folder/etcds.out" 2>&1
stop_cluster
expect_equal_outputs "$folder" '^\[status 0\]' 40 commands

# ---- Tests of lockstepd alone, for behaviour that is specific to it or not visible through Debian's etcdctl.
ctl() { etcdctl --endpoints="${client_url[1]}" "$@"; }
as_root() { ctl --user=root:secret "$@"; }
as_ann() { ctl --user=ann:hers "$@"; }
enable_users() {
  ctl user add root:secret
  ctl user add ann:hers
  ctl user grant-role root root
  ctl role add keys
  ctl role grant-permission keys readwrite k/ --prefix
  ctl user grant-role ann keys
  ctl auth enable
} >/dev/null

start_cluster "$lockstepd" "$folder/one" 1 "${timing_flags[@]}"
url="${client_url[1]}"
enable_users
etcdctl --endpoints="$url" --user=ann:hers watch k/ --prefix >"$folder/watched" 2>&1 &
watcher=$!
await 'a watch of open keys is told' seen bash -c "etcdctl --endpoints=$url --user=ann:hers put k/1 seen; cat '$folder/watched'"
expect 'the keys are closed' revoked as_root role revoke-permission keys k/ k0
await 'and the watch ends' 'canceled by the server' cat "$folder/watched"
expect 'somebody writes on' OK as_root put k/1 hidden
expect 'it is not told' 'not hidden' cat "$folder/watched"
expect 'whose keys are closed asks for no member' 'permission denied' as_ann member add m9 --peer-urls="http://$cluster_host:9"
expect 'whoever says nothing learns of none' 'user name is empty' ctl member list
expect 'nor of the status' 'user name is empty' ctl endpoint status
expect 'nor takes a backup' 'user name is empty' ctl snapshot save "$folder/backup"
expect 'root does' 'Snapshot saved' as_root snapshot save "$folder/backup"
expect 'no password is in it' 'not secret' strings "$folder/backup"

post() { curl -s -m 120 "$url/v3/$1" -d "$2" "${@:3}"; }
token="$(post auth/authenticate '{"name":"root","password":"secret"}' | sed -E 's/.*"token":"([^"]+)".*/\1/')"
expect 'JSON without a token' '"code":3' post kv/range '{"key":"ay8x"}'
expect 'JSON with one' '"value":"aGlkZGVu"' post kv/range '{"key":"ay8x"}' -H "Authorization: $token"
expect 'with one that is called a bearer' '"value":"aGlkZGVu"' post kv/range '{"key":"ay8x"}' -H "Authorization: Bearer $token"
expect 'with one over HTTP/2' '"value":"aGlkZGVu"' post kv/range '{"key":"ay8x"}' -H "Authorization: $token" \
  --http2-prior-knowledge
expect 'with a wrong one' '"code":16' post kv/range '{"key":"ay8x"}' -H 'Authorization: none'

stop_member 1 KILL
start_member 1
await_ready 1
expect 'users outlive a crash' 'user name is empty' ctl get k/1
expect 'and tokens do' '"value":"aGlkZGVu"' post kv/range '{"key":"ay8x"}' -H "Authorization: $token"
stop_cluster

# ---- Signed tokens (JWT): any member that has the key can verify a token that another member issued.
openssl ecparam -name prime256v1 -genkey -noout -out "$folder/token.key"
expect 'a key that does not fit' 'holds no key for RS256' \
  timeout 120 "$lockstepd" --data-dir="$folder/none" --auth-token="jwt,sign-method=RS256,priv-key=$folder/token.key"
start_cluster "$lockstepd" "$folder/signed" 3 "${timing_flags[@]}" \
  --auth-token="jwt,sign-method=ES256,priv-key=$folder/token.key,ttl=1h"
enable_users
url="${client_url[2]}"
token="$(post auth/authenticate '{"name":"ann","password":"hers"}' | sed -E 's/.*"token":"([^"]+)".*/\1/')"
url="${client_url[3]}"
expect 'a signed token' '"revision"' post kv/put '{"key":"ay8x"}' -H "Authorization: $token"
expect 'of somebody who may not' '"code":7' post kv/put '{"key":"eg=="}' -H "Authorization: $token"
expect 'and etcdctl' OK as_ann put k/2 x
stop_cluster

# ---- A client certificate identifies a user.
pki="$folder/pki"
make_authority "$pki"
for name in server root ann eve; do
  make_certificate "$pki" "$name" "DNS:localhost,IP:$cluster_host" serverAuth,clientAuth
done
shown() { # WHO COMMAND...
  etcdctl --endpoints="$url" --cacert="$pki/ca.pem" --cert="$pki/$1.pem" --key="$pki/$1.key" "${@:2}"
}
ctl() { shown root "$@"; }
cluster_flags=("${timing_flags[@]}")
cluster_folder="$folder/certified"
mkdir -p "$cluster_folder"
assign_urls 1
cluster_initial="m1=${peer_url[1]}"
client_url[1]="${client_url[1]/http:/https:}"
url="${client_url[1]}"
start_member 1 --cert-file="$pki/server.pem" --key-file="$pki/server.key" --trusted-ca-file="$pki/ca.pem" \
  --client-cert-auth
await_ready 1
enable_users
expect 'a certificate of a user' OK shown ann put k/1 x
expect 'that may not' 'permission denied' shown ann put z x
expect 'one of nobody that is known' 'permission denied' shown eve get k/1
expect 'a password counts more' OK shown ann --user=root:secret put z x
expect 'through JSON it names nobody' '"code":3' post kv/range '{"key":"ay8x"}' --cacert "$pki/ca.pem" \
  --cert "$pki/ann.pem" --key "$pki/ann.key"
echo PASS
