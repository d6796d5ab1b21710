#!/usr/bin/env bash
# ./run install: installs the program, the daemon, the headers, the libraries and the manual.
#
#   ./run install [--prefix=DIR]       DIR defaults to /usr/local, with the configuration in /etc and the data in /var
#   ./run install --checker [...]      installs only the history checker, as DIR/bin/lockstep-check
#   ./run install --harness [...]      installs only the harness for adapters, as DIR/bin/lockstep-harness
#
# LOCKSTEP_BUILT names the build's output directory. package.sh sets LOCKSTEP_STAGE, which is prepended to all target paths.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"

prefix=/usr/local
declare -A small_programs=() # This maps the name of each program that is installed alone to its description.
for argument in "$@"; do
  case "$argument" in
    --prefix=?*) prefix="$(realpath -ms "${argument#*=}")" ;;
    --checker) small_programs["lockstep-check"]='The history checker' ;;
    --harness) small_programs["lockstep-harness"]='The harness for adapters' ;;
    *)
      echo 'usage: ./run install [--prefix=DIR] [--checker] [--harness]' >&2
      [[ $argument == --help ]] && exit 0 || exit 2
      ;;
  esac
done

built="$LOCKSTEP_BUILT"
stage="${LOCKSTEP_STAGE:-}"

# Installs the program $1, and its compiler's runtime libraries in lib/$2, where the program looks first (defs.bzl in
# tools/cc). A distribution's own are older than GCC 16's, so the program would not start with those.
put_program() {
  local library path
  install -D -m 755 "$1" "$stage$prefix/bin/${1##*/}"
  for library in libstdc++.so.6 libgcc_s.so.1; do
    path="$(ldd "$1" | sed -n "s/^\t$library => \(\/.*\) (0x.*/\1/p")"
    [[ -n $path ]] || { echo "install: $1 does not find GCC's $library; add its directory to LD_LIBRARY_PATH" >&2; exit 1; }
    install -D -m 644 --strip "$path" "$stage$prefix/lib/$2/$library"
  done
}

for name in "${!small_programs[@]}"; do
  put_program "$built/$name" lockstep
  echo "${small_programs[$name]} is $prefix/bin/$name"
done
[[ ${#small_programs[@]} -eq 0 ]] || exit 0
version="$(sed -n 's/.*kVersion\[\] = "\(.*\)".*/\1/p' "$here/../../runtime/version.h")"
above="$prefix" # This directory contains etc/ and var/.
case "$prefix" in /usr | /usr/local) above='' ;; esac

# `put MODE FILE TO` installs FILE at the path TO, and expands the @NAME@ placeholders in it.
put() {
  mkdir -p "$(dirname "$stage$3")"
  sed -e "s|@PREFIX@|$prefix|g; s|@CONFIGURATION@|$above/etc|g; s|@STATE@|$above/var/lib|g; s|@VERSION@|$version|g" \
    "$2" >"$stage$3"
  chmod "$1" "$stage$3"
}

put_program "$built/cli/lockstep" lockstep
put_program "$built/server/lockstepd/lockstepd" lockstepd
for component in "$built"/packaged/*; do
  name="${component##*/}"
  (cd -P "$component/include" && find . -name '*.h' -exec install -D -m 644 {} "$stage$prefix/include/{}" \;)
  install -D -m 644 "$component/liblockstep_$name.a" "$stage$prefix/lib/liblockstep_$name.a"
  put 644 "$component/lockstep-$name.pc" "$prefix/lib/pkgconfig/lockstep-$name.pc"
  put 644 "$component/Lockstep-$name.cmake" "$prefix/lib/cmake/Lockstep/Lockstep-$name.cmake"
done
for file in "$here"/files/*.cmake; do put 644 "$file" "$prefix/lib/cmake/Lockstep/${file##*/}"; done
for file in "$here"/../../examples/*.cc; do
  install -D -m 644 "$file" "$stage$prefix/share/doc/liblockstep-dev/examples/${file##*/}"
done
(umask 022 && "$here/manual.py" "$here/../.." "$stage$prefix/share/doc/lockstep/manual")
put 644 "$here/files/lockstepd.service" "$prefix/lib/systemd/system/lockstepd.service"
put 644 "$here/files/sysusers.conf" "$prefix/lib/sysusers.d/lockstepd.conf"
put 644 "$here/files/tmpfiles.conf" "$prefix/lib/tmpfiles.d/lockstepd.conf"
settings="$above/etc/lockstep/lockstepd.yaml"
if [[ -e $stage$settings ]]; then
  echo "$settings stays as it is"
else
  put 644 "$here/files/lockstepd.yaml" "$settings"
fi
[[ -z $stage ]] || exit 0

echo "Lockstep $version is in $prefix; the daemon's settings are in $settings"
echo "The manual starts at $prefix/share/doc/lockstep/manual/README.md"
# This creates the daemon's user and data directory, as the package does.
if [[ $above == '' && $EUID -eq 0 ]] && command -v systemd-sysusers >/dev/null; then
  systemd-sysusers "$prefix/lib/sysusers.d/lockstepd.conf"
  systemd-tmpfiles --create "$prefix/lib/tmpfiles.d/lockstepd.conf"
fi
