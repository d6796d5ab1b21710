#!/usr/bin/env bash
# ./run bench long: measures how much one client's large requests raise another client's p99 latency.
#
#   long.sh [--keys=N] [--watches=N] [--leases=N] [--seconds=N] [--rate=PUTS_PER_SECOND] [--in-flight=N] [--storage-engine=disk]
#           [--only=range,count,sorted,txn,json,hash,snapshot,history,ttl,list,watches,lease,delete,compact,emptied]
#
# LOCKSTEPD names the program. It runs three members on loopback, by default with a million keys and 100,000 watches.
# It needs Go and Debian's golang-etcd-server-dev.
#
# shellcheck disable=SC1091,SC2034,SC2154  # cluster.sh defines and reads these variables.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
source "$here/../support/cluster.sh"

arguments=() flags=()
for argument in "$@"; do
  case "$argument" in
    --keys=* | --watches=* | --leases=* | --seconds=* | --rate=* | --in-flight=* | --only=*) arguments+=("$argument") ;;
    --storage-engine=*) flags+=("$argument") ;;
    -h | --help) sed -n '2,8s/^# \?//p' "${BASH_SOURCE[0]}" && exit 0 ;;
    *) sed -n '2,8s/^# \?//p' "${BASH_SOURCE[0]}" >&2 && exit 2 ;;
  esac
done

work="$(mktemp -d)"
finish() {
  stop_cluster
  rm -rf "$work"
}
trap finish EXIT
long="${LONG:-$work/long}"
[[ -x $long ]] || (cd "$here/long" && GO111MODULE=off GOPATH=/usr/share/gocode GOCACHE="${GOCACHE:-$work/go}" go build -o "$long" long.go)

start_cluster "$LOCKSTEPD" "$work/cluster" 3 --log-level=info --quota-backend-bytes=8000000000 "${flags[@]}"
"$long" -endpoints "$ENDPOINTS" "${arguments[@]}"
for number in "${!client_url[@]}"; do
  curl -s "${client_url[$number]}/metrics" | awk -v member="m$number" '/^lockstep_turn/ { line = line " " $1 "=" $2 } END { print member ":" line }'
done
