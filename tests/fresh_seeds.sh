#!/usr/bin/env bash
# Runs the simulator for a few seconds with each --stack setting on new random seeds. With --fixed, it runs the first
# seeds of the named stacks, and those in failed_seeds.txt. Each campaign prints the command that repeats it. The trace
# of a failure is saved in Bazel's directory for undeclared test outputs.
# Usage: fresh_seeds.sh LOCKSTEP [--fixed STACK...]
set -euo pipefail
export LOCKSTEP_RUN=./run

lockstep="$1" status=0
fuzz() { "$lockstep" fuzz "$@" --jobs=1 --output="${TEST_UNDECLARED_OUTPUTS_DIR:-.}" </dev/null || status=1; }

for campaign in 'full 0.3 60' 'service 0.3 40' 'member 0.3 30' 'multi 0.3 30' 'core 0.1 300'; do
  read -r stack minutes seeds <<<"$campaign"
  if [[ ${2:-} != --fixed ]]; then
    fuzz --stack="$stack" --minutes="$minutes"
  elif [[ " ${*:3} " == *" $stack "* ]]; then
    fuzz --stack="$stack" --start-seed=1 --seeds="$seeds"
    while read -r its_stack seed option; do
      if [[ $its_stack == "$stack" ]]; then fuzz --stack="$stack" --start-seed="$seed" --seeds=1 ${option:+"$option"}; fi
    done <tests/failed_seeds.txt
  fi
done
exit "$status"
