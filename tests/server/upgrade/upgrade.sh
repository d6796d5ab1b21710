#!/usr/bin/env bash
# ./run upgrade: builds the daemon of each released commit, and runs rolling_upgrade.sh with them.
#
#   upgrade.sh [--last]       --last tests only the rolling upgrade from release 0.4.0, and the rollback to it
#
# LOCKSTEPD names the current daemon. The released daemons are kept in LOCKSTEP_RELEASES, as COMMIT/lockstepd.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
case "$*" in
  '') commits=(004e1987 88e9bd0 3eb15a3 77c0248 ef9bbf2 72a09da2) ;;
  --last) commits=(004e1987) ;;
  *) echo 'usage: ./run upgrade [--last]' >&2 && exit 2 ;;
esac

daemons=()
for commit in "${commits[@]}"; do
  release="$LOCKSTEP_RELEASES/$commit"
  daemons+=("$release/lockstepd")
  [[ -x $release/lockstepd ]] && continue
  echo "Building the daemon of $commit (once; this takes 5 to 15 minutes on two cores)" >&2
  # The sources must be outside this workspace, because Bazel would otherwise treat them as its own packages.
  source="$(mktemp -d)"
  mkdir -p "$release"
  git -C "$here/../../.." archive "$commit" | tar -x -C "$source"
  (
    cd "$source"
    package=runtime/lockstepd
    [[ ! -d server/lockstepd ]] || package=server/lockstepd
    # The commits before 004e1987 were released for g++ 12. GCC 16 does not compile 72a09da2.
    options=(--repo_env=CC=gcc-12)
    [[ $commit != 004e1987 ]] || options=()
    bazel build "${options[@]}" "//$package"
    cp "bazel-bin/$package/lockstepd" "$release/"
    bazel clean --expunge
  )
  rm -rf "$source"
done
exec "$here/rolling_upgrade.sh" "$LOCKSTEPD" "${daemons[@]}"
