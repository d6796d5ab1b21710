#!/usr/bin/env -S python3 -B
"""A build's progress counts against a total that is known from the start, and its estimate follows the machine."""
import pathlib
import sys
import tempfile
import unittest

sys.path.append('tools')
import progress  # noqa: E402

SOURCES = ''.join(f'<label value="//a:{number}.cc"/>' for number in range(100))
PLAN = f'''<query>
<rule class="cc_library" name="//a:b"><list name="srcs">{SOURCES}<label value="//a:b.h"/></list></rule>
<rule class="sh_test" name="//a:test"><string name="size" value="small"/></rule>
</query>'''


class ProgressTest(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.directory / 'a/_objs/b').mkdir(parents=True)

    def start(self, plan=PLAN, cpus=2):
        (self.directory / 'plan').write_text(plan)
        return progress.Progress(progress.read_plan(self.directory / 'plan', self.directory), cpus)

    def compile(self, count):
        for number in range(count):
            (self.directory / f'a/_objs/b/{number}.o').touch()

    def test_the_estimate_depends_on_the_missing_units_and_the_cpus(self):
        minutes = round(100 * progress.SECONDS_PER_UNIT / 60)
        self.assertIn(f'100 units and running 1 test targets takes about {minutes} min on 1 fast core,',
                      self.start(cpus=1).announcement())
        self.compile(50)
        self.assertIn(f'50 units and running 1 test targets takes about {round(minutes / 4)} min',
                      self.start().announcement())

    def test_a_slow_machine_gets_a_longer_estimate(self):
        build = self.start()
        self.compile(50)
        self.assertRegex(build.line(3600, set(), ''),
                         r'^  60:00 50 of 100 units compiled, 0 of 1 test targets done, about [45]\d min left$')

    def test_a_rebuild_promises_nothing(self):
        self.compile(100)
        build = self.start()
        self.assertEqual(build.announcement(), '')
        self.assertEqual(build.line(5, {'//a:test'}, 'Linking x'), '  0:05 1 of 1 test targets done, Linking x')

    def test_a_failed_query_leaves_the_current_action(self):
        self.assertEqual(self.start(plan='').line(5, set(), 'Linking x'), '  0:05 Linking x')

    def test_a_test_counts_when_it_has_ended_and_not_when_it_is_announced(self):
        events = self.directory / 'events'
        events.write_text('children {\n  test_summary {\n    label: "//a:later"\n  }\n}\n'
                          'id {\n  test_summary {\n    label: "//a:test"\n  }\n}\n')
        self.assertEqual(progress.finished_tests(events), {'//a:test'})


if __name__ == '__main__':
    unittest.main()
