"""Runs tools/cluster/fuzz.sbatch on a private Slurm cluster of one node, and interrupts two of its tasks."""

import json
import os
import pathlib
import re

from harness import (JOB_FILES, LOCKSTEP, attempt, passed, require, require_equal_to_single_run, run, start, wait_for,
                     work_directory)

SHARDS = 4
OPTIONS = ["--stack=full", "--start-seed=1", "--seeds=600", "--keep-going"]

# This slurm.conf shortens cred_expire, because a requeued task waits until its credential has expired, which takes two
# minutes by default.
CONFIGURATION = """\
ClusterName=lockstep
SlurmctldHost=localhost(127.0.0.1)
CommunicationParameters=NoCtldInAddrAny,NoInAddrAny
SlurmUser=root
AuthType=auth/munge
AuthInfo=socket={directory}/munge.socket,cred_expire=15
StateSaveLocation={directory}/state
SlurmdSpoolDir={directory}/spool
SlurmctldPidFile={directory}/slurmctld.pid
SlurmdPidFile={directory}/slurmd.pid
MailProg=/bin/true
MpiDefault=none
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
SelectType=select/cons_tres
SelectTypeParameters=CR_CPU
SchedulerParameters=sched_interval=2,batch_sched_delay=0
SlurmdParameters=config_overrides
MinJobAge=3600
NodeName=localhost NodeAddr=127.0.0.1 CPUs=2
PartitionName=main Nodes=localhost Default=YES
"""


def start_cluster(directory):
    directory.chmod(0o755)  # munged requires this mode for the directory of its socket.
    run("mungekey", "--create", f"--keyfile={directory}/munge.key")
    start("munged", "munged", "--foreground", f"--key-file={directory}/munge.key",
          f"--socket={directory}/munge.socket", f"--pid-file={directory}/munged.pid",
          f"--seed-file={directory}/munged.seed")
    wait_for("munged", (directory / "munge.socket").exists, seconds=30)
    for name in ("state", "spool"):
        (directory / name).mkdir()
    (directory / "slurm.conf").write_text(CONFIGURATION.format(directory=directory))
    os.environ["SLURM_CONF"] = str(directory / "slurm.conf")
    start("slurmctld", "slurmctld", "-D")
    start("slurmd", "slurmd", "-D")
    wait_for("an idle node", lambda: attempt("sinfo", "--noheader", "--format=%t").stdout == "idle\n", seconds=90)
    passed(f"{run('sinfo', '--version').strip()} is running")


def submit(array, *options):
    return run("sbatch", "--parsable", f"--array={array}", *options, JOB_FILES / "fuzz.sbatch", LOCKSTEP, "fuzz",
               *OPTIONS, "--output=results", "--checkpoint-seconds=0.2").strip()


def saved_seeds(index):
    report = attempt(LOCKSTEP, "merge", "--json", f"results/shard-{index}-of-{SHARDS}.result").stdout
    return json.loads(report)["seeds"] if report else 0


def states(job):
    return run("squeue", "--noheader", "--array", "--states=all", "--format=%T", f"--jobs={job}").split()


def wait_until_ended(job):
    wait_for(f"the end of {job}", lambda: not {"PENDING", "RUNNING", "COMPLETING"} & set(states(job)), seconds=900)


def log_of(job, index):
    return pathlib.Path(f"lockstep-fuzz-{job}_{index}.log").read_text()


def resumed_after(job, index):
    resumed = re.search(r"^Resuming after (\d+) seeds?,", log_of(job, index), re.MULTILINE)
    require(resumed, f"task {index} did not resume:\n{log_of(job, index)}")
    return int(resumed[1])


def main():
    with work_directory("slurm") as directory:
        start_cluster(directory)
        job = submit(f"0-{SHARDS - 1}")

        wait_for("a checkpoint of task 0", lambda: saved_seeds(0))
        run("scontrol", "requeue", f"{job}_0")
        wait_for("a checkpoint of task 2", lambda: saved_seeds(2))
        run("scancel", "--batch", "--signal=KILL", f"{job}_2")
        wait_until_ended(f"{job}_2")
        report = attempt(LOCKSTEP, "merge", "--json", "results")
        require(report.returncode == 3 and 2 in json.loads(report.stdout)["shards"]["unfinished"],
                f"merge does not name the killed shard: {report}")
        passed("merge names the killed shard as unfinished")
        run("scontrol", "requeue", f"{job}_2")
        wait_until_ended(job)
        require(states(job) == ["COMPLETED"] * SHARDS, f"the tasks ended as {states(job)}")

        saved = re.search(r"^UNFINISHED: no violation in (\d+) of", log_of(job, 0), re.MULTILINE)
        require(saved and int(saved[1]) == resumed_after(job, 0), f"SIGTERM lost seeds:\n{log_of(job, 0)}")
        passed(f"task 0 got SIGTERM, was requeued, and resumed after all {saved[1]} seeds that it had run")
        require("UNFINISHED" not in log_of(job, 2), "task 2 was not killed outright")
        passed(f"task 2 got SIGKILL, was requeued, and resumed from its checkpoint of {resumed_after(job, 2)} seeds")

        pathlib.Path(f"results/shard-1-of-{SHARDS}.result").unlink()
        wait_until_ended(refused := submit("1"))
        require("set SHARDS" in log_of(refused, 1), "a part of the array was accepted without SHARDS")
        wait_until_ended(submit("1", f"--export=ALL,SHARDS={SHARDS}"))
        passed("a lost shard is submitted again on its own")
        require_equal_to_single_run("results", OPTIONS)


if __name__ == "__main__":
    main()
