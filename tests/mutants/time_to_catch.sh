#!/usr/bin/env bash
# ./run bench bugs: measures the CPU time that the simulator needs to catch each bug of a fixed sample.
#
# The simulator runs complete nodes, not only the Raft core. It searches for each bug three times, from different first
# seeds. The exit status is 1 if a search finds nothing.
set -euo pipefail
cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../.."
[[ $# -eq 0 ]] || { echo 'usage: ./run bench bugs' >&2; exit 2; }

# Results are comparable only as long as this sample and these seeds stay the same.
sample=(B5 C1 D2 E1 G1 L21 L24 M14 P3 R1 R16 S10 U9 V8 V24 V30 V31 W1 W5 Y7)
sample+=(A6 J2 O3 MG2 MG8 MG14)  # The member stack catches the first three of these, and multi the others.
first_seeds=(1 100001 200001)

targets=("${sample[@]/#///tests/mutants:}")
bazel build --color=no --curses=no --noshow_progress "${targets[@]/%/_hunt}" </dev/null >&2
for id in "${sample[@]}"; do
  for seed in "${first_seeds[@]}"; do
    "bazel-bin/tests/mutants/${id}_hunt" --time "--from=$seed" "tests/mutants/patches/$id.patch"
  done
done | awk -F'\t' -v hunts="${#first_seeds[@]}" '
  BEGIN { printf "%-5s %8s %12s  %s\n", "bug", "seeds", "CPU seconds", "first violated property" }
  $2 == "" { missed++ }
  { seeds += $3 / hunts; seconds += $4 / hunts; if (!property) property = $2 }
  NR % hunts == 0 {
    printf "%-5s %8.0f %12.2f  %s\n", $1, seeds, seconds, property
    total += seconds
    seeds = seconds = property = 0
  }
  END {
    printf "%.1f CPU seconds for %d bugs, as the mean of %d hunts each; %d hunts found nothing\n", total, NR / hunts, hunts, missed
    exit missed > 0
  }'
