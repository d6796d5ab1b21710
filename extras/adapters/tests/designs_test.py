#!/usr/bin/env python3
"""Tests the verbs with the designs and the mistakes of designs_adapter.py. Usage: designs_test.py HARNESS ADAPTER"""
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile
import unittest

HARNESS, ADAPTER = map(os.path.abspath, sys.argv[1:3])


def adapter(switches):
    return f"--adapter=exec {shlex.quote(sys.executable)} -S {shlex.quote(ADAPTER)} {switches}"


class DesignsTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def run_verb(self, status, *arguments):
        done = subprocess.run([HARNESS, *arguments], cwd=self.folder, capture_output=True, text=True,
                              env={**os.environ, "CENSUS": str(self.folder / "census")})
        self.assertIn(done.returncode, status if isinstance(status, tuple) else (status,), done.stdout + done.stderr)
        return done.stdout if "--json" in arguments else done.stdout + done.stderr

    def fuzz(self, status, switches, *options, seeds=6):
        return self.run_verb(status, "fuzz", adapter(switches), "--start-seed=1", f"--seeds={seeds}", "--jobs=1",
                             *options)

    def violated(self, switches, *options, seeds=6):
        report = json.loads(self.fuzz((0, 1), switches, "--json", *options, seeds=seeds))
        return {failure["property"] for failure in report["failures"]}

    def take_census(self, event):
        census = self.folder / "census"
        count = census.read_text().count(event)
        census.unlink()
        return count

    def test_a_failure_that_does_not_repeat_is_kept_and_marked_everywhere(self):
        for shard in "01":
            text = self.fuzz(1, "commit-alone unseeded", "--nodes=3", "--faults=isolate-leader", f"--shard={shard}/2")
            self.assertIn("Not repeatable: the trace holds the very run", text)
        report = json.loads(self.run_verb(1, "merge", ".", "--json", "--junit=junit.xml", "--html=page.html"))
        for name in ("junit.xml", "page.html"):
            self.assertIn("(not repeatable)", (self.folder / name).read_text())
        self.assertIn("AckedNeverLost", [failure["property"] for failure in report["failures"]])
        for failure in report["failures"]:
            run = failure["smallest"]
            self.assertIs(run["repeatable"], False)
            replay = self.run_verb(1, "replay", "-v", run["trace"])
            for part in (f"VIOLATION of {failure['property']} at step {run['step']},", run["evidence"], "> put entry"):
                self.assertIn(part, replay)
            self.run_verb(0, "view", run["trace"], "--output=run.html")
            self.assertIn('"not repeatable"', (self.folder / "run.html").read_text())
            refusal = self.run_verb(2, "shrink", run["trace"], adapter("commit-alone unseeded"))
            self.assertIn("is not repeatable", refusal)

    def test_a_sound_library_that_does_not_repeat_passes_with_a_note(self):
        text = self.fuzz(0, "unseeded", seeds=2)
        self.assertIn("Not repeatable: 1 seed gave another run", text)
        self.assertIn("first differ at step", text)

    def test_each_suspect_check_has_its_own_trace_and_command(self):
        text = self.run_verb(0, "conform", adapter("commit-alone unseeded"))
        commands = re.findall(r"every line of that run: \S+ (.*)", text)
        self.assertIn("suspect  a run repeats in new processes", text)
        self.assertEqual(len(set(commands)), text.count("\nsuspect "))
        properties = re.findall(r"^ +(\w+) fails at step", text, re.M)
        self.assertGreater(len(commands), 1)
        for name, command in zip(properties, commands, strict=True):
            self.assertIn(f"VIOLATION of {name}", self.run_verb(1, *shlex.split(command)))

    def test_state_that_survives_a_boot_still_fails(self):
        self.assertIn("FAILED   reuse: boot forgets everything", self.run_verb(1, "conform", adapter("remember")))

    def test_a_slow_runtime_starts_once_for_each_node_or_once_for_all(self):
        for status, switches, starts in ((1, "commit-alone", 3), (0, "+one-process", 1)):
            slow = adapter(switches).replace("exec ", "sleep 1; exec ")
            self.run_verb(status, "fuzz", slow, "--start-seed=1", "--seeds=3", "--jobs=1", "--nodes=3",
                          "--faults=crash-all")
            self.assertEqual((self.folder / "census").read_text().count("exit"), starts)
            self.assertEqual(self.take_census("start"), starts)

    def test_a_slow_single_process_is_started_once_more_for_each_reported_failure(self):
        for switch, is_repeatable in (("", True), ("per-process", False)):
            slow = adapter(f"commit-alone +one-process {switch}").replace("exec ", "sleep 1; exec ")
            failures = json.loads(self.run_verb(1, "fuzz", slow, "--start-seed=1", "--seeds=3", "--jobs=1", "--nodes=3",
                                                "--faults=crash-all", "--json"))["failures"]
            self.assertEqual({failure["smallest"]["repeatable"] for failure in failures}, {is_repeatable})
            self.assertEqual(self.take_census("start"), 1 + len(failures))
            if not is_repeatable:
                lines = self.run_verb(1, "replay", "--json", failures[0]["smallest"]["trace"]).splitlines()
                self.assertIn("not repeatable", json.loads(lines[-1])["end"]["violation"]["evidence"])

    def test_a_status_line_without_a_newline_is_named(self):
        command = "--adapter=echo lockstep-adapter 1 curt; read -r _; printf 'state 0 follower 0 9'; read -r _"
        text = self.run_verb(1, "conform", command, "--patience=2")
        self.assertIn("has not ended its last line with a newline", text)

    def test_one_process_gives_the_same_runs(self):
        reports = [json.loads(self.fuzz(0, switches, "--json", seeds=3)) for switches in ("", "+one-process")]
        self.assertEqual(*((report["steps"], report["coverage"]) for report in reports))
        self.assertNotIn("suspect", self.run_verb(0, "conform", adapter("+one-process")))

    def test_half_may_commit_if_declared_but_never_elect(self):
        faults = ("--nodes=4", "--faults=partition,isolate-leader,crash")
        self.assertEqual(self.violated("commit-half +half-commits", *faults), set())
        self.assertEqual(self.violated("commit-half +half-commits +members", seeds=12), set())
        self.assertIn("QuorumLogInv", self.violated("commit-half", *faults))
        self.assertIn("AckedNeverLost", self.violated("commit-alone +half-commits", *faults))
        self.assertIn("ElectedByQuorumProp", self.fuzz(1, "commit-half elect-half +half-commits", *faults))

    def test_a_removed_node_may_end_if_declared_but_not_before_the_commit(self):
        faults = ("--nodes=4", "--faults=membership,crash")
        self.assertEqual(self.violated("end +members +removal-ends", *faults), set())
        text = self.fuzz(1, "end +members", *faults)
        self.assertRegex(text, r"(?s)FAILED: Liveness.*node 4.*: \w+ in term \d+, log to")
        self.assertEqual(self.violated("end-early +members +removal-ends", *faults), {"OnlyRemovedNodesEnd"})

    def test_a_flush_makes_the_earlier_records_durable_and_no_others(self):
        faults = ("--nodes=3", "--faults=crash-at-cut,lose-unsynced")
        self.assertEqual(self.violated("flush", *faults), set())
        self.assertIn("QuorumLogInv", self.violated("no-flush", "--nodes=3", "--faults=none", seeds=1))
        self.assertIn("QuorumLogInv", self.violated("flush-late", *faults))
        self.assertNotEqual(self.violated("flush-last", seeds=20), set())


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
