#!/usr/bin/env bash
# Checks that each planted bug's patch applies to the current sources and is listed in BUILD.bazel and MATRIX.md, and
# that the switches of tests/sim/refusals apply.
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
  grep -qE "^\| [^A-Z|]*$id\b" "$folder/MATRIX.md" || { echo "$folder/MATRIX.md lacks $id: ./run zoo $id" && status=1; }
done
copy="$(mktemp -d)"
trap 'rm -rf "$copy"' EXIT
tail -n +2 tests/sim/refusals/refusals.tsv | cut -f3 | sort -u | xargs cp --parents -t "$copy"
tests/sim/refusals/mutate.py --patch "$copy" || status=1
exit $status
