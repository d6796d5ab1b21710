"""Reads clang's syntax tree of the core."""
import json
import pathlib
import re
import subprocess
from typing import Any, Iterator

Node = dict[str, Any]

# These nodes only wrap their one child.
WRAPPERS = {"ExprWithCleanups", "MaterializeTemporaryExpr", "CXXBindTemporaryExpr", "ParenExpr", "ConstantExpr",
            "CXXRewrittenBinaryOperator"}
CASTS = {"ImplicitCastExpr", "CXXFunctionalCastExpr", "CXXStaticCastExpr"}


class Unsupported(Exception):
    """The source is outside the subset of C++ that the translator understands."""

    where = ""


def children(node: Node) -> list[Node]:
    return [child for child in node.get("inner", []) if not child.get("kind", "").endswith(("Comment", "Attr"))]


def children_of_kind(node: Node, kind: str) -> list[Node]:
    return [child for child in children(node) if child.get("kind") == kind]


def descendants(node: Node) -> Iterator[Node]:
    yield node
    for child in children(node):
        yield from descendants(child)


def unwrapped(node: Node) -> Node:
    return unwrapped(children(node)[0]) if node["kind"] in WRAPPERS | CASTS else node


def spelled_type(node: Node) -> str:
    return str(node["type"].get("desugaredQualType", node["type"]["qualType"]))


def is_reference(declaration: Node) -> bool:
    return spelled_type(declaration).endswith("&") and not spelled_type(declaration).endswith("&&")


def is_choice(node: Node) -> bool:
    """Returns true for `?:`, std::min or std::max, if the result is one of the operands and not its value."""
    while node["kind"] in ("ParenExpr", "ExprWithCleanups") or node.get("castKind") == "NoOp":
        node = children(node)[0]
    callee = unwrapped(children(node)[0]).get("referencedDecl", {}) if node["kind"] == "CallExpr" else {}
    return node.get("valueCategory") == "lvalue" and (
        node["kind"] == "ConditionalOperator" or callee.get("name") in ("min", "max"))


def location(node: Node) -> str:
    begin = node.get("range", {}).get("begin", {})
    return str(begin.get("expansionLoc", begin).get("where", ""))


def dump_tree(root: pathlib.Path) -> str:
    """Parses the sources in root/core as one translation unit."""
    sources = [path for path in root.glob("core/*.cc") if not path.stem.endswith(("_test", "_benchmark"))]
    for path in [*sources, *root.glob("core/*.h")]:
        for number, line in enumerate(path.read_text().splitlines(), 1):
            if re.match(r"\s*#\s*if(?!ndef LOCKSTEP_CORE_\w+_H_$)", line):
                error = Unsupported("conditional compilation")
                error.where = f"core/{path.name}:{number}"
                raise error
    # The file step.cc comes first, because a private function of read.cc would hide its struct Refuse.
    sources.sort(key=lambda path: (path.name != "step.cc", path.name))
    command = ["clang++", "-std=c++20", "-I.", "-fsyntax-only", "-w", "-Xclang", "-ast-dump=json", "-Xclang",
               "-ast-dump-filter=lockstep", "-x", "c++", "-"]
    unit = "".join(f'#include "core/{path.name}"\n' for path in sources)
    return subprocess.run(command, input=unit, cwd=root, text=True, stdout=subprocess.PIPE, check=True).stdout


def parse_tree(text: str) -> list[Node]:
    # Clang omits a location's file and line if they equal those of the previous location.
    last = {"file": "", "line": 0}

    def complete(node: Node) -> Node:
        if "offset" not in node:
            return node
        last.update((key, node[key]) for key in ("file", "line") if key in node)
        return {"where": f"{last['file']}:{last['line']}".removeprefix("./"), "offset": node["offset"]}

    decoder, namespaces, at = json.JSONDecoder(object_hook=complete), [], 0
    while (at := text.find("{", at)) >= 0:
        namespace, at = decoder.raw_decode(text, at)
        namespaces.append(namespace)
    return namespaces
