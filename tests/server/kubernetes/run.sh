#!/usr/bin/env bash
# ./run kubernetes [memory|disk]...: tests kubeadm's preflight and a real API server on three members of lockstepd.
#
# kube-apiserver, kubectl and kubeadm must be on the path. The check has a network with only the loopback interface,
# and its own process namespace, so all daemons end with it. LOCKSTEPD names the daemon.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"

for engine in "$@"; do
  [[ $engine != memory && $engine != disk ]] || continue
  sed -n '2,5s/^# \?//p' "${BASH_SOURCE[0]}"
  [[ $engine == --help || $engine == -h ]] && exit 0
  exit 2
done
for program in kube-apiserver kubectl kubeadm; do
  command -v "$program" >/dev/null && continue
  cat >&2 <<END
kubernetes: $program is not on the path. conda-forge has all three programs:
    micromamba create -y -p ~/kubernetes -c conda-forge kubernetes-server kubernetes-client
    export PATH=~/kubernetes/bin:\$PATH
END
  exit 2
done
[[ -n ${LOCKSTEPD:-} ]] || exit 0 # ./run looks for the programs before it builds the daemon.
(($# > 0)) || set -- memory disk
# kubeadm refuses to advertise a loopback address, so the interface gets one that is reserved for documentation.
PATH="$PATH:/usr/sbin" exec unshare --map-root-user --net --uts --pid --fork --kill-child --mount-proc \
  sh -c 'ip link set lo up && ip address add 192.0.2.1/32 dev lo && hostname localhost && exec "$@"' \
  sh python3 -B "$here/check.py" "$@"
