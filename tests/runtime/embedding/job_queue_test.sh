#!/usr/bin/env bash
# Runs the job queue example with one member, takes a backup, and restores it as a new cluster.
set -euo pipefail
program="$(readlink -f "$1")"
cd "$(mktemp -d "${TEST_TMPDIR:-/tmp}/job-queue-XXXXXX")"

expect() {
  [[ $2 == "$1" ]] || { echo "line ${BASH_LINENO[0]}: expected '$1', got '$2'" >&2 && exit 1; }
}
ask() { "$program" ask "$address" "$1"; }
# Starts a member with the data directory $1. The member exits when its standard input is closed.
start() {
  coproc member { exec "$program" serve 1 "$1" 127.0.0.1:0,127.0.0.1:0 2>>log; }
  pid=$!
  read -r -t 120 state _ address <&"${member[0]}"
  expect ready "$state"
}
operate() {
  echo "$1" >&"${member[1]}"
  read -r -t 120 answer <&"${member[0]}"
}
stop() {
  local input="${member[1]}"
  exec {input}>&-
  wait "$pid"
}

start first
job="$(ask 'add wash the car')"
ask $'add a job\nof two lines' >/dev/null
expect "$job wash the car" "$(ask take)"
operate 'backup saved'
expect ok "$answer"
operate 'backup saved'
expect "$(pwd -P)/saved is not an empty directory: choose a new one" "$answer"
operate compare
expect ok "$answer"
expect cleared "$(ask clear)"
expect 0 "$(ask count)"
stop
grep -q 'INFO lockstep: node 1: node 1 is the leader' log

"$program" restore saved second 7
if "$program" restore saved first 8 2>refusal; then exit 1; fi
grep -q "holds a node's data" refusal
CLUSTER=7 start second
expect 2 "$(ask count)"
# A worker claimed the first job before the backup. `take` still skips that job, because the backup preserves the
# log's timestamps, so the claim has not expired.
expect $'a job\nof two lines' "$(ask take | sed '1s/^[0-9]* //')"
expect 'no job' "$(ask take)"
expect 'done' "$(ask "done $job")"
stop
