"""A Raft behind the adapter protocol, with a switch for each design or mistake that designs_test.py tries.

Usage: designs_adapter.py [SWITCH...] [+FEATURE...]. The greeting has `reuse`, and each FEATURE.

  commit-half   Half of an even number of voters commit, once a majority has committed the term and the voters.
  commit-alone  The leader commits alone, which is a mistake.
  elect-half    Half of an even number of voters elect a leader, which is a mistake.
  end           A node ends for good once it knows that its removal is committed.
  end-early     A node ends for good as soon as its log has its removal, which is a mistake.
  flush         Records are written, and then flushed.
  flush-late    The flush comes after the messages of the response, which is a mistake.
  no-flush      Records are written, and never flushed, which is a mistake.
  flush-last    Like flush-late, but only for entries.
  per-process   The timeouts also depend on the number of starts before this process's.
  remember      The timeouts also depend on the earlier boots of the process, which is a mistake with `reuse`.
  unseeded      The timeouts also depend on the number of boots in all processes, so that no run repeats.

If the variable CENSUS names a file, each process appends a line to it for its start, each boot, and its exit.
"""
import json
import os
import random
import sys
from typing import Any

SWITCHES = set(sys.argv[1:])
CENSUS = os.environ.get("CENSUS", os.devnull)

# An entry has a term, a kind and a value, as its record has.
Entry = list[Any]


def count(event: str) -> None:
    with open(CENSUS, "a") as census:
        census.write(event + "\n")


def nodes_in(members: str) -> set[int]:
    return {int(node) for node in members.split(",")}


