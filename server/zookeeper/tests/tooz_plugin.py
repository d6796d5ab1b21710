"""This pytest plugin makes tooz's own tests use three members of $LOCKSTEPD."""

import pytest
import tooz.tests

import ensemble


@pytest.fixture(scope="session", autouse=True)
def lockstep_cluster():
    with ensemble.lockstep() as cluster:
        tooz.tests.TestWithCoordinator.url = f"kazoo://{cluster.hosts(cluster.followers()[0])}?timeout=5"
        yield
