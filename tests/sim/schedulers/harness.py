"""Starts the daemons of a check, and compares merged shards with a single run."""

import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

JOB_FILES = pathlib.Path(__file__).resolve().parents[3] / "tools" / "cluster"
LOCKSTEP = os.path.abspath(os.environ["LOCKSTEP"])


def require(condition, message):
    if not condition:
        sys.exit(f"FAILED: {message}")


def passed(message):
    print(f"ok: {message}", flush=True)


def attempt(*command, stdin=""):
    return subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=600, check=False)


def run(*command):
    """Returns the standard output of a command that must succeed."""
    result = attempt(*command)
    require(result.returncode == 0, f"{command} ended with {result.returncode}:\n{result.stdout}{result.stderr}")
    return result.stdout


def wait_for(what, condition, seconds=300):
    """Returns the first true value of `condition`."""
    deadline = time.monotonic() + seconds
    while not (value := condition()):
        require(time.monotonic() < deadline, f"timed out waiting for {what}")
        time.sleep(0.3)
    return value


def start(name, *command):
    """Starts a daemon that logs to NAME.log. It ends with the check's process namespace."""
    with open(f"{name}.log", "ab") as log:
        return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)


@contextlib.contextmanager
def work_directory(name):
    """Changes into a new directory, which is kept if the check fails."""
    require(os.getpid() == 1, "this check needs the namespaces that run.sh creates")
    directory = pathlib.Path(tempfile.mkdtemp(prefix=f"lockstep-{name}-"))
    os.chdir(directory)
    print(f"{name}: the logs are in {directory} until the check has passed", flush=True)
    yield directory
    shutil.rmtree(directory, ignore_errors=True)


def require_equal_to_single_run(results, options):
    """Compares the merged JSON report of the directory `results` with that of one `fuzz` process."""
    merged = json.loads(run(LOCKSTEP, "merge", "--json", results))
    single = json.loads(run(LOCKSTEP, "fuzz", "--json", *options))
    differing = [key for key in merged | single
                 if key not in ("seconds", "shards") and merged.get(key) != single.get(key)]
    require(not differing, f"the merged report and the single run differ in {differing}")
    passed(f"{merged['shards']['count']} merged shards equal a single run in every count: "
           f"{merged['seeds']} seeds, {merged['steps']} steps, {merged['faults']} faults")
