"""Python tests start real lockstepd and etcd processes on loopback, and call them, through this module."""

import base64
import contextlib
import http.client
import json
import os
import platform
import random
import resource
import shutil
import signal
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any, Optional

Json = dict[str, Any]

# This deadline is so long that it expires only if a server hangs, even on a heavily loaded machine.
DEADLINE_SECONDS = 120
# After a gRPC status in INDEFINITE_CODES (cancelled, deadline exceeded, unavailable), a write may or may not have
# taken effect.
UNAVAILABLE = 14
INDEFINITE_CODES = (1, 4, UNAVAILABLE)


class Failure(AssertionError):
    """The test has failed."""


def encode(data: bytes | str) -> str:
    return base64.b64encode(data if isinstance(data, bytes) else data.encode()).decode()


def is_indefinite(response: Json) -> bool:
    return response.get("code") in INDEFINITE_CODES


def wait_for(condition: Callable[[], Any], what: str, seconds: float = DEADLINE_SECONDS) -> Any:
    """Returns the first true result of `condition`."""
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise Failure(f"timed out waiting: {what}")
        time.sleep(0.02)
    return result


def wait_until(what: str, condition: Callable[[], object]) -> None:
    wait_for(condition, what)


class Addresses:
    """Hands out the ports of a random loopback address, which no other test uses."""

    def __init__(self) -> None:
        self.host = "127." + ".".join(str(random.SystemRandom().randint(1, 254)) for _ in range(3))
        self._ports = iter(range(12000, 32768))

    def next_port(self) -> int:
        return next(self._ports)


class Server:
    """One process that understands etcd's flags."""

    def __init__(self, program: str, name: str, directory: Path, addresses: Addresses) -> None:
        self.program = program
        self.name = name
        self.data = directory / name
        self.log_path = directory / f"{name}.log"
        self.host = addresses.host
        self.port = addresses.next_port()
        self.peer_url = f"http://{self.host}:{addresses.next_port()}"
        self.flags: dict[str, str] = {"initial-cluster": f"{name}={self.peer_url}"}
        self.limits: dict[int, int] = {}  # This maps RLIMIT_* constants to hard limits.
        self.process: Optional[subprocess.Popen[bytes]] = None
        self._is_wrapped = False
        self._log_start = 0
        self._connection: Optional[http.client.HTTPConnection] = None

    def __str__(self) -> str:
        return f"{self.name} ({self.flags['storage-engine']})" if "storage-engine" in self.flags else self.name

    def http_connection(self, port: Optional[int] = None) -> http.client.HTTPConnection:
        return http.client.HTTPConnection(self.host, port or self.port, timeout=DEADLINE_SECONDS)

    @property
    def is_started(self) -> bool:
        return self.process is not None

    def command(self) -> list[str]:
        return self.command_with(self.flags)

    def command_with(self, more_flags: dict[str, str]) -> list[str]:
        url = f"http://{self.host}:{self.port}"
        flags = {
            "name": self.name,
            "data-dir": str(self.data),
            "listen-client-urls": url,
            "advertise-client-urls": url,
            "listen-peer-urls": self.peer_url,
            "initial-advertise-peer-urls": self.peer_url,
            **more_flags,
        }
        return [self.program, *(f"--{name}={value}" for name, value in flags.items())]

    def launch(self, wrapper: Sequence[str | Path] = (), cwd: Optional[Path] = None) -> None:
        """Starts the process, under the command `wrapper` if there is one, and does not wait for it."""
        # A wrapper and its child get a process group, so that one signal reaches both.
        self._is_wrapped = bool(wrapper)
        with self.log_path.open("ab") as log:
            self._log_start = log.tell()
            self.process = subprocess.Popen(
                [*wrapper, *self.command()],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                cwd=cwd,
                env={**os.environ, "ETCD_UNSUPPORTED_ARCH": {"aarch64": "arm64"}.get(platform.machine(), "")},
                preexec_fn=self._set_limits,
                start_new_session=self._is_wrapped,
            )

    def _set_limits(self) -> None:
        for kind, limit in {resource.RLIMIT_CORE: 0, **self.limits}.items():
            resource.setrlimit(kind, (limit, limit))

    def settle(self) -> bool:
        """Waits until the process serves or exits, and returns True if it serves."""
        wait_until(f"{self.log_path} reports readiness",
                   lambda: not self.is_running() or "ready to serve client requests" in self.log())
        return self.is_running()

    def start(self) -> "Server":
        """Starts the process, and waits until it serves."""
        self.launch()
        if not self.settle():
            self.check_alive()
        return self

    def is_running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def log(self) -> str:
        """Returns what the process has logged since its last start."""
        with self.log_path.open("rb") as log:
            log.seek(self._log_start)
            return log.read().decode(errors="replace")

    def stop(self, how: int = signal.SIGTERM) -> None:
        if self.process is not None and self.is_running():
            (os.killpg if self._is_wrapped else os.kill)(self.process.pid, how)
            self.process.wait(DEADLINE_SECONDS)
        if self._connection is not None:
            self._connection.close()

    def kill(self) -> None:
        """Ends the process as kill -9 does."""
        self.stop(signal.SIGKILL)
        self.process = None

    def send_signal(self, number: int) -> None:
        assert self.process is not None
        self.process.send_signal(number)

    def check_alive(self) -> None:
        if self.process is not None and self.process.poll() is not None:
            tail = "\n".join(self.log().splitlines()[-15:])
            raise Failure(f"{self} exited with status {self.process.returncode}:\n{tail}")

    def peak_memory_bytes(self) -> int:
        assert self.process is not None
        status = Path(f"/proc/{self.process.pid}/status").read_text()
        return int(status.split("VmHWM:")[1].split()[0]) * 1024

    def fetch(self, path: str, body: Optional[str] = None, port: Optional[int] = None,
              headers: Optional[dict[str, str]] = None) -> tuple[int, bytes]:
        """Sends a GET, or a POST of `body`, on a new connection. Returns the response's status and body."""
        with contextlib.closing(self.http_connection(port)) as connection:
            connection.request("GET" if body is None else "POST", path, body, headers or {})
            response = connection.getresponse()
            return response.status, response.read()

    def call(self, path: str, request: Json, meanwhile: Callable[[], None] = lambda: None) -> Json:
        """Returns the response, or the error's code and message. `meanwhile` runs once the request has been sent."""
        self._connection = self._connection or self.http_connection()
        try:
            try:
                self._connection.request("POST", f"/v3/{path}", json.dumps(request))
            finally:
                meanwhile()
            body = self._connection.getresponse().read()
        except (OSError, http.client.HTTPException) as error:
            self._connection.close()
            self.check_alive()
            return {"code": UNAVAILABLE, "message": repr(error)}
        response: Json = json.loads(body)
        return {"code": response["code"], "message": response["message"]} if "error" in response else response

    def call_until_answered(self, path: str, request: Json) -> Json:
        """Repeats an idempotent request until its outcome is definite."""
        deadline = time.monotonic() + DEADLINE_SECONDS
        while is_indefinite(response := self.call(path, request)):
            if time.monotonic() > deadline:
                raise Failure(f"{self} does not answer {path}: {response}")
            time.sleep(0.05)
        return response

    def revision(self) -> int:
        """Returns the current revision by a linearizable read, which waits until the server has caught up."""
        response = self.call_until_answered("kv/range", {"key": encode(b"\0")})
        if "header" not in response:
            raise Failure(f"{self} refuses a read: {response}")
        return int(response["header"]["revision"])

    def watch(self, request: Json) -> Iterator[Json]:
        """Yields the events of a new watch."""
        connection = self.http_connection()
        try:
            connection.request("POST", "/v3/watch", json.dumps({"create_request": request}))
            for line in connection.getresponse():
                message = json.loads(line)
                if "result" not in message or message["result"].get("canceled"):
                    raise Failure(f"{self} ended a watch: {message}")
                yield from message["result"].get("events", [])
        finally:
            connection.close()


