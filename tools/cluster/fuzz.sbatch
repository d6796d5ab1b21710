#!/usr/bin/env bash
# Runs a campaign as a Slurm array job, with one shard for each task. The arguments are the campaign's command:
#
#   sbatch --array=0-99 --cpus-per-task=4 fuzz.sbatch lockstep fuzz --seeds=2000000 --keep-going --output=results
#   lockstep merge results
#
# All nodes must see the program and the output directory. A task that is requeued or submitted again resumes from its
# result file. To submit only some of the shards, say how many the campaign has: SHARDS=100 sbatch --array=3,17 ...
#
#SBATCH --job-name=lockstep-fuzz
#SBATCH --output=lockstep-fuzz-%A_%a.log
#SBATCH --open-mode=append
#SBATCH --requeue
set -euo pipefail

if [[ $# -eq 0 || -z ${SLURM_ARRAY_TASK_ID:-} ]]; then
  echo 'usage: sbatch --array=0-LAST fuzz.sbatch PROGRAM fuzz [OPTION...]' >&2
  exit 2
fi
if [[ -z ${SHARDS:-} ]] && ((SLURM_ARRAY_TASK_MAX + 1 != SLURM_ARRAY_TASK_COUNT)); then
  echo 'fuzz.sbatch: use --array=0-LAST, or set SHARDS to the number of shards of the whole campaign' >&2
  exit 2
fi

# The program replaces this shell, so that Slurm waits for it to save its result after SIGTERM.
exec "$@" --shard="$SLURM_ARRAY_TASK_ID/${SHARDS:-$SLURM_ARRAY_TASK_COUNT}" --jobs="${SLURM_CPUS_PER_TASK:-1}"
