"""Reads clang's syntax tree of the core."""
import functools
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
# Clang prints a type as it is written, and a library writes its own types without their namespace.
LIBRARY_SCOPES = {"basic_string": "std", "optional": "std", "variant": "std", "vector": "std",
                  "__all_of_fn": "std::ranges", "InlinedVector": "absl", "Status": "absl", "StatusOr": "absl"}


class Unsupported(Exception):
    """The source is outside the subset of C++ that the translator understands."""

    def __init__(self, what: str, where: str = "") -> None:
        super().__init__(what)
        self.where = where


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


@functools.cache
def with_library_scopes(text: str) -> str:
    return re.sub(rf"(?<![\w:])({'|'.join(LIBRARY_SCOPES)})\b", lambda name: f"{LIBRARY_SCOPES[name[0]]}::{name[0]}",
                  text)


def spelled_type(node: Node) -> str:
    return with_library_scopes(node["type"].get("desugaredQualType", node["type"]["qualType"]))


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


def file_of(node: Node) -> str:
    return location(node).split(":")[0]


@functools.cache
def visible_files(root: pathlib.Path, name: str) -> frozenset[str]:
    """Returns the file `name`, and the headers of core/ that it includes, directly or not."""
    included = re.findall(r'^#include "(core/\w+\.h)"', (root / name).read_text(), re.MULTILINE)
    return frozenset({name}).union(*(visible_files(root, header) for header in included))


def site(node: Node, kind: str = "") -> str:
    """Returns the line and kind of a branch, and the offsets that distinguish it from others in that line."""
    begin, end = (edge.get("expansionLoc", edge) for edge in (node["range"]["begin"], node["range"]["end"]))
    return f"{location(node)} {kind or node.get('opcode', node['kind'])}@{begin['offset']}-{end['offset']}"


def source_text(root: pathlib.Path, node: Node) -> str:
    """Returns the node as it is written, or nothing if it is not written in one file of core/."""
    begin, end = (edge.get("spellingLoc", edge) for edge in (node["range"]["begin"], node["range"]["end"]))
    first, last = (edge.get("where", "").split(":")[0] for edge in (begin, end))
    if first != last or not first.startswith("core/"):
        return ""
    return str((root / first).read_bytes()[begin["offset"]:end["past"]], "utf-8")


def files_of_core(root: pathlib.Path) -> list[pathlib.Path]:
    paths = [*root.glob("core/*.cc"), *root.glob("core/*.h")]
    return [path for path in paths if not path.stem.endswith(("_test", "_benchmark"))]


def require_nothing_outside(root: pathlib.Path, namespaces: list[Node]) -> None:
    """Refuses declarations that the tree omits, because their use would be taken for a use of the library."""
    texts = {f"core/{path.name}": bytearray(path.read_bytes()) for path in files_of_core(root)}
    for namespace in namespaces:
        text = texts.get(file_of(namespace))
        if text is not None and (namespace["kind"], namespace["name"]) == ("NamespaceDecl", "lockstep"):
            inside = slice(namespace["range"]["begin"]["offset"], namespace["range"]["end"]["past"])
            text[inside] = re.sub(rb".", b" ", text[inside])
    for name, text in texts.items():
        # These patterns match space, a comment, and a directive with its continuation lines.
        for token in re.finditer(rb"\s+|//.*|#(.*\\\n)*.*|(?P<code>.)", text):
            if token["code"]:
                line = text.count(b"\n", 0, token.start()) + 1
                raise Unsupported("code outside the namespace lockstep", f"{name}:{line}")


def require_nothing_misread(node: Node) -> None:
    """Refuses constructs that look like supported ones in the tree, even in code that the translation skips."""
    is_method = node.get("kind") == "CXXMethodDecl"
    if node.get("explicitObjectParameter"):
        raise Unsupported("an explicit object parameter", location(node))
    if node.get("isConsteval"):
        raise Unsupported("if consteval", location(node))
    if node.get("kind") == "CXXAssumeAttr":
        raise Unsupported("an assumption", location(node))
    if is_method and node["name"] in ("operator()", "operator[]") and node.get("storageClass") == "static":
        raise Unsupported(f"a static {node['name']}", location(node))
    for child in node.get("inner", []):
        require_nothing_misread(child)
    if is_method and node["name"] == "operator[]" and len(children_of_kind(node, "ParmVarDecl")) != 1:
        raise Unsupported("a subscript that does not have exactly one index", location(node))


def dump_tree(root: pathlib.Path) -> str:
    """Parses the sources and headers in root/core as one translation unit."""
    for path in files_of_core(root):
        for number, line in enumerate(path.read_text().splitlines(), 1):
            if re.match(r"\s*#\s*if(?!ndef LOCKSTEP_CORE_\w+_H_$)", line):
                raise Unsupported("conditional compilation", f"core/{path.name}:{number}")
            if re.match(r"\s*#\s*(define|undef) (?!LOCKSTEP_CORE_\w+_H_$)", line) and path.name != "check.h":
                raise Unsupported("a macro outside check.h", f"core/{path.name}:{number}")
            # GCC obeys this spelling of [[assume]], but Clang leaves it out of the tree.
            if re.search(r"\b_*gnu_*\s*:.*assume", line):
                raise Unsupported("an assumption", f"core/{path.name}:{number}")
    # The file step.cc comes first, because a private function of read.cc would hide its struct Refuse.
    sources = sorted(files_of_core(root), key=lambda path: (path.name != "step.cc", path.suffix, path.name))
    # Clang must read the standard library of the compiler that builds the project.
    libgcc = subprocess.check_output(["g++", "-print-libgcc-file-name"], text=True).strip()
    command = ["clang++-22", "-std=c++23", f"--gcc-install-dir={pathlib.Path(libgcc).resolve().parent}", "-I.",
               "-fsyntax-only", "-w", "-Xclang", "-ast-dump=json", "-Xclang", "-ast-dump-filter=lockstep", "-x", "c++",
               "-"]
    unit = "".join(f'#include "core/{path.name}"\n' for path in sources)
    return subprocess.run(command, input=unit, cwd=root, text=True, stdout=subprocess.PIPE, check=True).stdout


def parse_tree(text: str) -> list[Node]:
    # Clang omits a location's file and line if they equal those of the previous location.
    last = {"file": "", "line": 0}

    def complete(node: Node) -> Node:
        if "offset" not in node:
            return node
        last.update((key, node[key]) for key in ("file", "line") if key in node)
        return {"where": f"{last['file']}:{last['line']}".removeprefix("./"), "offset": node["offset"],
                "past": node["offset"] + node["tokLen"]}

    decoder, namespaces, at = json.JSONDecoder(object_hook=complete), [], 0
    while (at := text.find("{", at)) >= 0:
        namespace, at = decoder.raw_decode(text, at)
        namespaces.append(namespace)
    return namespaces
