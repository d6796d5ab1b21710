"""Plays kills, pauses and a compaction on a control plane under load, once for each storage engine in the arguments."""

import os
import shutil
import signal
import sys
import tempfile
import time
from pathlib import Path

from control_plane import ControlPlane, Failure, Server, wait_for
from workload import NAMESPACE, Workload

PAUSE_SECONDS = 3
# The API server needs a moment to notice that a connection has ended, and may send a write on it meanwhile.
NOTICE_SECONDS = 0.1


def await_progress(workloads: list[Workload]) -> None:
    for workload in workloads:
        workload.await_progress()


def restart(member: Server, how: int, workloads: list[Workload]) -> None:
    signalled = time.monotonic()
    member.stop(how)
    for workload in workloads:
        workload.kills += [(signalled, time.monotonic() + NOTICE_SECONDS)] if how == signal.SIGKILL else []
    await_progress(workloads)
    member.start()
    await_progress(workloads)


def pause(member: Server, workloads: list[Workload]) -> None:
    member.send_signal(signal.SIGSTOP)
    time.sleep(PAUSE_SECONDS)
    member.send_signal(signal.SIGCONT)
    await_progress(workloads)


def is_compacted(plane: ControlPlane, version: int) -> bool:
    connection = plane.connect()
    connection.request("GET", f"/api/v1/secrets?limit=1&resourceVersionMatch=Exact&resourceVersion={version}")
    status = connection.getresponse().status
    if status not in (200, 410):
        raise Failure(f"a list at version {version} got HTTP {status}")
    return status == 410


def check(plane: ControlPlane) -> None:
    plane.start_members()
    if objections := plane.preflight_objections():
        raise Failure(f"kubeadm refuses the members: {objections}")
    print(f"  the preflight of kubeadm {plane.version} accepts the members")
    plane.start_api_server()
    plane.kubectl("create", "namespace", NAMESPACE)
    workloads = [Workload(plane, kind) for kind in ("configmaps", "secrets")]
    await_progress(workloads)

    def follower() -> Server:
        leader = plane.leader()
        return next(member for member in plane.members if member is not leader)
    for role, choose in (("the leader", plane.leader), ("a follower", follower)):
        pause(choose(), workloads)
        restart(choose(), signal.SIGKILL, workloads)
        restart(choose(), signal.SIGTERM, workloads)
        print(f"  the load goes on after {role} was paused, killed and stopped")
    wait_for(lambda: is_compacted(plane, workloads[1].events[0].version), "the API server compacts the history")
    await_progress(workloads)
    print("  the load goes on after a compaction")
    for workload in workloads:
        names = workload.finish()
        table = plane.kubectl("get", workload.kind, f"--namespace={NAMESPACE}", "--output=name")
        if difference := names ^ {line.partition("/")[2] for line in table.split()}:
            raise Failure(f"kubectl and the last list of {workload.kind} differ in {sorted(difference)[:5]}")
        print(f"  {workload.kind}: {len(workload.events)} events agree with {len(workload.lists)} lists; "
              f"{len(workload.broken_writes)} writes were under way on a killed member")


def main() -> int:
    for engine in sys.argv[1:]:
        print(f"with the {engine} engine:", flush=True)
        directory = Path(tempfile.mkdtemp(prefix="lockstep-kubernetes-"))
        plane = ControlPlane(os.environ["LOCKSTEPD"], engine, directory)
        try:
            check(plane)
        except (Failure, OSError) as error:
            print(f"FAILED: {error}\nThe logs are in {directory}")
            return 1
        finally:
            plane.stop()
        shutil.rmtree(directory)
    print("PASSED")
    return 0


if __name__ == "__main__":
    sys.exit(main())
