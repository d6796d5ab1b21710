#!/usr/bin/env bash
# Runs the test suites of Debian's Python clients for etcd against the program that LOCKSTEPD names.
# See tests/README.md.
# shellcheck disable=SC1091,SC2034,SC2154  # cluster.sh is sourced.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
source "$here/../../support/cluster.sh"
: "${LOCKSTEPD:?names the program}"
work="$(mktemp -d)"
trap 'stop_cluster; rm -rf "$work"' EXIT
# Use Debian's interpreter, which has the packages, even if another one is on the PATH.
python=/usr/bin/python3

if (exec 3<>/dev/tcp/127.0.0.1/2379) 2>/dev/null; then
  echo 'port 2379 is taken, and the tests know no other' >&2
  exit 1
fi
cluster_program="$LOCKSTEPD"
cluster_folder="$work"
assign_urls 1
client_url[1]=http://127.0.0.1:2379
cluster_initial="m1=${peer_url[1]}"
start_member 1
await_ready 1

export TOOZ_TEST_URL=etcd3://127.0.0.1:2379
"$python" -m testtools.run --list tooz.tests.test_coordination.TestAPI tooz.tests.test_partitioner.TestPartitioner 2>/dev/null |
  grep -v test_get_lock_concurrency_locking_same_lock >"$work/tooz"
status=0
for tests in 'etcd3gw.tests.test_etcd3gw etcd3gw.tests.test_client' "--load-list=$work/tooz tooz.tests.test_coordination tooz.tests.test_partitioner"; do
  echo "--- $tests"
  # shellcheck disable=SC2086  # $tests must be split into separate arguments.
  timeout 120 "$python" -W ignore -m testtools.run $tests >"$work/log" 2>&1 || status=1
  grep -E '^(ERROR|FAIL|Ran|OK)' "$work/log" || cat "$work/log"
done
exit "$status"
