#!/usr/bin/env bash
# This second half of ./run package writes a tarball of the static programs and an OCI image to $LOCKSTEP_PACKAGES.
#
#   static.sh VERSION
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
version="$1"
name="lockstep-$version-linux-$(dpkg --print-architecture)"
work="$LOCKSTEP_PACKAGES/work"
umask 022

install -D -m 755 -t "$work/$name/bin" "$LOCKSTEP_BUILT"/tools/package/static/{lockstep,lockstepd}
"$here/manual.py" "$here/../.." "$work/$name/manual"
# The programs link these libraries statically, so the libraries' licenses must be distributed with them.
for package in libabsl-dev libboost-dev libbz2-dev libc6-dev libcli11-dev libcrypt-dev libgoogle-perftools-dev liblz4-dev \
  libnghttp2-dev libprotobuf-dev librocksdb-dev libsnappy-dev libssl-dev liburing-dev libyaml-cpp-dev libzstd-dev \
  libutfcpp-dev nlohmann-json3-dev zlib1g-dev; do
  license="/usr/share/doc/$package/copyright"
  if [[ -f $license ]]; then
    install -D -m 644 "$license" "$work/$name/licenses/$package"
  else
    echo "package: $license is missing, so add that license before you distribute the static programs" >&2
  fi
done
tar -C "$work" --sort=name --owner=0 --group=0 --numeric-owner -czf "$LOCKSTEP_PACKAGES/$name.tar.gz" "$name"

# The image runs lockstepd as an unprivileged user. It has no shell.
user=65532
image="$work/oci:$version"
umoci init --layout "$work/oci"
umoci new --image "$image"
mkdir -p "$work/layer/usr/local" "$work/layer/usr/share/doc/lockstep" "$work/layer/etc" "$work/layer/var/lib" "$work/data"
cp -r "$work/$name/bin" "$work/layer/usr/local"
if [[ -d $work/$name/licenses ]]; then cp -r "$work/$name/licenses" "$work/layer/usr/share/doc/lockstep"; fi
echo 'hosts: files dns' >"$work/layer/etc/nsswitch.conf"
mkdir -m 1777 "$work/layer/tmp"
tar -C "$work/layer" --sort=name --owner=0 --group=0 --numeric-owner -cf "$work/layer.tar" .
tar -C "$work" --owner=$user --group=$user --numeric-owner --mode=700 --transform='s|data|./var/lib/lockstep|' \
  -rf "$work/layer.tar" data
umoci raw add-layer --image "$image" "$work/layer.tar"
umoci config --image "$image" --config.entrypoint /usr/local/bin/lockstepd --config.user "$user:$user" \
  --config.env PATH=/usr/local/bin --config.workingdir /var/lib/lockstep --config.volume /var/lib/lockstep \
  --config.exposedports 2379/tcp --config.exposedports 2380/tcp
umoci gc --layout "$work/oci"
tar -C "$work/oci" --sort=name --owner=0 --group=0 --numeric-owner -cf "$LOCKSTEP_PACKAGES/$name.oci.tar" .
rm -rf "$work"
printf '%s\n' "$LOCKSTEP_PACKAGES/$name".{tar.gz,oci.tar}
