"""Indexes the declarations of the core, and gives each of its types a counterpart in Coq."""
from __future__ import annotations

import dataclasses
import itertools
import re
from typing import Callable, Optional

from coq.syntax import (LIBRARY_SCOPES, Node, Unsupported, children, children_of_kind, descendants, file_of,
                        is_reference, location, spelled_type)


@dataclasses.dataclass(frozen=True)
class Type:
    """The name of an integer type is that of its range, such as u64. A function's last argument is its result."""

    kind: str
    name: str = ""
    arguments: tuple[Type, ...] = ()

    @property
    def element(self) -> Type:
        return self.arguments[0]

    def __str__(self) -> str:
        if self.kind in ("list", "option"):
            return f"({self.kind} {self.element})"
        if self.kind == "function":
            return "(" + " -> ".join(map(str, self.arguments[:-1])) + f" -> outcome {self.arguments[-1]})"
        return {"unsigned": "N", "signed": "Z", "iterator": "N", "pointer": "(option N)"}.get(self.kind, self.name)


BOOL, UNIT, STATUS = Type("bool", "bool"), Type("unit", "unit"), Type("status", "bool")
U64, I64 = Type("unsigned", "u64"), Type("signed", "i64")
POINTER, ITERATOR = Type("pointer"), Type("iterator")
RANGES = {"u32": (0, 2**32 - 1), "u64": (0, 2**64 - 1), "i32": (-2**31, 2**31 - 1), "i64": (-2**63, 2**63 - 1)}
BUILT_IN = {"bool": BOOL, "void": UNIT, "absl::Status": STATUS, "unsigned long": U64, "long": I64,
            "unsigned int": Type("unsigned", "u32"), "int": Type("signed", "i32"),
            "std::basic_string<char>": Type("list", "", (Type("unsigned", "u32"),))}
TEMPLATES = {"std::vector": "list", "absl::InlinedVector": "list", "std::optional": "option",
             "absl::StatusOr": "option"}


def split_arguments(text: str) -> list[str]:
    parts, depth = [""], 0
    for character in text:
        depth += (character == "<") - (character == ">")
        if character == "," and depth == 0:
            parts.append("")
        else:
            parts[-1] += character
    return parts


def plain_name(text: str) -> str:
    return re.sub(r"\bconst\b|\blockstep::|\(anonymous namespace\)::|&", "", text).strip()


def has_body(function: Node) -> bool:
    return bool(children_of_kind(function, "CompoundStmt"))


def is_generated(function: Node) -> bool:
    return bool(function.get("isImplicit")) or function.get("explicitlyDefaulted") == "default"


class Declarations:
    def __init__(self, namespaces: list[Node]) -> None:
        self.types: dict[str, Node] = {}
        self.constants: dict[str, Node] = {}
        self.functions: dict[str, Node] = {}  # This maps the id of every declaration to the definition.
        self.owners: dict[str, str] = {}
        self.previous: dict[str, str] = {}
        self.homes: dict[str, set[str]] = {}  # These files declare a function or a constant.
        self.scopes: dict[str, tuple[str, Node]] = {}  # The names in each declaration are looked up from this scope.
        for namespace in namespaces:
            self.index(namespace, "", "")
        for inner, outer in itertools.product(self.types, repeat=2):
            if inner.endswith("::" + outer):
                self.require_qualified(outer, inner.removesuffix(outer))

    def full_name(self, name: str) -> str:
        """Clang prints a type as it is written. Adds the scope that `name` omits, if there is only one candidate."""
        if name in self.types:
            return name
        candidates = [full for full in self.types if full.endswith("::" + name)]
        return candidates[0] if len(candidates) == 1 else name

    def require_qualified(self, name: str, hiding_scope: str) -> None:
        """Refuses `name` where it means a type of `hiding_scope`, because `full_name` takes it for the outer type."""
        for scope, declaration in self.scopes.values():
            for node in descendants(declaration) if scope.startswith(hiding_scope) else ():
                if "type" in node and re.search(rf"(?<![\w:]){name}\b", spelled_type(node)):
                    raise Unsupported(f"the type {hiding_scope}{name} without its scope", location(node))

    def index(self, node: Node, scope: str, owner: str) -> None:
        kind, name = node.get("kind", ""), node.get("name", "")
        if kind.endswith("Decl") and "type" in node and not is_generated(node):
            declared_in, _ = self.scopes.get(node.get("previousDecl", ""), ("", node))
            self.scopes[node["id"]] = (max(scope, declared_in, key=len), node)
        if kind in ("FunctionDecl", "CXXMethodDecl", "CXXConstructorDecl"):
            if "previousDecl" in node:
                self.previous[node["id"]] = node["previousDecl"]
            self.owners[node["id"]] = owner or self.owners.get(node.get("previousDecl", ""), "")
            self.homes[node["id"]] = {file_of(node)} | self.homes.get(node.get("previousDecl", ""), set())
            declaration = node["id"] if has_body(node) or is_generated(node) else None
            while declaration is not None:
                self.functions[declaration] = node
                declaration = self.previous.get(declaration)
            return
        if kind == "VarDecl":
            self.constants[node["id"]] = node
            self.homes[node["id"]] = {file_of(node)}
            return
        if kind in ("UsingDirectiveDecl", "UsingDecl", "UsingEnumDecl") and not owner and not node.get("isImplicit"):
            raise Unsupported("a using-declaration that would also apply to the files after it", location(node))
        if kind == "NamespaceAliasDecl":
            raise Unsupported("a namespace alias", location(node))
        if kind in ("EnumDecl", "TypeAliasDecl") or node.get("completeDefinition"):
            if name in LIBRARY_SCOPES:
                raise Unsupported(f"a type with the name of {LIBRARY_SCOPES[name]}::{name}", location(node))
            # Types are found by their names. Only the instances of one template share a name and a location.
            if location(self.types.get(scope + name, node)) != location(node):
                raise Unsupported(f"a second type that is called {scope + name}", location(node))
            self.types[scope + name] = node
        if kind == "CXXRecordDecl":
            owner = scope + name
        if kind in ("NamespaceDecl", "CXXRecordDecl") and name not in ("", "lockstep"):
            scope += name + "::"
        for child in children(node):
            self.index(child, scope, "" if kind == "FriendDecl" else owner)