class Cluster:
    """A cluster of lockstepd with one member for each of `engines`."""

    def __init__(self, program: str, directory: Path, addresses: Addresses, engines: Sequence[str]) -> None:
        self._directory = directory
        self._addresses = addresses
        self._program = program
        self._created = 0
        self.members = [self._new_member(engine) for engine in engines]
        for member in self.members:
            member.flags["initial-cluster"] = self._initial_cluster()

    def _new_member(self, engine: str) -> Server:
        self._created += 1
        member = Server(self._program, f"m{self._created}", self._directory, self._addresses)
        # Frequent snapshots and the smallest cache make members exchange snapshots and read from disk.
        member.flags.update({"storage-engine": engine, "snapshot-count": "50", "cache-bytes": str(16 << 20)})
        return member

    def _initial_cluster(self) -> str:
        return ",".join(f"{member.name}={member.peer_url}" for member in self.members)

    def running(self) -> list[Server]:
        return [member for member in self.members if member.is_started]

    def start_all(self) -> None:
        """Starts the members that are down, and waits until all have caught up."""
        for member in self.members:
            if not member.is_started:
                member.launch()
        for member in self.members:
            member.revision()

    def kill_all(self) -> None:
        for member in self.members:
            member.kill()

    def leader(self) -> Server:
        def leads(member: Server) -> bool:
            status = member.call_until_answered("maintenance/status", {})
            return bool(status.get("leader") == status["header"]["member_id"])

        leaders: list[Server] = []

        def find() -> bool:
            leaders.extend(filter(leads, self.running()))
            return bool(leaders)

        wait_until("there is a leader", find)
        return leaders[0]

    def replace(self, old: Server, keeps_peer_url: bool) -> Server:
        """Kills and removes a member, and adds and starts one with an empty directory in its place."""
        old.kill()
        witness = self.running()[0]

        def id_at(peer_url: str) -> Optional[str]:
            witness.revision()
            listed = witness.call_until_answered("cluster/member/list", {})["members"]
            return next((member["ID"] for member in listed if peer_url in member["peerURLs"]), None)

        def is_removed() -> bool:
            if (member_id := id_at(old.peer_url)) is not None:
                witness.call("cluster/member/remove", {"ID": member_id})
            return member_id is None

        def is_added() -> bool:
            if (member_id := id_at(new.peer_url)) is None:
                witness.call("cluster/member/add", {"peerURLs": [new.peer_url]})
            return member_id is not None

        wait_until(f"{old} is removed", is_removed)
        shutil.rmtree(old.data)
        new = self._new_member(old.flags["storage-engine"])
        if keeps_peer_url:
            new.peer_url = old.peer_url
        self.members[self.members.index(old)] = new
        wait_until(f"{new} is added", is_added)
        new.flags.update({"initial-cluster": self._initial_cluster(), "initial-cluster-state": "existing"})
        new.launch()
        return new
