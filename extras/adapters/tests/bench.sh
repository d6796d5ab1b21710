#!/usr/bin/env bash
# ./run bench adapter [NAME [SEEDS]] measures a campaign of an example adapter (default: libraft, 1000 seeds).
#
# It prints the steps per CPU second, and the mean CPU time to find each violation. The time includes all children.
set -euo pipefail
cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../../.."
name="${1:-libraft}" seeds="${2:-1000}"
./run adapters "$name" >/dev/null
./run fuzz --adapter=true --list-faults >/dev/null
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
TIMEFORMAT='%U %S'
{ time .build/lockstep-harness fuzz --adapter=".build/adapters/$name" --start-seed=1 --seeds="$seeds" --jobs=1 \
  --output="$work" >"$work/report" 2>&1 || [[ $? -eq 1 ]]; } 2>"$work/time"
tr -d , <"$work/report" | awk -v cpu="$(awk '{ print $1 + $2 }' "$work/time")" '
  /^[0-9]+ seeds? [0-9]+ steps/ { printf "%d steps in %.1f CPU seconds: %d per second\n", $3, cpu, $3 / cpu }
  /^  [A-Za-z]+: [0-9]+ seeds? \(/ { printf "%-36s %4d seeds, one in %.1f CPU seconds\n", $1, $2, cpu / $2 }'
