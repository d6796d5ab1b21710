# shellcheck shell=bash
# These functions run a test in its own network namespace. Source this file.
#
#   enter_namespaces "$@"    restarts the script as root in new namespaces, with an empty /run and only a loopback
#                            interface. They are destroyed however the script ends. If namespaces are unavailable,
#                            it reports the whole test as skipped, and exits.
#   end_and_remove DIR       for the EXIT trap: stops the script's background jobs, then removes DIR
enter_namespaces() {
  local why
  if [[ -n ${IN_NAMESPACES:-} ]]; then
    mount -t tmpfs none /run
    ip link set lo up
    return
  fi
  if ! why="$(unshare --map-root-user --net --mount -- sh -c 'mount -t tmpfs none /run && ip link add s type bridge' 2>&1)"; then
    echo "SKIPPED: this machine gives no network namespaces with a bridge: ${why//$'\n'/ }"
    echo 'SKIPPED ALL'
    exit 0
  fi
  IN_NAMESPACES=1 exec unshare --map-root-user --net --mount --pid --fork --mount-proc --kill-child -- bash "$0" "$@"
}

end_and_remove() {
  local pid
  while read -r pid; do
    if [[ -n $pid ]]; then kill -KILL "$pid" 2>/dev/null || true; fi
  done <<<"$(jobs -p)"
  wait
  rm -rf "$1"
}