class Types:
    """Types declares each type when it is first used, and appends the Coq text to `output`."""

    def __init__(self, declarations: Declarations, output: list[str], initial: Callable[[Node], str],
                 constructed: Callable[[Type], Optional[str]]) -> None:
        """`initial` translates a constant expression, and `constructed` a default constructor that has a body."""
        self.declarations, self.output, self.initial, self.constructed = declarations, output, initial, constructed
        self.known: dict[str, Type] = {}
        self.nodes: dict[Type, Node] = {}
        self.fields: dict[Type, dict[str, Type]] = {}
        self.cases: dict[Type, dict[str, Type]] = {}  # The cases of an enumeration carry the unit type.
        self.helpers: set[str] = set()

    def of(self, node: Node) -> Type:
        return self.parse(spelled_type(node))

    def parse(self, text: str) -> Type:
        name = self.declarations.full_name(plain_name(text))
        if name in BUILT_IN:
            return BUILT_IN[name]
        if match := re.fullmatch(r"([\w:]+)<(.*)>", name):
            if match[1] in TEMPLATES:
                return Type(TEMPLATES[match[1]], "", (self.parse(split_arguments(match[2])[0]),))
            aliases = [alias for alias, node in self.declarations.types.items()
                       if node["kind"] == "TypeAliasDecl" and plain_name(spelled_type(node)) == name]
            if match[1] != "std::variant" or len(aliases) != 1:
                raise Unsupported(f"the type {name}")
            name = aliases[0]
        if name not in self.declarations.types:
            raise Unsupported(f"the type {name}")
        if name not in self.known:
            self.known[name] = self.declare(name.replace("::", "_"), self.declarations.types[name])
        return self.known[name]

    def declare(self, name: str, node: Node) -> Type:
        if node["kind"] == "CXXRecordDecl":
            return self.declare_record(name, node)
        if node["kind"] == "EnumDecl":
            if any(children(case) for case in children(node)):
                raise Unsupported(f"the explicit values of {name}")
            declared, cases = Type("enum", name), {f"{name}_{case['name']}": UNIT for case in children(node)}
        elif spelled_type(node).startswith("std::variant<"):
            alternatives = [self.parse(text) for text in split_arguments(spelled_type(node)[len("std::variant<"):-1])]
            declared = Type("variant", name)
            cases = {f"{name}_{re.sub('^(effect|input)_', '', case.name)}": case for case in alternatives}
        else:
            return self.of(node)
        self.cases[declared], self.nodes[declared] = cases, node
        self.output.append(f"Inductive {name} :=" + "".join(
            f"\n| {case}" + ("" if content == UNIT else f" (content : {content})") for case, content in cases.items())
            + ".")
        return declared

    def declare_record(self, name: str, node: Node) -> Type:
        members = children_of_kind(node, "FieldDecl")
        destructors = children_of_kind(node, "CXXDestructorDecl")
        if (node.get("bases") or node["tagUsed"] == "union" or not all(map(is_generated, destructors)) or
                any(member.get("isBitfield") or member.get("mutable") for member in members)):
            raise Unsupported(f"{name}, which is not a plain struct")
        for method in children(node):
            is_copy = method["kind"] == "CXXConstructorDecl" and re.match(
                rf"void \((const )?[\w:]*\b{node['name']} &&?\)", spelled_type(method))
            if (is_copy or method.get("name") == "operator=") and not is_generated(method):
                raise Unsupported(f"{name}, which defines how it is copied")
        declared, fields = Type("record", name), {member["name"]: self.of(member) for member in members}
        self.fields[declared], self.nodes[declared] = fields, node
        listed = ";".join(f"\n  {name}_{field} : {content}" for field, content in fields.items())
        lines = [f"Record {name} := mk_{name} {{{listed} }}."]
        if not fields:
            lines = [f"Inductive {name} : Set := mk_{name}."]
        for field in fields:
            values = " ".join("v" if other == field else f"({name}_{other} x)" for other in fields)
            lines.append(f"Definition set_{name}_{field} v (x : {name}) := mk_{name} {values}.")
        self.output.append("\n".join(lines))
        return declared

    def holds_references(self, record: Type) -> bool:
        return record.kind == "record" and any(map(is_reference, children_of_kind(self.nodes[record], "FieldDecl")))

    def helper(self, name: str, definition: Callable[[], str]) -> str:
        if name not in self.helpers:
            self.output.append(f"Definition {name} {definition()}.")
            self.helpers.add(name)
        return name

    def field_default(self, record: Type, field: str) -> str:
        member = next(m for m in children_of_kind(self.nodes[record], "FieldDecl") if m["name"] == field)
        if children(member):
            return self.initial(children(member)[0])
        if self.fields[record][field].kind in ("bool", "unsigned", "signed", "enum"):
            raise Unsupported(f"{record}::{field}, which has no initial value")
        return self.default(self.fields[record][field])

    def default(self, of: Type) -> str:
        if of.kind == "record":
            return self.helper(f"{of}_default", lambda: ":= " + (self.constructed(of) or " ".join(
                [f"mk_{of}"] + [self.field_default(of, field) for field in self.fields[of]])))
        if of in self.cases:
            case, content = next(iter(self.cases[of].items()))
            return case if content == UNIT else f"({case} {self.default(content)})"
        defaults = {"unsigned": "0", "signed": "0%Z", "bool": "false", "list": f"([] : {of})",
                    "option": f"(None : {of})"}
        if of.kind not in defaults:
            raise Unsupported(f"a default value of {of}")
        return defaults[of.kind]

    def require_defaulted(self, record: Type, *operators: str) -> None:
        friends = [children(friend)[0] for friend in children_of_kind(self.nodes[record], "FriendDecl")]
        found = [friend for friend in friends if friend.get("name") in operators]
        members = [method for method in children_of_kind(self.nodes[record], "CXXMethodDecl")
                   if method.get("name") in operators]
        if not found or not all(map(is_generated, found + members)):
            raise Unsupported(f"a comparison of {record} that is not defaulted")

    def equal(self, of: Type, a: str, b: str) -> str:
        if of.kind in ("unsigned", "iterator"):
            return f"({a} =? {b})"
        if of.kind in ("signed", "bool"):
            return f"({'Z' if of.kind == 'signed' else 'Bool'}.eqb {a} {b})"
        if of.kind == "enum":
            body = "match a, b with " + " | ".join(f"{c}, {c}" for c in self.cases[of]) + " => true | _, _ => false end"
        elif of.kind == "record":
            self.require_defaulted(of, "operator==", "operator<=>")
            body = " && ".join(self.equal(t, f"({of}_{f} a)", f"({of}_{f} b)") for f, t in self.fields[of].items())
        else:
            raise Unsupported(f"equality of {of}")
        return f"({self.helper(f'{of}_eqb', lambda: f'(a b : {of}) := {body}')} {a} {b})"

    def less(self, of: Type, a: str, b: str) -> str:
        if of.kind in ("unsigned", "signed"):
            return f"({a} <? {b})" if of.kind == "unsigned" else f"(Z.ltb {a} {b})"
        if of.kind != "record":
            raise Unsupported(f"the order of {of}")
        self.require_defaulted(of, "operator<=>")
        body = "false"
        for field, content in reversed(self.fields[of].items()):
            x, y = f"({of}_{field} a)", f"({of}_{field} b)"
            body = f"({self.less(content, x, y)} || {self.equal(content, x, y)} && {body})"
        return f"({self.helper(f'{of}_ltb', lambda: f'(a b : {of}) := {body}')} {a} {b})"
