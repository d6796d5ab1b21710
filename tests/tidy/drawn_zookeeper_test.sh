#!/usr/bin/env bash
# Checks that the simulator's ZooKeeper clients draw every opcode, mode, field, scheme and word that the server defines.
set -euo pipefail
cd "$(dirname "$(readlink -f README.md)")"
status=0

# Only the code that builds requests counts. Comments and comparisons do not.
senders="$({
  cat sim/zookeeper/{request_generator,session,connection,visitors}.cc
  sed -n '/::ToRequest/,/^}/p' sim/zookeeper/watch_table.cc
} | sed -E 's,(^| )// .*,,; s/[=!]= [A-Za-z0-9:"]+//g')"

# Requires a match of the pattern $1, in which % stands for a name, for each name on the standard input.
require() {
  local name count=0
  while read -r name; do
    count=$((count + 1))
    grep -qE "${1//%/$name}" <<<"$senders" || { echo "no simulated ZooKeeper client draws ${1//%/$name}" && status=1; }
  done
  [[ $count -gt 0 ]] || { echo "found no definitions for $1" && status=1; }
}

# Prints the body of the type $1 in the header $2.
body_of() { sed 's,//.*,,' "$2" | tr -d '\n' | grep -oP "(class|struct) $1 [^{]*\{\K[^}]*"; }
fields_of() { body_of "$@" | sed -E 's/friend.*//; s/ = [^;]*//g' | grep -oP '\w+(?=;)'; }

for type in OpCode CreateMode WatcherType AddWatchMode; do
  # OpCode::kError occurs only in responses.
  require "$type::%\b" < <(body_of "$type" kvsm/znodes/protocol.h | grep -oP '\bk\w+(?= =)' | grep -vx kError)
done
for type in Operation WatchSet Request; do require '\.%\b' < <(fields_of "$type" kvsm/znodes/request.h); done
require '\.% = ' < <(fields_of Handshake sim/zookeeper/wire.h)
require '\{"%", ' < <(grep -ohP 'id\.scheme == "\K\w+' kvsm/znodes/{schemes,acl}.cc)
require '"%"' < <(grep -oP '\{"\K\w{4}(?=", &Report)' server/zookeeper/four_letter_words.cc)
exit $status
