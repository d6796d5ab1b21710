#!/usr/bin/env bash
# Measures the CPU time of processes and of their threads.
#
#   cpu.sh sample PID...        prints the times so far
#   cpu.sh divide OPERATIONS    reads two samples, and prints the microseconds per operation between them, of all
#                               processes (cpu_us) and of the busiest thread (thread_us)
#   cpu.sh rest PID...          waits until they use less than a fifth of a core, for at most two minutes
set -euo pipefail

if [[ $1 == sample ]]; then
  echo sample
  for pid in "${@:2}"; do
    # The time of a process includes its threads that have ended.
    sed 's/.*) /process /' "/proc/$pid/stat"
    grep -sH '' "/proc/$pid"/task/*/schedstat | tr : ' ' || true
  done
elif [[ $1 == rest ]]; then
  while ((SECONDS < 120)); do
    used="$({ "$0" sample "${@:2}" && sleep 1 && "$0" sample "${@:2}"; } | "$0" divide 1)"
    if [[ $used =~ cpu_us=([0-9]+) ]] && ((BASH_REMATCH[1] < 200000)); then break; fi
  done
else
  awk -v operations="$2" -v ticks="$(getconf CLK_TCK)" '
    $1 == "sample" { sign = sign ? 1 : -1; next }
    $1 == "process" { total += sign * ($13 + $14) * 1e6 / ticks; next }
    { threads[$1] += sign * $2 / 1e3 }
    END {
      for (name in threads) if (threads[name] > busiest) busiest = threads[name]
      share = operations > 0 ? 1 / operations : 0
      printf "cpu_us=%.3f thread_us=%.3f\n", total * share, busiest * share
    }'
fi
