#!/usr/bin/env bash
# Checks that the static daemon looks for no NSS module, although nsswitch.conf lists one. It needs mount and network
# namespaces of its own, and changes the image's root.
#
#   static_names.sh ROOT
set -euo pipefail
rootfs="$1"
mkdir -p "$rootfs/proc"
mount -t proc proc "$rootfs/proc"
ip link set lo up
echo 'hosts: files myhostname dns' >"$rootfs/etc/nsswitch.conf"
# The daemon exits when it cannot resolve the name on which it is to listen.
strace -f -o "$rootfs/calls" -e trace=openat chroot "$rootfs" /usr/local/bin/lockstepd --data-dir=/var/lib/lockstep/names \
  --listen-peer-urls=http://unknown.invalid:2380 || true
grep -q /etc/hosts "$rootfs/calls"
if grep libnss_ "$rootfs/calls"; then exit 1; fi
