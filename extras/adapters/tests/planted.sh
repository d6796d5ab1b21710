#!/usr/bin/env bash
# Measures which of the core's planted safety bugs the portable checks catch through the core's adapter.
#
#   extras/adapters/tests/planted.sh [ID...]
#
# Each bug gets up to SEEDS seeds (default: 400) without leases, and as many with them. The last line counts the bugs.
set -euo pipefail
cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../../.."
seeds="${SEEDS:-400}"

# A safety bug is in core/, is not filed under liveness (L and X), and violates a property of each step in the matrix.
# These properties do not count, because they concern only progress and efficiency.
not_safety='StalledDiskProp|WindowAccountingInv|UncommittedQuotaInv|RejectionHintProp|NextAboveMatchInv'
not_safety+='|MatchMonotonicProp|SnapshotOnlyWhenNeededProp'
safety_bugs() {
  local id
  awk -F' *[|] *' -v other="^($not_safety) " '$2 ~ /^[^LX][0-9]+$/ && $5 ~ /^[A-Z]/ && $5 !~ other { print $2 }' \
    tests/mutants/MATRIX.md | while read -r id; do
    if grep -q '^+++ b/core/' "tests/mutants/patches/$id.patch"; then echo "$id"; fi
  done
}

# Prints the properties that bug $1 violates in the first batch of seeds that shows any, and the size of the search.
hunt() {
  local first=1 count=10 option status
  while ((first <= seeds)); do
    if ((first + count > seeds)); then count=$((seeds - first + 1)); fi
    for option in '' ' --leases'; do
      status=0
      bazel-bin/cli/lockstep-harness fuzz --adapter="bazel-bin/tests/mutants/$1_adapter$option" --start-seed="$first" \
        --seeds="$count" --jobs="${JOBS:-1}" --output="$work" >"$work/report" 2>&1 || status=$?
      if ((status == 0)); then continue; fi
      echo "$(grep -oP '^(FAILED: \K\w+(?= does)|fuzz: .* faults, \K\w+(?= fails))' "$work/report" | xargs)$option," \
        "within $((first + count - 1)) seeds"
      return
    done
    first=$((first + count)) count=$((count * 3))
  done
}

bugs=("$@")
if [[ $# -eq 0 ]]; then mapfile -t bugs < <(safety_bugs); fi
targets=("${bugs[@]/%/_adapter}")
bazel build --jobs=2 //cli:lockstep-harness "${targets[@]/#///tests/mutants:}"
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
caught=0
for id in "${bugs[@]}"; do
  found="$(hunt "$id")"
  if [[ $found == [A-Z]* ]]; then caught=$((caught + 1)); fi
  printf '%-4s %s\n' "$id" "${found:-missed}"
done
echo "$caught of ${#bugs[@]} caught"
