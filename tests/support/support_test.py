#!/usr/bin/env -S python3 -B
"""Tests the reports of skipped cases, and that scripts get addresses of their own."""

import pathlib
import subprocess
import sys
import unittest

HERE = pathlib.Path(__file__).resolve().parent
CASES = """
import unittest, skips
class Cases(unittest.TestCase):
    def test_passes(self): pass
    def test_fails(self): self.fail()
    def test_skips_late(self): self.skipTest("no\\ndisk")
    @unittest.skip("no disk")
    def test_skips_early(self): pass
skips.main()
"""


def run(*command):
    result = subprocess.run(command, cwd=HERE, capture_output=True, text=True, check=False)
    return result.returncode, result.stdout.splitlines()


class SupportTest(unittest.TestCase):
    def test_python_reports_skipped_cases(self):
        for patterns, expected in [(["passes"], (0, [])),
                                   (["passes", "skips"], (0, ["SKIPPED 2: no disk"])),
                                   (["skips"], (0, ["SKIPPED 2: no disk", "SKIPPED ALL"])),
                                   (["fails", "skips"], (1, ["SKIPPED 2: no disk"]))]:
            self.assertEqual(run(sys.executable, "-Bc", CASES, *(f"-k={name}" for name in patterns)), expected)

    def test_a_script_without_namespaces_reports_that_it_ran_nothing(self):
        script = "source ./namespaces.sh; unshare() { printf 'not\\npermitted'; return 1; }; enter_namespaces; echo ran"
        self.assertEqual(run("bash", "-c", script), (0, [
            "SKIPPED: this machine gives no network namespaces with a bridge: not permitted", "SKIPPED ALL"]))

    def test_scripts_share_no_address(self):
        script = "source ./cluster.sh; assign_urls 1; assign_urls 2; printf '%s\\n' ${client_url[@]} ${peer_url[@]}"
        urls = run("bash", "-c", script)[1] + run("bash", "-c", script)[1]
        self.assertEqual(len(set(urls)), 8)
        self.assertEqual(len({url.rpartition(":")[0] for url in urls}), 2)


if __name__ == "__main__":
    unittest.main()
