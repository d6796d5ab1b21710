#!/usr/bin/env python3
"""Joins C++ sources into a few translation units for a unity build. See README.md."""

import argparse
import functools
import re
import sys
from collections.abc import Callable
from pathlib import Path

ANONYMOUS = re.compile(r"^namespace \{$(.*?)^\}  // namespace$", re.MULTILINE | re.DOTALL)
# These patterns rely on clang-format, which starts every declaration at namespace scope in the first column.
TYPE = re.compile(r"^(?:struct|class|union|enum(?: class)?|using|concept) (\w+)\b(?!::)", re.MULTILINE)
ALIAS = re.compile(r"^(?:using|namespace) (\w+) = ([^;]+);", re.MULTILINE)
FUNCTION_OR_VARIABLE = re.compile(r"^(?!using|static_assert|template|struct|class|enum)\w[^=({;\n]*? [*&]*(\w+)"
                                  r"(?:\[\w*\])?(?: =|[({;])", re.MULTILINE)


def local_code(text: str) -> str:
    """Returns the content of a source's anonymous namespaces."""
    return "\n".join(ANONYMOUS.findall(text))


def declared_names(code: str) -> set[str]:
    """Returns the names that `code` declares at namespace scope."""
    # Remove template arguments that contain parentheses, because the patterns would take those for a parameter list.
    code = re.sub(r"<[^<>\n]*\([^<>\n]*>", "<>", code)
    return set(TYPE.findall(code)) | set(FUNCTION_OR_VARIABLE.findall(code))


@functools.cache
def local_names(text: str) -> set[str]:
    """Returns the names that a source declares in its anonymous namespaces."""
    return declared_names(local_code(text))


def clashing_names(one: str, other: str) -> set[str]:
    """Returns the file-local names that two sources both declare. C++ allows an identical alias to be repeated."""
    shared = local_names(one) & local_names(other)
    if not shared:
        return set()
    return shared - {name for name, _ in set(ALIAS.findall(one)) & set(ALIAS.findall(other))}


def partition(texts: dict[str, str], count: int,
              conflict: Callable[[str, str], bool] = lambda path, other: False) -> list[list[str]]:
    """Distributes sources over parts so that no part declares a file-local name twice, or has two that `conflict`.

    Returns more than `count` parts if the names require it.
    """
    clashes = {path: {other for other in texts
                      if other != path and (clashing_names(text, texts[other]) or conflict(path, other))}
               for path, text in texts.items()}
    capacity = -(-len(texts) // count)
    parts: list[list[str]] = [[] for _ in range(count)]
    for path in sorted(texts, key=lambda path: -len(clashes[path])):
        free = [part for part in parts if not clashes[path].intersection(part)]
        if free:
            next((part for part in free if len(part) < capacity), free[0]).append(path)
        else:
            parts.append([path])
    return [sorted(part) for part in parts]


def isolate(path: str, text: str) -> str:
    """Wraps a test's anonymous namespaces in a namespace of its own, without changing line numbers."""
    name = re.sub(r"\W", "_", path)
    return ANONYMOUS.sub(lambda block: f"namespace {name} {{ namespace {{{block[1]}}} }}", text)


def isolate_proto(number: int, text: str) -> str:
    """Renames the two static tables that have the same names in every source of protoc."""
    return re.sub(r"\b(schemas|file_default_instances)\b", rf"\1_{number}", text)


def join(texts: dict[str, str], paths: list[str]) -> str:
    """Concatenates sources. Diagnostics, __FILE__ and coverage still name the original files."""
    joined = "".join(f'#line 1 "{path}"\n{texts[path]}\n' for path in paths)
    # After a #line directive, g++ treats the code as if it came from a header. It then warns about any class that
    # has a member of a file-local type, so that warning is disabled.
    return '#pragma GCC diagnostic ignored "-Wsubobject-linkage"\n' + joined


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kind", choices=["libraries", "tests", "protos"])
    parser.add_argument("sources", nargs="+")
    parser.add_argument("--parts", nargs="+", required=True, help="the files to write")
    arguments = parser.parse_args()
    texts = {path: Path(path).read_text(encoding="utf-8") for path in arguments.sources}
    if arguments.kind == "tests":
        texts = {path: isolate(path, text) for path, text in texts.items()}
        parts = [list(texts)]
    elif arguments.kind == "protos":
        texts = {path: isolate_proto(number, text) for number, (path, text) in enumerate(texts.items())}
        parts = [list(texts)]
    else:
        parts = partition(texts, len(arguments.parts))
    for path in (path for part in parts[len(arguments.parts):] for path in part):
        names = {name for other in texts if other != path for name in clashing_names(texts[path], texts[other])}
        shared = ", ".join(sorted(names))
        sys.exit(f"{path}: other sources of its library also declare {shared}; rename these, or raise the "
                 "library's extra_parts")
    for output, part in zip(arguments.parts, parts):
        Path(output).write_text(join(texts, part), encoding="utf-8")


if __name__ == "__main__":
    main()