class Node:
    def __init__(self, now: int, me: int, seed: int, founders: str, records: list[list[str]]) -> None:
        if "unseeded" in SWITCHES:
            with open(CENSUS) as census:
                seed += census.read().count("boot")
        self.me, self.now, self.random = me, now, random.Random(seed)
        self.term = self.vote = self.commit = self.applied = 0
        self.role, self.has_ended = "follower", False
        self.log: list[Entry] = [[0, "members", founders]]
        self.changes = [0]  # These are the indexes of the configurations.
        self.votes: set[int] = set()
        self.matched: dict[int, int] = {}
        self.sent: dict[int, int] = {}
        self.requests: dict[tuple[int, int], str] = {}
        for record in records:
            if record[0] == "term":
                self.term, self.vote = int(record[1]), int(record[2])
            else:
                self.place(int(record[1]), [int(record[2]), record[3], record[4]])
        self.wait()

    def voters(self, change: int = -1) -> set[int]:
        return nodes_in(self.log[self.changes[change]][2])

    def wait(self) -> None:
        self.wake = self.now + self.random.randint(1000, 2000)

    def store(self, *record: object) -> None:
        print("write" if SWITCHES & {"flush", "flush-late", "flush-last", "no-flush"} else "put", *record)
        if "flush" in SWITCHES or ("flush-last" in SWITCHES and record[0] == "term"):
            print("flush")

    def place(self, index: int, entry: Entry) -> None:
        self.log[index:] = [entry]
        self.changes = [at for at in self.changes if at < index] + [index] * (entry[1] == "members")

    def append(self, index: int, entry: Entry) -> None:
        self.place(index, entry)
        self.store("entry", index, *entry)

    def enter(self, term: int, vote: int) -> None:
        self.term, self.vote = term, vote
        self.store("term", term, vote)

    def send(self, to: int, kind: str, *fields: object) -> None:
        print("send", to, json.dumps([kind, self.term, *fields], separators=(",", ":")), kind)

    def replicate(self, to: int) -> None:
        after = self.sent.setdefault(to, len(self.log) - 1)
        self.send(to, "entries", after, self.log[after][0], self.log[after + 1:after + 50], self.commit)

    def broadcast(self) -> None:
        # Former voters get entries too, so that they learn of their removal.
        for node in sorted(set().union(*map(self.voters, range(len(self.changes)))) - {self.me}):
            self.replicate(node)
        self.wake = self.now + 400

    def tick(self) -> None:
        if self.role == "leader":
            return self.broadcast()
        self.wait()
        if self.me in self.voters() or (self.changes[-1] > self.commit and self.me in self.voters(-2)):
            self.role, self.votes = "candidate", {self.me}
            self.enter(self.term + 1, self.me)
            for node in sorted(self.voters() - {self.me}):
                self.send(node, "ballot", self.log[-1][0], len(self.log))

    def receive(self, sender: int, kind: str, term: int, *fields: Any) -> None:
        if term > self.term:
            self.role = "follower"
            self.enter(term, 0)
        if term < self.term:
            if kind != "stale":
                self.send(sender, "stale")
        elif kind == "ballot" and self.vote in (0, sender) and fields >= (self.log[-1][0], len(self.log)):
            self.enter(term, sender)
            self.wait()
            self.send(sender, "vote")
        elif kind == "vote":
            self.votes.add(sender)
        elif kind == "entries":
            self.follow(sender, *fields)
        elif kind == "stored" and self.role == "leader":
            self.sent[sender] = self.matched[sender] = max(self.matched.get(sender, 0), fields[0])
        elif kind == "gap" and self.role == "leader":
            self.sent[sender] = min(fields[0], len(self.log) - 1)

    def follow(self, leader: int, after: int, after_term: int, entries: list[Entry], commit: int) -> None:
        self.role = "follower"
        self.wait()
        if after >= len(self.log) or self.log[after][0] != after_term:
            return self.send(leader, "gap", self.commit)
        for index, entry in enumerate(entries, after + 1):
            if self.log[index:index + 1] != [entry]:
                self.append(index, entry)
        self.commit = max(self.commit, min(commit, after + len(entries)))
        self.send(leader, "stored", after + len(entries))

    def is_settled(self) -> bool:
        return bool(self.log[self.commit][0] == self.term) and self.changes[-1] <= self.commit

    def propose(self, request: str, command: str) -> None:
        if self.role != "leader":
            return print("done", request, "refused")
        self.requests[len(self.log), self.term] = request
        self.append(len(self.log), [self.term, "command", command])
        self.broadcast()

    def change(self, kind: str, node: int) -> None:
        voters = self.voters() | {node} if kind == "voter" else self.voters() - {node}
        if self.role == "leader" and self.is_settled() and voters != self.voters():
            self.append(len(self.log), [self.term, "members", ",".join(map(str, sorted(voters)))])
            self.broadcast()

    def lead(self) -> None:
        voters = self.voters()
        majority, half = len(voters) // 2 + 1, (len(voters) + 1) // 2
        if self.role == "candidate" and len(self.votes & voters) >= (half if "elect-half" in SWITCHES else majority):
            self.role, self.matched, self.sent = "leader", {}, {}
            self.append(len(self.log), [self.term, "noop", "-"])
            self.broadcast()
        if self.role != "leader":
            return
        self.matched[self.me] = len(self.log) - 1
        copies = half if "commit-half" in SWITCHES and self.is_settled() else majority
        index = sorted(self.matched.get(node, 0) for node in voters)[-1 if "commit-alone" in SWITCHES else -copies]
        if index > self.commit and self.log[index][0] == self.term:
            self.commit = index
        if self.me not in voters and self.changes[-1] <= self.commit:
            self.broadcast()
            self.role = "follower"

    def respond(self) -> None:
        self.lead()
        for self.applied in range(self.applied + 1, self.commit + 1):
            term, kind, value = self.log[self.applied]
            if kind == "command":
                print("apply", self.applied, value)
            if (self.applied, term) in self.requests:
                print("done", self.requests.pop((self.applied, term)), "ok")
        if SWITCHES & {"flush-late", "flush-last"}:
            print("flush")
        known = [at for at in self.changes if at <= self.commit or "end-early" in SWITCHES]
        was_voter = [self.me in nodes_in(self.log[at][2]) for at in known]
        if SWITCHES & {"end", "end-early"} and any(was_voter) and not was_voter[-1]:
            self.has_ended = True
            if "+removal-ends" in SWITCHES:
                print("end")


def main() -> None:
    count("start")
    print("lockstep-adapter 1 designs reuse", *(word[1:] for word in sys.argv if word.startswith("+")), flush=True)
    nodes: dict[str, Node] = {}
    boots = 0
    if "per-process" in SWITCHES:
        with open(CENSUS) as census:
            boots = census.read().count("start")
    for line in sys.stdin:
        words = line.split()
        name = words.pop(0) if "+one-process" in SWITCHES else ""
        verb, now, *rest = words
        if verb == "boot":
            count("boot")
            records = [sys.stdin.readline().split() for _ in range(int(rest[4]))]
            nodes[name] = Node(int(now), int(rest[0]), int(rest[1]) + boots, rest[3], records)
            boots += "remember" in SWITCHES
        node = nodes[name]
        node.now = int(now)
        if node.has_ended:
            node.wake = node.now + 1_000_000
        else:
            if verb == "tick" and node.now >= node.wake:
                node.tick()
            elif verb == "receive":
                node.receive(int(rest[0]), *json.loads(rest[1]))
            elif verb == "propose":
                node.propose(*rest)
            elif verb == "change":
                node.change(rest[0], int(rest[1]))
            node.respond()
        print("state", node.term, node.role, node.commit, node.wake, flush=True)
    count("exit")


if __name__ == "__main__":
    main()
