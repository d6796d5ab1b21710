#!/usr/bin/env -S /usr/bin/python3 -B
"""Tests observers, readiness and the AdminServer of $LOCKSTEPD."""

import contextlib
import http.client
import shutil
import subprocess
import unittest

import ensemble
from wire import CREATED, Connection, Op


def is_ready(member):
    with contextlib.suppress(OSError, http.client.HTTPException):
        return member.fetch("/readyz")[0] == 200


class ObserversTest(unittest.TestCase):
    def test_observers_serve_both_protocols_and_leave_room_for_a_learner(self):
        with ensemble.lockstep(["memory"] * 4, {"max-learners": "3"}, start=False) as cluster:
            voter, *observers, learner = cluster.members
            voter.flags["initial-cluster"] = f"{voter.name}={voter.peer_url}"
            voters_admin = cluster.host, cluster.next_port()
            voter.flags["zookeeper-admin-urls"] = "http://%s:%d" % voters_admin
            voter.start()
            for member in *observers, learner:
                added = voter.call("cluster/member/add", {"peerURLs": [member.peer_url], "isLearner": True})
                self.assertIn("member", added)
                admin = cluster.host, cluster.next_port()
                member.flags.update({"initial-cluster-state": "existing", "observer": str(member in observers).lower(),
                                     "zookeeper-admin-urls": "http://%s:%d" % admin})
                member.start()
                self.assertEqual(ensemble.admin_command(admin, "mntr")["server_state"], "observer")
            ensemble.wait_until("the leader lists its learners", lambda: [2, 3, 4] == [
                each["sid"] for each in ensemble.admin_command(voters_admin, "observers")["observers"]])
            refusal = voter.call("cluster/member/add", {"peerURLs": [f"http://{cluster.host}:1"], "isLearner": True})
            self.assertIn("too many learner", refusal["message"])
            self.assertIn("not supported for learner", learner.call("kv/range", {"key": "YQ=="})["message"])

            observers[0].call_until_answered("kv/put", {"key": "YQ==", "value": "Yg=="})
            self.assertEqual(observers[1].call_until_answered("kv/range", {"key": "YQ=="})["kvs"][0]["value"], "Yg==")
            writer, watcher = (self.enterContext(ensemble.open_session(cluster.address(each))) for each in observers)
            watcher.call(Op.EXISTS, "/a", watch=True)
            writer.call(Op.CREATE, "/a")
            self.assertEqual(watcher.take_events(), [(CREATED, "/a")])
            ensemble.wait_until("the observers are ready", lambda: all(map(is_ready, observers)))
            self.assertFalse(is_ready(learner))

            cluster.kill_all()
            shutil.rmtree(observers[0].data / "member/log")
            advice = subprocess.run([voter.program, "inspect", *(each.data for each in cluster.members)], check=False,
                                    capture_output=True, text=True).stdout
            self.assertIn(f"--peer-urls={observers[0].peer_url} --learner\n", advice)

    def test_the_first_connection_after_readiness_is_served(self):
        with ensemble.lockstep(["memory"] * 3, {"election-timeout": "3000"}) as cluster:
            member = cluster.followers()[0]
            for attempt in range(16):
                member.stop()
                member.launch()
                if attempt % 2:
                    member.settle()
                else:
                    ensemble.wait_until("/readyz succeeds", lambda: is_ready(member))
                with Connection(cluster.address(member)) as connection:
                    self.assertIsNotNone(connection.connect(), member.log())


if __name__ == "__main__":
    unittest.main()
