#!/usr/bin/env bash
# Runs new random seeds of each stack for some seconds. Each campaign prints the command that repeats its seeds. The trace
# of a failure is among the test's undeclared outputs.
# Usage: fresh_seeds.sh LOCKSTEP
set -euo pipefail
export LOCKSTEP_RUN=./run

status=0
for campaign in 'full 0.3' 'service 0.3' 'member 0.3' 'multi 0.3' 'core 0.1'; do
  read -r stack minutes <<<"$campaign"
  "$1" fuzz --stack="$stack" --minutes="$minutes" --jobs=1 --output="${TEST_UNDECLARED_OUTPUTS_DIR:-.}" || status=1
done
exit "$status"
