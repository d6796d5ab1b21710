#!/usr/bin/env bash
# Checks that each planted bug's patch applies to the current sources and is listed in BUILD.bazel.
set -uo pipefail
cd "$(dirname "$(readlink -f README.md)")" || exit 2
folder=tests/mutants
status=0
for patch in "$folder"/{patches,unsimulated}/*.patch; do
  id="$(basename "$patch" .patch)"
  if ! problem="$(patch -p1 --dry-run --fuzz=0 --force <"$patch")"; then
    printf '%s no longer applies; plant the bug anew:\n%s\n' "$patch" "$problem"
    status=1
  fi
  [[ $patch == */unsimulated/* ]] && continue
  grep -q "^    \"$id\": \[" "$folder/BUILD.bazel" || { echo "$folder/BUILD.bazel does not list $id" && status=1; }
done
exit $status
