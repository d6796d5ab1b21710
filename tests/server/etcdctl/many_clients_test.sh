#!/usr/bin/env bash
# Opens more idle connections than there are file descriptors. Writes must continue, and new clients must soon be
# served.
#
#   many_clients_test.sh LOCKSTEPD [DIR]
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
lockstepd="$(readlink -f "$1")"
folder="${2:-${TEST_TMPDIR:-$(mktemp -d)}}/many_clients"
# shellcheck source=/dev/null
source "$here/../../support/cluster.sh"
trap stop_cluster EXIT
export ETCDCTL_API=3

fail() {
  echo "FAIL: $*" >&2
  tail -n 5 "$folder"/m*.log >&2
  exit 1
}

# Set both the soft and the hard limit on open files, so that the member cannot raise the limit.
files=200
clients=250
mkdir -p "$folder"
printf '#!/bin/sh\nulimit -n %s\nexec "%s" "$@"\n' "$files" "$lockstepd" >"$folder/limited"
chmod +x "$folder/limited"
# Frequent snapshots force the members to open new files.
start_cluster "$folder/limited" "$folder" 3 --snapshot-count=50 --heartbeat-interval=100 --election-timeout=1000

# An existing client keeps writing on one connection. Its key and value are "a" and "b" in base64.
# shellcheck disable=SC2154  # cluster.sh assigns client_url.
exec {writer}<>"/dev/tcp/$cluster_host/${client_url[1]##*:}"
put() {
  local line answer='' length=0 body='{"key":"YQ==","value":"Yg=="}'
  printf 'POST /v3/kv/put HTTP/1.1\r\nHost: localhost\r\nContent-Length: %s\r\n\r\n%s' "${#body}" "$body" >&"$writer"
  while IFS= read -r -t 120 -u "$writer" line && [[ $line != $'\r' ]]; do
    if [[ $line == Content-Length:* ]]; then length="${line//[^0-9]/}"; fi
  done
  IFS= read -r -t 120 -N "$length" -u "$writer" answer && [[ $answer == *revision* ]]
}
put || fail 'a put before the others come'

idle=()
for number in 1 2 3; do
  for ((i = 0; i < clients; i++)); do
    exec {connection}<>"/dev/tcp/$cluster_host/${client_url[$number]##*:}"
    idle+=("$connection")
  done
done
echo "${#idle[@]} idle clients at three members of $files files each"
for ((i = 0; i < 300; i++)); do put || fail "put $i beside idle clients"; done
echo 'ok puts beside them'
# The members close the idle connections after ten seconds, and can then accept this new client.
etcdctl --endpoints="$ENDPOINTS" put c d || fail 'a new client is not served'
grep -q 'not accepting new clients' "$folder/m1.log" || fail 'the log does not say that clients wait'
if grep -h 'disk error' "$folder"/m*.log; then fail 'idle clients have taken the files of the log'; fi
echo 'ok a new client'
