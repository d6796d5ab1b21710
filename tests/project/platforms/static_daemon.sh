#!/usr/bin/env bash
# Runs two members of the static daemon in an image's root, as the image's user. They find each other through a DNS
# server, and use TLS for peers and clients. It needs its own mount, network and process namespaces.
#
#   static_daemon.sh ROOT
set -euo pipefail
rootfs="$1"
mkdir -p "$rootfs/proc"
mount -t proc proc "$rootfs/proc"
ip link set lo up
dnsmasq --keep-in-foreground --conf-file=/dev/null --no-resolv --no-hosts --pid-file --user=root \
  --listen-address=127.0.0.53 --bind-interfaces --host-record=m{1,2}.lockstep.test,127.0.0.1 &
echo 'nameserver 127.0.0.53' >"$rootfs/etc/resolv.conf"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 -subj /CN=lockstep \
  -addext 'subjectAltName=DNS:m1.lockstep.test,DNS:m2.lockstep.test,IP:127.0.0.1' \
  -keyout "$rootfs/etc/key.pem" -out "$rootfs/etc/cert.pem"
chmod 644 "$rootfs/etc/key.pem"

engines=(memory disk)
for n in 1 2; do
  chroot --userspec=65532:65532 "$rootfs" /usr/local/bin/lockstepd --name="m$n" --data-dir="/var/lib/lockstep/m$n" \
    --storage-engine="${engines[n - 1]}" \
    --initial-cluster=m1=https://m1.lockstep.test:12380,m2=https://m2.lockstep.test:22380 \
    --listen-peer-urls="https://127.0.0.1:${n}2380" --initial-advertise-peer-urls="https://m$n.lockstep.test:${n}2380" \
    --listen-client-urls="https://127.0.0.1:${n}2379" --advertise-client-urls="https://127.0.0.1:${n}2379" \
    --{,peer-}cert-file=/etc/cert.pem --{,peer-}key-file=/etc/key.pem \
    --peer-trusted-ca-file=/etc/cert.pem --peer-client-cert-auth &
done
export ETCDCTL_API=3 ETCDCTL_CACERT="$rootfs/etc/cert.pem" ETCDCTL_COMMAND_TIMEOUT=30s
etcdctl --endpoints=https://127.0.0.1:12379 put colour red
etcdctl --endpoints=https://127.0.0.1:22379 get colour | grep -x red
