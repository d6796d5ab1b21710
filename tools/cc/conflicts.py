"""Predicts whether sources of different packages can share a translation unit, from the names that each of them sees.

The prediction reads the text alone, so it can be wrong either way. That costs the linter time, but no finding.
"""

import dataclasses
import functools
import re
from pathlib import Path

from cc import unity

NAMESPACE = re.compile(r"^namespace ([\w:]+) \{$(.*?)^\}  // namespace \1$", re.MULTILINE | re.DOTALL)
DEFINED_TYPE = re.compile(r"^(?:struct|class|enum class) (\w+)\b(?!::).*\{", re.MULTILINE)


@dataclasses.dataclass(frozen=True)
class Names:
    """These are qualified names at namespace scope. Anonymous namespaces do not count in the qualification."""

    own: frozenset[str]  # The source declares these, and its headers do not.
    unshared: frozenset[str]  # These are the own names without the aliases, which another source may repeat.
    included: frozenset[str]
    types: dict[str, str]  # Maps each type that a header defines to that header.
    hiding: frozenset[str]  # A declaration of one of these would hide a name that the source uses.


def as_aliases(text: str) -> str:
    """Rewrites using-declarations as aliases, so that unity's patterns see the names that they introduce."""
    return re.sub(r"^using (\S+::(\w+));", r"using \2 = \1;", text, flags=re.MULTILINE)


def by_namespace(text: str, prefix: str = "") -> list[tuple[str, str]]:
    """Splits `text` into the code of each named namespace, with the prefix that qualifies its names."""
    inner = [part for name, code in NAMESPACE.findall(text) for part in by_namespace(code, f"{prefix}{name}::")]
    return [(prefix, NAMESPACE.sub("", text)), *inner]


def qualified_names(text: str) -> frozenset[str]:
    return frozenset(prefix + name for prefix, code in by_namespace(text) for name in unity.declared_names(code))


@functools.cache
def read_header(path: str) -> tuple[frozenset[str], frozenset[str]]:
    """Returns the names that a header declares, and the types that it defines."""
    text = as_aliases(Path(path).read_text(encoding="utf-8"))
    types = frozenset(prefix + name for prefix, code in by_namespace(text) for name in DEFINED_TYPE.findall(code))
    return qualified_names(text), types


@functools.cache
def direct_headers(path: str) -> frozenset[str]:
    included = re.findall(r'^#include "(.*)"', Path(path).read_text(encoding="utf-8"), re.MULTILINE)
    return frozenset(found for name in included for found in (name, f"include/{name}") if Path(found).is_file())


def headers_of(path: str) -> set[str]:
    """Returns the repository's headers that a file includes, directly or not."""
    headers: set[str] = set()
    new = set(direct_headers(path))
    while new:
        headers |= new
        new = {header for parent in new for header in direct_headers(parent)} - headers
    return headers


def visible_code(source: str) -> str:
    """Returns the code of a source without the parts that unity.isolate hides from the other sources."""
    text = Path(source).read_text(encoding="utf-8")
    return as_aliases(unity.ANONYMOUS.sub("", text) if source.endswith("_test.cc") else text)


def uses_namespace(source: str) -> bool:
    """Returns true if a source has a using-directive, which can make any name of a later source ambiguous."""
    return "\nusing namespace " in visible_code(source)


def hiding_names(text: str, visible: frozenset[str]) -> frozenset[str]:
    """Returns the names that a lookup from the code in `text` tries before it finds one of `visible`."""
    hiding: set[str] = set()
    for prefix, code in by_namespace(text):
        parts = prefix.split("::")[:-1]
        scopes = ["".join(part + "::" for part in parts[:depth]) for depth in range(len(parts), -1, -1)]
        for word in set(re.findall(r"(?<![\w.:>])[A-Za-z]\w*", re.sub(r"//.*", "", code))):
            found = next((i for i, scope in enumerate(scopes) if scope + word in visible), 0)
            hiding.update(scope + word for scope in scopes[:found])
    return frozenset(hiding)


@functools.cache
def names_of(source: str) -> Names:
    text = visible_code(source)
    headers = {header: read_header(header) for header in headers_of(source)}
    included = frozenset(name for names, _ in headers.values() for name in names)
    types = {name: header for header, (_, defined) in headers.items() for name in defined}
    unshared = qualified_names(unity.ALIAS.sub("", text)) - included - {"main"}
    hiding = hiding_names(Path(source).read_text(encoding="utf-8"), included | qualified_names(text))
    return Names(qualified_names(text) - included, unshared, included, types, hiding)


def conflict(one: str, other: str) -> bool:
    """Returns true if a name would have two meanings in a translation unit with both sources."""
    first, second = names_of(one), names_of(other)
    if first.unshared & second.unshared:
        return True
    for a, b in (first, second), (second, first):
        if a.own & b.included or a.hiding & b.own or a.hiding & b.included:
            return True
    return any(first.types[name] != second.types[name] for name in first.types.keys() & second.types.keys())
