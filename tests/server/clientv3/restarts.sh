#!/usr/bin/env bash
# Checks that no put of etcd's Go client takes effect twice while the members are restarted with SIGTERM, one by one.
#
#   restarts.sh PROGRAM CHECK FOLDER     PROGRAM: lockstepd or etcd; CHECK: check.go, built
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
folder="$3"
# shellcheck source=/dev/null
source "$here/../../support/cluster.sh"
trap stop_cluster EXIT

start_cluster "$(readlink -f "$1")" "$folder" 3
# The check writes for as long as its command runs, and that command waits for this script.
"$2" -endpoints "$ENDPOINTS" -restart "while [ ! -e '$folder/restarted' ] && kill -0 $$; do sleep 0.1; done" &
check=$!
for number in 1 2 3 1 2 3 1 2 3; do
  stop_member "$number" TERM
  start_member "$number"
  await_ready "$number"
done
touch "$folder/restarted"
wait "$check"
