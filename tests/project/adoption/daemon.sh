#!/usr/bin/env bash
# Tests the installed daemon: its user, data directory, unit file and systemd notifications. Run this script through
# throwaway.sh, which discards its changes to the system.
#
#   daemon.sh PACKAGE
set -euo pipefail
ip link set lo up
apt-get install -y -q "$1"

[[ $(stat -c '%U:%G %a' /var/lib/lockstep) == 'lockstep:lockstep 700' ]]
systemd-analyze verify /lib/systemd/system/lockstepd.service
grep -qx 'Type=notify' /lib/systemd/system/lockstepd.service
read -ra command < <(sed -n 's/^ExecStart=//p' /lib/systemd/system/lockstepd.service)

mkdir -m 777 /tmp/notices
python3 - /tmp/notices/socket >/tmp/notices/first <<'END' &
import socket
import sys

notices = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
notices.bind(sys.argv[1])
print(notices.recv(100).decode())
END
listener=$!
until [[ -S /tmp/notices/socket ]]; do sleep 0.1; done
chmod 777 /tmp/notices/socket
NOTIFY_SOCKET=/tmp/notices/socket setpriv --reuid=lockstep --regid=lockstep --clear-groups "${command[@]}" &
wait "$listener"
grep -qx 'READY=1' /tmp/notices/first
ETCDCTL_API=3 etcdctl put colour red
ETCDCTL_API=3 etcdctl get colour | grep -x red
if setpriv --reuid=nobody --regid=nogroup --clear-groups ls /var/lib/lockstep; then exit 1; fi

# A stand-in for systemctl records what an upgrade and a removal ask of systemd.
mkdir -p /run/systemd/system
rm -f /usr/sbin/policy-rc.d
printf '#!/bin/sh\necho "$*" >>/tmp/notices/systemctl\n' >"$(command -v systemctl)"
dpkg --install "$1"
if grep -E '(stop|restart).* lockstepd.service' /tmp/notices/systemctl; then exit 1; fi
dpkg --purge lockstepd
grep 'stop.* lockstepd.service' /tmp/notices/systemctl
[[ -n $(ls -A /var/lib/lockstep) ]]
