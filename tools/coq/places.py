"""Describes what a C++ expression denotes: a value, a place in a variable, or something that can be called."""
from __future__ import annotations

import dataclasses
from typing import Optional, Union

from coq.declarations import Type
from coq.syntax import Node

# A Path is a variable followed by field names, ELEMENT, CONTENT or SIZE. ELEMENT stands for any element.
Path = tuple[str, ...]
ELEMENT, CONTENT, SIZE = "[]", "*", "size()"


def starts_with(path: Path, prefix: Path) -> bool:
    return path[:len(prefix)] == prefix


def overlap(a: Path, b: Path) -> bool:
    return starts_with(a, b) or starts_with(b, a)


def show(path: Path) -> str:
    return ".".join(path)


@dataclasses.dataclass(frozen=True)
class Step:
    """A Step leads from a value of type `outer` to a part of it."""

    name: str
    outer: Type
    index: str = ""


@dataclasses.dataclass(frozen=True)
class Place:
    """A Place is what a reference refers to.

    If `origin` is None, `root` is a variable. Otherwise `root` is a term that cannot be assigned: a copy of the data at
    `origin`, or a temporary if `origin` is empty. `born` is the time at which the place was last known to be valid.
    """

    root: str
    type: Type
    steps: tuple[Step, ...] = ()
    origin: Optional[Path] = None
    born: int = 0

    @property
    def path(self) -> Path:
        if self.origin == ():
            return ()
        return (self.origin or (self.root,)) + tuple(step.name for step in self.steps)

    def is_same(self, other: Place) -> bool:
        return (self.root, self.steps) == (other.root, other.steps)


@dataclasses.dataclass(frozen=True)
class Value:
    """A pointer or iterator is an index into the vector `base`. `edge` says if it is the vector's begin or end."""

    term: str
    type: Type
    base: Optional[Place] = None
    born: int = 0
    edge: str = ""
    literals: Optional[tuple[str, tuple[int, ...]]] = None  # The term is this format, filled with these integers.


@dataclasses.dataclass(frozen=True)
class Closure:
    node: Node
    bindings: dict[str, Meaning]


@dataclasses.dataclass(frozen=True)
class Visitor:
    """A Visitor is an instance of a struct that has only references as members."""

    node: Node
    members: dict[str, Place]


Meaning = Union[Value, Place, Closure, Visitor]
