"""This pytest plugin makes kazoo's own tests use three members of $LOCKSTEPD instead of starting ZooKeeper."""

import kazoo.testing.harness
import pytest

import ensemble


class Member:
    """Has the interface of kazoo's ManagedZooKeeper."""

    def __init__(self, cluster, server):
        self._cluster = cluster
        self._server = server
        self.address = cluster.hosts(server)

    @property
    def running(self):
        return self._server.is_started

    def run(self):
        if not self.running:
            self._server.start()
        if len(self._cluster.running()) == len(self._cluster.members):
            self._cluster.start_all()

    def stop(self):
        self._server.kill()


class Members(list):
    def start(self):
        for member in self:
            member.run()


@pytest.fixture(scope="session", autouse=True)
def lockstep_cluster():
    with ensemble.lockstep() as cluster:
        members = Members(Member(cluster, server) for server in cluster.members)
        kazoo.testing.harness.get_global_cluster = lambda: members
        yield
