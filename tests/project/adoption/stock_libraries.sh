#!/usr/bin/env bash
# Runs a command as on a server that has only Debian's shared libraries: every other one that the loader knows is
# deleted first. Run this script through throwaway.sh, which discards its changes to the system.
#
#   stock_libraries.sh COMMAND...
set -euo pipefail
[[ ${LOCKSTEP_THROWAWAY:-} == yes ]] || { echo "${0##*/} deletes libraries: run it through throwaway.sh" >&2; exit 2; }

# A link of Debian's can lead to a newer compiler's library, so only regular files count as Debian's.
debians() {
  local file
  grep -h '\.so' /var/lib/dpkg/info/*.list | while read -r file; do
    if [[ -f $file && ! -L $file ]]; then echo "$file"; fi
  done
}
resolved() { xargs -d '\n' realpath -m | sort -u; }

comm -23 <(ldconfig -p | sed -n 's/.* => //p' | resolved) <(debians | resolved) | xargs -r -d '\n' rm -f
ldconfig
unset LD_LIBRARY_PATH
exec "$@"
