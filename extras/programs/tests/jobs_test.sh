#!/usr/bin/env bash
# Runs examples/jobs in the simulator, and as real processes.
set -euo pipefail
fuzz="$PWD/examples/jobs/fuzz" jobs="$PWD/examples/jobs/jobs"
cd "$TEST_TMPDIR"

# A job moves in about one run of 25.
for shard in 0 1; do "$fuzz" fuzz --seeds=140 --jobs=1 --shard="$shard/2"; done
"$fuzz" merge --counters shard-*.result >out
grep -E 'AJobMovesToAnotherWorker +[1-9]' out
status=0
"$fuzz" fuzz --start-seed=1 --seeds=2 --faults=none --junit=junit.xml >out || status=$?
[[ $status == 1 ]]
grep 'FAILED: no run has reached Sometimes(AJobMovesToAnotherWorker)' out
grep 'failures="1"' junit.xml

declare -A pids
trap 'kill -9 "${pids[@]}" 2>/dev/null || true' EXIT
# Keeps all processes running until the journals have $1 different jobs.
supervise() {
  for _ in {1..1200}; do
    for name in master-{1,2,3} worker-{1,2}; do
      [[ -v pids[$name] ]] && kill -0 "${pids[$name]}" 2>/dev/null && continue
      "$jobs" "$name" 2>>log &
      pids[$name]=$!
    done
    (($(sort -u ./*.journal 2>/dev/null | wc -l) >= $1)) && grep -q '^accepted' log && return
    sleep 0.1
  done
  cat log
  exit 1
}
supervise 3
kill -9 "${pids[worker-1]}" "${pids[master-1]}"
supervise 12
[[ -z "$(sort worker-1.journal | uniq -d)$(grep -o '^accepted [^ ]*' log | sort | uniq -d)" ]]
kill "${pids[master-2]}"
wait "${pids[master-2]}"
