#!/usr/bin/env -S python3 -B
"""Every verb, benchmark and flag of a release is still in the help of its program."""
import pathlib
import re
import subprocess
import unittest

HERE = pathlib.Path(__file__).resolve().parent
PROGRAMS = {'./run': HERE.parents[2] / 'run', 'lockstep': 'cli/lockstep', 'lockstepd': 'server/lockstepd/lockstepd',
            'own-simulator': 'examples/inodes/fuzz'}


class CommandsTest(unittest.TestCase):
    def test_every_released_word_is_listed(self):
        paragraphs = (HERE / 'released_commands.txt').read_text().split('\n\n')[1:]
        self.assertTrue(paragraphs)
        for command, words in (paragraph.split('\n', 1) for paragraph in paragraphs):
            program, *arguments = command.split()
            with self.subTest(command=command):
                text = subprocess.check_output([PROGRAMS[program], *arguments], text=True)
                # Only the first column counts, because a description may mention a flag that is gone.
                columns = ' '.join(re.findall(r'^  (\S+)', text, re.MULTILINE))
                # lockstepd accepts each flag with the prefix `experimental-` too.
                listed, wanted = (set(re.findall(r'[\w-]+', names.replace('--experimental-', '--')))
                                  for names in (columns, words))
                self.assertEqual(wanted - listed, set())


if __name__ == '__main__':
    unittest.main()
