#!/usr/bin/env -S /usr/bin/python3 -B
"""Runs the slow tests of ZooKeeper's protocol against $LOCKSTEPD, one suite at a time, and counts the results."""

import argparse
import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path
from xml.etree import ElementTree

HERE = Path(__file__).resolve().parent
KAZOO_MODULES = "barrier cache client connection counter election lease lock partitioner party queue watchers".split()
# These kazoo test classes are skipped. The first two use no server. The third needs reconfig, which Lockstep refuses.
# The last fails against ZooKeeper too; operation_test.py covers read-only mode.
KAZOO_SELECTION = "not (TestClientConstructor or TestSessionCallbacks or TestReconfig or TestReadOnlyMode)"
# Servers that listen on all interfaces get a network that has only loopback.
PRIVATE_NETWORK = ["unshare", "--map-root-user", "--net", "sh", "-ec", 'ip link set lo up; exec "$@"', "-"]

# These are the arguments of pytest for each suite.
SUITES = {
    "differential": [f"{HERE}/differential_test.py", "--capture=no"],
    "faults": [f"{HERE}/faults_test.py"],
    "migration": [f"{HERE}/migration_test.py"],
    "export": [f"{HERE}/export_differential_test.py", "--capture=no"],
    "settings": [f"{HERE}/settings_test.py"],
    "admin": [f"{HERE}/admin_differential_test.py"],
    "recovery": [f"{HERE}/import_differential_test.py", "--capture=no"],
    "sasl": [f"{HERE}/sasl_test.py"],
    "kazoo": ["-p", "kazoo_plugin", "-k", KAZOO_SELECTION, "--pyargs",
              *(f"kazoo.tests.test_{name}" for name in KAZOO_MODULES)],
    "tooz": ["-p", "tooz_plugin", "-k", "not bad_host", "--pyargs", "tooz.tests.test_coordination::TestAPI"],
    **{name: [f"{HERE}/applications_test.py", "-k", f"test_{name}"]
       for name in ("curator", "zkcli", "c_client", "patroni", "clickhouse")},
}


def run_suite(name: str) -> tuple[int, int]:
    """Returns the numbers of passed and failed tests."""
    environment = {**os.environ, "PYTHONPATH": str(HERE), "LOCKSTEPD": os.path.abspath(os.environ["LOCKSTEPD"])}
    with tempfile.TemporaryDirectory() as directory:
        report = Path(directory, "report.xml")
        status = subprocess.run(
            [*(PRIVATE_NETWORK if name == "settings" else []), sys.executable, "-B", "-m", "pytest", "-q", "-rfEs",
             "--tb=short", "--disable-warnings", "-p", "no:cacheprovider", f"--junitxml={report}", *SUITES[name]],
            cwd=directory, env=environment, check=False).returncode
        cases = list(ElementTree.parse(report).iter("testcase")) if report.exists() else []
    outcomes = [{child.tag for child in case} for case in cases]
    failed = sum(bool(outcome & {"failure", "error"}) for outcome in outcomes)
    return sum(not outcome & {"failure", "error", "skipped"} for outcome in outcomes), max(failed, int(status != 0))


def main() -> int:
    parser = argparse.ArgumentParser(prog="./run zookeeper-clients", description=__doc__)
    parser.add_argument("suites", nargs="*", metavar="SUITE", help=f"one of {', '.join(SUITES)}; all by default")
    names = parser.parse_args().suites or list(SUITES)
    if unknown := [name for name in names if name not in SUITES]:
        parser.error(f"there is no suite {unknown[0]}; choose from {', '.join(SUITES)}")
    # On Ctrl-C, pytest needs time to stop its servers.
    interrupts = []
    signal.signal(signal.SIGINT, lambda number, _: interrupts.append(number))
    results = {}
    for name in names:
        print(f"==== {name}", flush=True)
        results[name] = run_suite(name)
        if interrupts:
            return 130
    for name, (passed, failed) in results.items():
        print(f"{name:<14}{passed:4} passed{f', {failed} FAILED' if failed else ''}")
    passed, failed = map(sum, zip(*results.values()))
    print(f"{passed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
