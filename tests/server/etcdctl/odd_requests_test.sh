#!/usr/bin/env bash
# Checks that a request which the cluster accepts spoils neither a later start nor a backup.
#
#   odd_requests_test.sh LOCKSTEPD
#
# shellcheck disable=SC2154  # cluster.sh assigns these variables.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
# shellcheck source=/dev/null
source "$here/../../support/cluster.sh"
# shellcheck source=/dev/null
source "$here/checks.sh"
trap stop_cluster EXIT
export ETCDCTL_API=3

ctl() { etcdctl --endpoints="${client_url[1]}" "$@"; }
update_and_list() { ctl member update 3 --peer-urls="$1" && ctl member list; }

start_cluster "$(readlink -f "$1")" "${TEST_TMPDIR:-$(mktemp -d)}/odd_requests" 3
expect 'a role that no backup can hold is refused' 'at most 32768 bytes' ctl role add "$(printf '%032769d' 0)"
expect 'a port above 65535 is refused' 'URLs are invalid' update_and_list "http://$cluster_host:99999"
stop_member 3
for url in "http://$cluster_host:0" "unix://$(printf '%0200d' 0):1"; do
  await 'a member gets a URL that nobody can dial' "$url" update_and_list "$url"
  stop_member 1
  start_member 1
  await_ready 1
done
echo PASS
