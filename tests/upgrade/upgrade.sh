#!/usr/bin/env bash
# ./run upgrade: builds the daemon of each released commit, and tests rolling upgrades from it and rollbacks to it.
#
# LOCKSTEPD names the current daemon. The released daemons are kept in LOCKSTEP_RELEASES, as COMMIT/lockstepd.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
[[ $# -eq 0 ]] || { echo 'usage: ./run upgrade' >&2; exit 2; }

for commit in 88e9bd0 3eb15a3 77c0248 ef9bbf2 72a09da2; do
  release="$LOCKSTEP_RELEASES/$commit"
  [[ -x $release/lockstepd ]] && continue
  echo "Building the daemon of $commit (once; this takes 5 to 15 minutes on two cores)" >&2
  # The sources must be outside this workspace, because Bazel would otherwise treat them as its own packages.
  source="$(mktemp -d)"
  mkdir -p "$release"
  git -C "$here/../.." archive "$commit" | tar -x -C "$source"
  (
    cd "$source"
    package=runtime/lockstepd
    [[ ! -d server/lockstepd ]] || package=server/lockstepd
    # These commits were released for g++ 12. GCC 16 does not compile 72a09da2.
    bazel build --repo_env=CC=gcc-12 "//$package"
    cp "bazel-bin/$package/lockstepd" "$release/"
    bazel clean --expunge
  )
  rm -rf "$source"
done
exec "$here/rolling_upgrade.sh" "$LOCKSTEPD" "$LOCKSTEP_RELEASES"/{88e9bd0,3eb15a3,77c0248,ef9bbf2,72a09da2}/lockstepd
