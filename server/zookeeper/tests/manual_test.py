#!/usr/bin/env -S /usr/bin/python3 -B
"""Runs the examples of the ZooKeeper pages against $LOCKSTEPD, and then uses their recipes from several sessions."""

import concurrent.futures
import os
import re
import shlex
import subprocess
import sys
import unittest

import ensemble
from ensemble import DEADLINE_SECONDS, TESTS, wait_until
from wire import digest, four_letter_word

sys.path.append(str(TESTS / "project/docs"))
import page  # noqa: E402

SESSIONS = 4


def read_page(name):
    return page.parse((TESTS.parent / "docs" / name).read_text(encoding="utf-8"))


def blocks(name, language):
    return [block for block in read_page(name).blocks if block.info == [language]]


def run_python_blocks(name, hosts):
    """Returns the names that the page defines."""
    names = {}
    for block in blocks(name, "python"):
        source = "\n" * block.line + block.text.replace("127.0.0.1:2181", hosts)
        exec(compile(source, f"docs/{name}", "exec"), names)
    return names


class ManualTest(unittest.TestCase):
    def test_start_and_connect(self):
        program, *flags = shlex.split(blocks("zookeeper.md", "sh")[0].text)
        self.assertEqual(program, "lockstepd")
        with ensemble.lockstep(["memory"], start=False) as cluster:
            # Only the addresses differ from the example, so that the test needs no fixed port.
            member, address = cluster.members[0], cluster.addresses[0]
            flags = [flag.replace("2181", str(address[1])) for flag in flags] + [
                f"--zookeeper-client-address={cluster.host}", f"--listen-peer-urls={member.peer_url}",
                *(f"--{name}-client-urls=http://{cluster.host}:{member.port}" for name in ("listen", "advertise"))]
            with ensemble.process([member.program, *flags], cwd=cluster.directory):
                wait_until("the member serves", lambda: ensemble.is_serving(address))
                self.assertIn("zk", run_python_blocks("zookeeper.md", cluster.hosts()))

    def test_super_digest(self):
        output = subprocess.check_output(["bash", "-c", blocks("zookeeper.md", "sh")[1].text], text=True)
        self.assertEqual(output.strip(), digest("super:test"))

    def test_page_names_existing_flags_and_all_zookeeper_flags(self):
        usage = subprocess.check_output([os.environ["LOCKSTEPD"], "--help"], text=True)
        known = set(re.findall(r"^  (--[\w-]+)(?!.*\n +Restore only)\S*$", usage, re.MULTILINE))
        named = {span.text.split("=")[0] for span in read_page("zookeeper.md").spans if span.text.startswith("--")}
        self.assertEqual(named - known, set())
        self.assertEqual({flag for flag in known if flag.startswith("--zookeeper-")} - named, set())


class RecipesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(ensemble.lockstep(["memory"]))
        cls.recipes = run_python_blocks("zookeeper-recipes.md", cls.cluster.hosts())

    def setUp(self):
        self.path = f"/{self._testMethodName}"
        self.executor = concurrent.futures.ThreadPoolExecutor(2 * SESSIONS)
        self.clients = [self.enterContext(ensemble.kazoo(self.cluster.hosts())) for _ in range(SESSIONS)]

    def start(self, recipe, client, *arguments):
        return self.executor.submit(self.recipes[recipe], self.clients[client], self.path, *arguments)

    def results(self, futures):
        return [future.result(DEADLINE_SECONDS) for future in list(futures)]

    def wait_for_watches(self, *counts):
        """Waits until the watched nodes below the test's path have these numbers of watchers."""
        def found():
            report = four_letter_word(self.cluster.addresses[0], "wchp")
            return tuple(lines.count("\t") for lines in re.findall(rf"^{self.path}.*\n((?:\t.*\n)+)", report, re.M))

        wait_until(f"there are {counts} watches", lambda: found() == counts)

    def test_configuration(self):
        self.clients[0].create(self.path, b"")
        reader = self.start("next_config", 0, 0)
        self.wait_for_watches(1)
        self.results(self.start("update_config", n % SESSIONS, lambda old: old + b"x") for n in range(20))
        self.assertEqual(self.clients[0].get(self.path)[0], b"x" * 20)
        [(data, version)] = self.results([reader])
        self.assertEqual(data, b"x" * version)

    def test_group_membership(self):
        self.results([self.start("join", 1, "ann")])
        observer = self.start("next_members", 0, {"ann"})
        self.clients[1].stop()
        self.assertEqual(self.results([observer]), [set()])

    def test_barrier(self):
        waiting = [self.start("enter_barrier", n, SESSIONS) for n in range(1, SESSIONS)]
        self.wait_for_watches(SESSIONS - 1)
        self.assertFalse(any(future.done() for future in waiting))
        self.results([self.start("enter_barrier", 0, SESSIONS), *waiting])

    def test_lock_and_election(self):
        log = []

        def lead(number):
            with self.recipes["lock"](self.clients[number], self.path, b"%d" % number) as token:
                log.append(token)
                self.assertEqual(self.recipes["current_leader"](self.clients[0], self.path), b"%d" % number)
                log.append(token)

        with self.recipes["lock"](self.clients[0], self.path):
            contenders = [self.executor.submit(lead, number) for number in range(1, SESSIONS)]
            # There is no thundering herd: each contender's znode has exactly one watcher.
            self.wait_for_watches(*[1] * len(contenders))
            self.assertEqual(log, [])
        self.results(contenders)
        self.assertEqual(log, sorted(log))
        self.assertEqual(len(set(log)), len(contenders))

    def test_queue(self):
        items = [b"%d" % number for number in range(SESSIONS)]
        consumers = [self.start("take", number) for number in range(SESSIONS)]
        self.results(self.start("put", 0, item) for item in items)
        self.assertCountEqual(self.results(consumers), items)

    def test_two_phase_commit(self):
        for votes, has_coordinator, outcome in [([True, True], True, b"commit"), ([True, False], True, b"abort"),
                                                ([True, True], False, b"abort")]:
            self.path += "x"
            timeout = DEADLINE_SECONDS if has_coordinator else 0.1
            parties = [self.start("participate", n, str(n), vote, timeout) for n, vote in enumerate(votes)]
            parties += [self.start("coordinate", 3, ["0", "1"], timeout)] if has_coordinator else []
            self.assertEqual(set(self.results(parties)), {outcome})


if __name__ == "__main__":
    unittest.main(warnings="ignore")
