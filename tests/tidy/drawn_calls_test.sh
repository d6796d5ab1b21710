#!/usr/bin/env bash
# Checks that the simulator's clients make every call that the typed API and the objects' API declare.
set -euo pipefail
cd "$(dirname "$(readlink -f README.md)")"
status=0

# Requires a use of each function of the header $1, after the prefix $2, in the other files.
require_calls() {
  local calls call
  calls="$(grep -oP '^ *void \K\w+(?=\()' "$1")"
  for call in $calls; do
    grep -qE "$2$call\(" "${@:3}" || { echo "$1: no simulated client calls $call" && status=1; }
  done
}

require_calls client/objects/object_caller.h 'objects\(\)\.' sim/multi/object_requests.cc
# The simulated clients' locks and leases make some calls for them.
require_calls server/kv/operations.h '\b' sim/member/clients/typed_*.cc server/kv/{contender,lease_keeper}.cc
require_calls server/kv/administration.h '\b' sim/member/clients/typed_*.cc
exit $status
