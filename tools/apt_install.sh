#!/usr/bin/env bash
# Installs Debian packages without enabling or starting a service. Run it as root.
#
#   tools/apt_install.sh PACKAGE...
#
# Even a build tool may depend on a package that has a service or a timer. The packages' scripts therefore run with
# stand-ins for the programs that manage services.
set -euo pipefail

stand_ins="$(mktemp -d)"
trap 'rm -r "$stand_ins"' EXIT
for program in deb-systemd-helper deb-systemd-invoke invoke-rc.d systemctl update-rc.d; do
  ln -s /bin/true "$stand_ins/$program"
done
DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends -o DPkg::Lock::Timeout=120 \
  -o "DPkg::Path=$stand_ins:/usr/sbin:/usr/bin:/sbin:/bin" "$@"
