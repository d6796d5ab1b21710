#!/usr/bin/env -S python3 -B
"""`./run test` succeeds only if some case passed and none failed."""
import pathlib
import subprocess
import tempfile
import unittest

ONE_CASE = '<testsuites><testcase/></testsuites>'


def report(summary, xml, options='', line=-1):
    """Returns the exit status and a line of the report for a successful Bazel run in which //a:b wrote `xml`."""
    with tempfile.TemporaryDirectory() as logs:
        pathlib.Path(logs, 'a/b').mkdir(parents=True)
        pathlib.Path(logs, 'a/b/test.xml').write_text(xml)
        command = ['tools/test_report.py', logs, '0', options]
        result = subprocess.run(command, input=summary, text=True, capture_output=True)
    return result.returncode, result.stdout.splitlines()[line]


class TestReportTest(unittest.TestCase):
    def test_a_case_passes(self):
        self.assertEqual(report('//a:b PASSED', ONE_CASE), (0, '1 passed, 0 failed'))

    def test_a_run_without_a_case_fails(self):
        self.assertEqual(report('//a:b PASSED', '<testsuites/>'), (1, '0 passed, 0 failed'))
        self.assertEqual(report('', ONE_CASE), (1, '0 passed, 0 failed'))

    def test_the_old_report_of_a_skipped_target_does_not_count(self):
        self.assertEqual(report('//a:b SKIPPED', ONE_CASE), (1, '0 passed, 0 failed'))

    def test_a_listed_case_has_not_passed(self):
        self.assertEqual(report('//a:b PASSED', ONE_CASE, '--test_arg=--gtest_list_tests'), (1, '0 passed, 0 failed'))

    def test_a_cached_result_is_marked(self):
        self.assertTrue(report('//a:b (cached) PASSED', ONE_CASE, line=0)[1].endswith('1 passed PASSED (cached)'))

    def test_the_ten_slowest_targets_are_listed_in_order(self):
        summary = ''.join(f'//a:b{n} PASSED in {n}.0s\n' for n in range(1, 13)) + '//a:b PASSED in 99.5s\n'
        lines = [report(summary, ONE_CASE, line=line)[1] for line in (13, 14, 23, 24)]
        self.assertEqual(lines, ['The 10 slowest targets, of 178 s in all:', '   99.5 s //a:b', '    4.0 s //a:b4',
                                 '12 skipped'])

    def test_an_unreadable_report_is_a_failure(self):
        self.assertEqual(report('//a:b PASSED', ''), (1, '0 passed, 1 failed'))


if __name__ == '__main__':
    unittest.main()
