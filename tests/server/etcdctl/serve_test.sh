#!/usr/bin/env bash
# ./run serve: says how to reach what it starts, keeps the data, and stops at Ctrl-C.
#
#   serve_test.sh LOCKSTEPD SERVE [FOLDER]
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
LOCKSTEPD="$(readlink -f "$1")"
folder="${3:-${TEST_TMPDIR:-$(mktemp -d)}}/serve"
source "$here/../../support/cluster.sh"
export LOCKSTEPD ETCDCTL_API=3
mkdir -p "$folder"
# The test runs a copy of the script that listens on the test's own address. Each start may use the same ports.
serve="$folder/serve.sh"
sed "s/127\.0\.0\.1/$cluster_host/g" "$2" >"$serve"
chmod +x "$serve"
take_port
pid=''
finish() { [[ -z $pid ]] || kill -TERM "$pid" 2>/dev/null || true; }
trap finish EXIT

fail() {
  echo "FAIL: $*" >&2
  cat "$folder"/out >&2
  exit 1
}
# WHAT FLAGS...: serves until it has said how to be reached; sets `endpoints` from what it says.
start() {
  local tries
  : >"$folder/out" # What the one before has said must not count.
  "$serve" --data="$folder/data$1" --port="$port" "${@:2}" -- --heartbeat-interval=100 --election-timeout=1000 \
    --zookeeper-client-address="$cluster_host" >"$folder/out" 2>&1 &
  pid=$!
  for ((tries = 0; tries < 1200; tries++)); do
    grep -q 'Ctrl-C stops them' "$folder/out" && break
    kill -0 "$pid" 2>/dev/null || fail 'it ends'
    sleep 0.1
  done
  endpoints="$(sed -n 's/.*ETCDCTL_ENDPOINTS=//p' "$folder/out")"
}
stop() {
  kill -INT "$pid"
  wait "$pid" || fail "it ends with status $?"
  pid=''
  grep -q '^stopped.$' "$folder/out" || fail 'it does not say that it has stopped'
}

# PATTERN FLAGS...: expects that the script refuses to start.
refuses() {
  local status=0 output
  output="$("$serve" "${@:2}" 2>&1)" || status=$?
  [[ $status == 2 && $output == *"$1"* ]] || fail "${*:2} gives $status: $output"
}

refuses 'must be a number from 1 to 65334' --port=65500
for what in --single ''; do
  # A shell starts what it puts in the background with Ctrl-C ignored; with job control it does not.
  set -m
  start "$what" $what
  etcdctl --endpoints="$endpoints" put greeting "hello$what" >/dev/null || fail 'a put'
  [[ $what == --single && $endpoints == *,* ]] && fail 'more than one member'
  refuses 'choose another --port' --data="$folder/second" --port="$port"
  stop
  refuses "was created with --port=$port" --data="$folder/data$what" --port=$((port + 2))
  start "$what" $what
  [[ $(etcdctl --endpoints="$endpoints" get greeting --print-value-only) == "hello$what" ]] || fail 'the data are gone'
  stop
  set +m
done
# The connect string names a port that speaks ZooKeeper's protocol.
set -m
start zookeeper --single --zookeeper=$((port + 2))
grep -q "connect string is $cluster_host:$((port + 2))$" "$folder/out" || fail 'no connect string'
exec 3<>"/dev/tcp/$cluster_host/$((port + 2))"
printf ruok >&3
[[ $(cat <&3) == imok ]] || fail 'no response to ruok'
stop
echo PASS
