#!/usr/bin/env bash
# Runs the simulator for a few seconds with each --stack setting on new random seeds, or with --fixed on the same seeds
# of the named stacks. For each setting, it prints the command that repeats those seeds. The trace of a failure is saved
# in Bazel's directory for undeclared test outputs.
# Usage: fresh_seeds.sh LOCKSTEP [--fixed STACK...]
set -euo pipefail
export LOCKSTEP_RUN=./run

status=0
for campaign in 'full 0.3 60' 'service 0.3 40' 'member 0.3 30' 'multi 0.3 30' 'core 0.1 300'; do
  read -r stack minutes seeds <<<"$campaign"
  amount=(--minutes="$minutes")
  if [[ ${2:-} == --fixed ]]; then
    [[ " ${*:3} " == *" $stack "* ]] || continue
    amount=(--start-seed=1 --seeds="$seeds")
  fi
  "$1" fuzz --stack="$stack" "${amount[@]}" --jobs=1 --output="${TEST_UNDECLARED_OUTPUTS_DIR:-.}" || status=1
done
exit "$status"
