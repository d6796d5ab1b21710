#!/usr/bin/env bash
# ./run schedulers: runs each of the named checks (slurm, kubernetes) in its own namespaces.
#
# A check has a network with only the loopback interface, so its daemons can neither reach nor be reached by anything
# else. It also has its own process namespace, so all of them end with the check.
# LOCKSTEP and LOCKSTEPD are the programs. KUBERNETES_DIR/bin holds Kubernetes, and is installed if it is missing.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"

for check in "$@"; do
  if [[ $check == slurm ]] && ! command -v slurmctld >/dev/null; then
    # The packages add users and a key, so they go into an overlay of the root file system that is thrown away.
    echo 'Installing from Debian, for this check only: slurm-wlm munge' >&2
    logs="$(mktemp -d)"
    chmod 755 "$logs"
    # shellcheck disable=SC2016  # The inner shell expands $0 and $1.
    TMPDIR="$logs" unshare --mount --pid --fork --kill-child "$here/../../project/adoption/throwaway.sh" "$logs" sh -ec '
      "$1" slurm-wlm munge >/dev/null
      command -v slurmctld >/dev/null && exec "$0" slurm' "$here/run.sh" "$here/../../../tools/apt_install.sh"
    rm -r "$logs"
    continue
  fi
  if [[ $check == kubernetes && ! -x $KUBERNETES_DIR/bin/kube-apiserver ]]; then
    if ! command -v micromamba >/dev/null; then
      echo 'schedulers: install micromamba, or set KUBERNETES_DIR to a directory whose bin/ has' \
        'kube-apiserver, kube-controller-manager and kubectl' >&2
      exit 2
    fi
    micromamba create -y -q -p "$KUBERNETES_DIR" -c conda-forge kubernetes-server kubernetes-client
  fi
  # Slurm resolves names with AI_ADDRCONFIG, which finds no IPv4 address if 127.0.0.1 is the only one configured.
  unshare --net --uts --pid --fork --kill-child --mount-proc \
    sh -c 'ip link set lo up && ip address add 127.0.0.2/8 dev lo && hostname localhost && exec "$@"' \
    sh /usr/bin/python3 -B "$here/${check}_check.py"
done
