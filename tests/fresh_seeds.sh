#!/usr/bin/env bash
# Runs the simulator on new random seeds, for a few seconds with each --stack setting. For each setting, it prints the
# command that repeats those seeds. The trace of a failure is saved in Bazel's directory for undeclared test outputs.
# Usage: fresh_seeds.sh LOCKSTEP
set -euo pipefail
export LOCKSTEP_RUN=./run

status=0
for campaign in 'full 0.3' 'service 0.3' 'member 0.3' 'multi 0.3' 'core 0.1'; do
  read -r stack minutes <<<"$campaign"
  "$1" fuzz --stack="$stack" --minutes="$minutes" --jobs=1 --output="${TEST_UNDECLARED_OUTPUTS_DIR:-.}" || status=1
done
exit "$status"
