"""Runs unittest's tests, and reports the skipped ones in the lines that `./run test` counts."""

import collections
import sys
import unittest
from typing import Any


def main(**options: Any) -> None:
    """Replaces unittest.main in a test that may skip a case."""
    ran: list[unittest.TestCase] = []

    class Result(unittest.TextTestResult):
        def addSuccess(self, test: unittest.TestCase) -> None:
            super().addSuccess(test)
            ran.append(test)

    class Runner(unittest.TextTestRunner):
        resultclass = Result

    result = unittest.main(testRunner=Runner, exit=False, **options).result
    for reason, count in collections.Counter(" ".join(reason.split()) for _, reason in result.skipped).items():
        print(f"SKIPPED {count}: {reason}")
    if not ran and result.wasSuccessful():
        print("SKIPPED ALL")
    sys.exit(not result.wasSuccessful())
