#!/usr/bin/env bash
# Without --data-dir, the daemon must not start an empty store beside the directory that etcd uses by default.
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
