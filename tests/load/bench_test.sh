#!/usr/bin/env bash
# Runs small versions of the benchmark's workloads with TLS, on both engines. The generators verify the responses.
#
#   bench_test.sh LEAN LOCKSTEPD
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
LEAN="$(readlink -f "$1")" LOCKSTEPD="$(readlink -f "$2")"
# An election would fail requests, so the timeout leaves room for a busy machine.
export LEAN LOCKSTEPD CLIENTS=8 ETCD_ELECTION_TIMEOUT=5000 TMPDIR="${TEST_TMPDIR:-/tmp}"

expect() { # TEXT PATTERN
  grep -qE "$2" <<<"$1" || { printf 'no line matches %s in:\n%s\n' "$2" "$1" && exit 1; }
}

# Between these samples, a process uses three seconds. One thread ends, one begins, and one uses two seconds.
second="$(getconf CLK_TCK)"
expect "$("$here/cpu.sh" divide 1000 <<END
sample
process S 0 0 0 0 0 0 0 0 0 0 $((9 * second)) 0
ended 8000000000
busy 1000000000
sample
process S 0 0 0 0 0 0 0 0 0 0 $((11 * second)) $second
busy 3000000000
begun 1000000000
END
)" '^cpu_us=3000.000 thread_us=2000.000$'

if [[ ! -d /usr/share/gocode/src/go.etcd.io/etcd/clientv3 ]]; then
  echo "SKIPPED: the workloads need Debian 12's golang-etcd-server-dev"
  exit
fi
# The other system is lockstepd with its default engine, which is memory.
rows="$("$here/bench.sh" --beside="$LOCKSTEPD" --engines=disk --tls --only=range,fanout,kubernetes --rounds=1 \
  --seconds=0.2 --objects=1000 --watchers=300)"
echo "$rows"
positive='[0-9.]*[1-9][0-9.]*'
both=": +$positive +$positive "
for row in 'range +8 clients lean' 'fanout +300 clients go' 'kubernetes +64 clients go'; do
  expect "$rows" "^$row .* busiest thread, us$both.* p99 ms$both"
done
expect "$rows" '^range +8 clients go .* per second'
expect "$rows" "^kubernetes .* event delay, p99 ms$both.* peak MiB of a member$both"
