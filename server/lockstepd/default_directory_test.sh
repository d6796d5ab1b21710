#!/usr/bin/env bash
# The daemon must not start an empty store if its operator may have meant an existing one.
#
#   default_directory_test.sh LOCKSTEPD
set -euo pipefail
lockstepd="$(readlink -f "$1")"
cd "$(mktemp -d -p "${TEST_TMPDIR:-/tmp}")"
mkdir -p m1.etcd/member/{snap,wal}
status=0
timeout 40 "$lockstepd" --name=m1 --listen-{client,peer}-urls=http://127.0.0.1:0 2>log || status=$?
cat log
[[ $status -eq 1 && ! -e m1.lockstep ]]
grep -q 'lockstepd restore [^ ]*/m1.etcd ' log

mkdir -p var/m2/member/log
touch var/m2/member.json config
before="$(find . | sort)"
# Expects a refusal for the lines $1 in a configuration file. Further arguments are flags.
expect_refusal() {
  printf '%b\n' listen-{client,peer}-urls:' http://127.0.0.1:0' "$1" >config
  status=0
  timeout 40 "$lockstepd" --config-file=config "${@:2}" 2>log || status=$?
  cat log
  [[ $status -eq 2 && $(find . | sort) == "$before" ]]
  grep -q 'no new store is created' log
}
# shellcheck disable=SC2016  # The daemon must see the unexpanded variable.
for lines in 'datadir: var/m2' 'dataDir: var/m2' 'etcd:\n  data-dir: var/m2' 'data-dir=var/m2' \
  'data-dir: var/m2\ndata-dir: new' 'data-dir: >\n  var/m2\nname: m2' 'data-dir: ${D}' 'data-dir: ~/m2' \
  'data-dir: var/m2/member' 'data-dir: var/m2/member/log/' 'data-dir: var' 'wal-dir: var/m2' 'data-dir: --debug'; do
  expect_refusal "$lines"
done
expect_refusal 'name: m2' --data-dir=var/m2
ETCD_DATADIR=var/m2 expect_refusal 'name: m2'
