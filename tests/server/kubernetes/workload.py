"""Clients that write, watch and list one kind of object through the API server, and compare what they see."""

import contextlib
import http.client
import json
import re
import threading
import time
from collections.abc import Callable
from typing import NamedTuple, Optional

from control_plane import ControlPlane, Failure, Json, wait_for

NAMESPACE = "check"
OBJECT_BYTES = 3500
OBJECTS_MAX = 300  # Each writer deletes its oldest object once it has this many.
PAGE_OBJECTS = 100
WRITERS = 2
# etcd's client does not repeat a write whose connection breaks, and the API server reports that as this error.
BROKEN_CONNECTION = re.compile(
    r"code = Unavailable desc = .*(error reading from server|transport is closing|write tcp)")


class Event(NamedTuple):
    version: int
    type: str
    name: str


def event_of(event_type: str, resource: Json) -> Event:
    return Event(int(resource["metadata"]["resourceVersion"]), event_type, resource["metadata"]["name"])


class Workload:
    """Runs on its own threads from its construction until `finish`."""

    def __init__(self, plane: ControlPlane, kind: str) -> None:
        self.kind = kind
        self.events: list[Event] = []
        self.acknowledged: list[Event] = []  # A deletion has the version 0, because its response has none.
        self.lists: list[tuple[int, dict[str, int]]] = []  # Each has its version, and those of its objects.
        self.kills: list[tuple[float, float]] = []  # The caller adds the times between which it has killed a member.
        self.broken_writes: list[tuple[float, float]] = []
        self._plane = plane
        self._path = f"/api/v1/namespaces/{NAMESPACE}/{kind}"
        self._errors: list[Exception] = []
        self._is_over = threading.Event()
        self.first_version = self._list(plane.connect())[0]
        self._spawn(self._watch)
        self._threads = [self._spawn(self._list_often), *(self._spawn(self._write, n) for n in range(WRITERS))]

    def _spawn(self, work: Callable[..., None], *arguments: int) -> threading.Thread:
        def guarded() -> None:
            try:
                work(*arguments)
            except Exception as error:
                self._errors.append(error)
        thread = threading.Thread(target=guarded, daemon=True)
        thread.start()
        return thread

    def _call(self, connection: http.client.HTTPConnection, method: str, path: str,
              body: Optional[Json] = None) -> Optional[Json]:
        """Returns None if a write has lost its connection to a member."""
        begun = time.monotonic()
        connection.request(method, self._path + path, body and json.dumps(body), {"Content-Type": "application/json"})
        response = connection.getresponse()
        answer: Json = json.load(response)
        if response.status < 300:
            return answer
        if method == "GET" or not BROKEN_CONNECTION.search(answer["message"]):
            raise Failure(f"{method} {self._path}{path} got HTTP {response.status}: {answer['message']}")
        self.broken_writes.append((begun, time.monotonic()))
        return None

    def _write(self, writer: int) -> None:
        connection = self._plane.connect()
        field = "stringData" if self.kind == "secrets" else "data"
        names: list[str] = []
        number = 0
        while not self._is_over.wait(0.01):
            number += 1
            name = f"object-{writer}-{number}"
            resource: Json = {"metadata": {"name": name}, field: {"text": "a" * OBJECT_BYTES}}
            if (created := self._call(connection, "POST", "", resource)) is None:
                continue
            self.acknowledged.append(event_of("ADDED", created))
            names.append(name)
            resource = {"metadata": created["metadata"], field: {"text": "b" * OBJECT_BYTES}}
            if updated := self._call(connection, "PUT", f"/{name}", resource):
                self.acknowledged.append(event_of("MODIFIED", updated))
            if len(names) > OBJECTS_MAX and self._call(connection, "DELETE", f"/{(oldest := names.pop(0))}"):
                self.acknowledged.append(Event(0, "DELETED", oldest))

    def _watch(self) -> None:
        while True:
            version = self.events[-1].version if self.events else self.first_version
            with contextlib.closing(self._plane.connect()) as connection:
                connection.request("GET", f"{self._path}?watch=true&resourceVersion={version}")
                for line in connection.getresponse():
                    message = json.loads(line)
                    if message.get("type") not in ("ADDED", "MODIFIED", "DELETED"):
                        raise Failure(f"the watch of {self.kind} from version {version} failed: {message}")
                    self.events.append(event_of(message["type"], message["object"]))

    def _list(self, connection: http.client.HTTPConnection) -> tuple[int, dict[str, int]]:
        versions: dict[str, int] = {}
        token = ""
        while page := self._call(connection, "GET", f"?limit={PAGE_OBJECTS}&continue={token}"):
            versions |= {item["metadata"]["name"]: int(item["metadata"]["resourceVersion"]) for item in page["items"]}
            if not (token := page["metadata"].get("continue")):
                return int(page["metadata"]["resourceVersion"]), versions
        raise Failure(f"a page of {self.kind} is empty")

    def _list_often(self) -> None:
        connection = self._plane.connect()
        while not self._is_over.wait(0.5):
            self.lists.append(self._list(connection))

    def raise_errors(self) -> None:
        if self._errors:
            raise self._errors[0]

    def await_progress(self) -> None:
        """Waits for a hundred further events and a list."""
        events, lists = len(self.events), len(self.lists)
        wait_for(lambda: self._errors or (len(self.events) > events + 100 and len(self.lists) > lists),
                 f"{self.kind} are written, watched and listed")
        self.raise_errors()

    def finish(self) -> set[str]:
        """Ends the load, verifies it, and returns the names of the remaining objects."""
        self._is_over.set()
        for thread in self._threads:
            thread.join()
        self.raise_errors()
        connection = self._plane.connect()
        self.lists.append(self._list(connection))
        names = set(self.lists[-1][1])
        # All earlier events precede that of this object.
        self._call(connection, "POST", "", {"metadata": {"name": "last"}})
        wait_for(lambda: self._errors or self.events[-1].name == "last", f"the last event of {self.kind} arrives")
        self.raise_errors()
        self._verify()
        return names | {"last"}

    def _verify(self) -> None:
        for begun, ended in self.broken_writes:
            if not any(begun <= dead and signalled <= ended for signalled, dead in self.kills):
                raise Failure(f"a write of {self.kind} got HTTP 500 although no member was being killed")
        for earlier, later in zip(self.events, self.events[1:]):
            if earlier.version >= later.version:
                raise Failure(f"the watch of {self.kind} reported {later} after {earlier}")
        seen = {event._replace(version=0) if event.type == "DELETED" else event for event in self.events}
        if lost := [event for event in self.acknowledged if event not in seen]:
            raise Failure(f"the watch of {self.kind} lost {len(lost)} events, the first of them {lost[0]}")
        for version, listed in self.lists:
            newest = {event.name: event for event in self.events if event.version <= version}
            watched = {name: event.version for name, event in newest.items() if event.type != "DELETED"}
            if difference := sorted(listed.items() ^ watched.items()):
                raise Failure(f"the list of {self.kind} at version {version} and the watch differ in {difference[:5]}")
