#!/usr/bin/env bash
# Checks that members with different storage engines agree, and that a member can switch engines at any start, even
# after it was killed.
#
#   storage_test.sh LOCKSTEPD [DIR]
# shellcheck disable=SC1091,SC2034,SC2154  # cluster.sh defines the functions and the arrays used here.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
lockstepd="$(readlink -f "$1")"
folder="${2:-${TEST_TMPDIR:-$(mktemp -d)}}/storage"
source "$here/../../support/cluster.sh"
source "$here/checks.sh"
trap stop_cluster EXIT
export ETCDCTL_API=3

ctl() { etcdctl --endpoints="$ENDPOINTS" "$@"; }
at() { etcdctl --endpoints="${client_url[$1]}" "${@:2}"; }
restart() { # NUMBER SIGNAL ENGINE
  stop_member "$1" "$2"
  start_member "$1" --storage-engine="$3"
  await_ready "$1"
}
hashes() { ctl endpoint hashkv | awk '{ print $NF }' | sort -u | wc -l; }
write() { # NAME COUNT: puts keys, 40 per transaction, and deletes those that start with 1.
  local from i
  for ((from = 0; from < $2; from += 40)); do
    {
      echo
      for ((i = from; i < from + 40; i++)); do echo "put $1/$i value-$i"; done
      echo
      echo
    } | ctl txn >/dev/null
  done
  ctl del "$1/1" --prefix >/dev/null
}

# Snapshots are taken often, so that restarted members recover from a snapshot.
start_cluster "$lockstepd" "$folder" 3 --heartbeat-interval=100 --election-timeout=1000 --snapshot-count=5
restart 1 TERM disk
restart 2 TERM disk
write a 400
expect 'keys are counted' 'value-399' ctl get a/399
await 'members with either engine agree' 1 hashes

lease="$(ctl lease grant 600 | sed -E 's/.*lease ([0-9a-f]+) granted.*/\1/')"
ctl put leased 1 --lease="$lease" >/dev/null
revision="$(at 1 get leased -w json | sed -E 's/.*"revision":([0-9]+).*/\1/')"
ctl put leased 2 --lease="$lease" >/dev/null
expect 'the past is there' 1 at 1 get leased --rev="$revision" --print-value-only
ctl compact "$revision" >/dev/null
expect 'a member on disk defragments' 'Finished' at 1 defrag
await 'members agree after a compaction' 1 hashes

# Switch engines in both directions, also after SIGKILL.
restart 1 KILL memory
write b 200
restart 2 KILL disk
restart 3 TERM disk
write c 200
await 'members agree after changes of engine' 1 hashes
restart 1 TERM disk
restart 3 KILL memory
await 'members agree after more of them' 1 hashes
for number in 1 2 3; do
  expect "m$number has the lease and its key" leased at "$number" lease timetolive "$lease" --keys
  expect "m$number has a page, and counts the rest" '"count":' at "$number" get c/ --prefix --limit=3 -w json
done

expect 'the metrics tell what the files take' 'lockstep_storage_memory_bytes' curl -s "${client_url[1]}/metrics"
expect 'and those of a member in memory do not' 'not lockstep_storage_memory_bytes' curl -s "${client_url[3]}/metrics"
expect 'files of an engine that is not used are gone' 'not keys' ls "$folder/m3"

# Both engines produce the same backup. A backup has the seconds that the lease has left, so both must be taken within
# the same second of the lease.
compare_backups() {
  at 1 snapshot save "$folder/from-disk" && at 3 snapshot save "$folder/from-memory" &&
    cmp "$folder/from-disk" "$folder/from-memory" && echo 'byte for byte'
}
await 'backups are equal' 'byte for byte' compare_backups

# A member that starts alone recovers from its disk, and then switches back to memory.
for number in 1 2 3; do stop_member "$number" KILL; done
start_member 1 --storage-engine=disk --force-new-cluster
await_ready 1
expect 'a survivor has what was on its disk' 'value-99' at 1 get c/99
at 1 put alone 1 >/dev/null
restart 1 KILL memory
expect 'and has it in memory' 'value-99' at 1 get c/99
expect 'with what was written since' 'alone' at 1 get alone

expect 'an unknown engine is refused' "must be 'memory' or 'disk'" "$lockstepd" --storage-engine=paper
expect 'too small a cache is refused' 'must be at least 16777216 bytes' "$lockstepd" --storage-engine=disk --cache-bytes=1000
