"""Translates the functions that the core's entry points reach, and puts the definitions in order."""
from __future__ import annotations

import collections
import dataclasses
import pathlib
import re
from typing import Optional

from coq import calls, expressions
from coq.calls import Parameter, Summary
from coq.declarations import UNIT, Declarations, Type, Types, is_generated
from coq.frame import Frame
from coq.gallina import Block, Let, Printer, Result, indented, is_total, nested, pack
from coq.places import Place, Value, Visitor, starts_with
from coq.syntax import (Node, Unsupported, children, children_of_kind, is_reference, location, require_nothing_misread,
                        require_nothing_outside, source_text, spelled_type)

ENTRY_POINTS = ("Step", "Start", "Founding")
# The translation is repeated until the summaries of recursive functions no longer change.
PASSES_MAX = 8
Key = tuple[str, tuple[Parameter, ...]]


@dataclasses.dataclass(frozen=True)
class Definition:
    header: str
    body: str
    where: str


class Program:
    """Until the output is printed, a function is called `@name:type:type@`, with the types of its parameters."""

    def __init__(self, root: pathlib.Path, declarations: Declarations, earlier: dict[Key, Summary],
                 has_probes: bool) -> None:
        self.root, self.declarations, self.earlier = root, declarations, earlier
        self.output: list[str] = []
        self.types = Types(declarations, self.output, self.initial, self.constructed)
        self.printer = Printer(has_probes)
        self.summaries: dict[Key, Summary] = {}
        self.definitions: dict[str, Definition] = {}
        self.constants: dict[str, str] = {}
        self.active: set[Key] = set()

    def show(self, block: Block, as_outcome: bool) -> str:
        return nested(self.printer.block(block, as_outcome))

    def initial(self, node: Node) -> str:
        f = Frame(self)
        term = expressions.value_of(f, node).term
        if f.block.lets:
            raise Unsupported("an initializer that is not a constant")
        return term

    def constant(self, node: Node) -> str:
        if self.constants.setdefault(node["name"], node["id"]) != node["id"]:
            raise Unsupported(f"two constants that are both called {node['name']}")
        return self.types.helper(node["name"], lambda: f":= {self.initial(children(node)[0])}")

    def constructor(self, record: Type, signature: str) -> Optional[Node]:
        """Returns the constructor with this signature, unless the compiler generates it."""
        for node in children_of_kind(self.types.nodes[record], "CXXConstructorDecl"):
            if node["type"]["qualType"].removesuffix(" noexcept") == signature.removesuffix(" noexcept"):
                if not is_generated(node) and node["id"] not in self.declarations.functions:
                    raise Unsupported(f"a constructor of {record} that has no definition in core/")
                return None if is_generated(node) else self.declarations.functions[node["id"]]
        if children_of_kind(self.types.nodes[record], "FunctionTemplateDecl") and "&" not in signature:
            raise Unsupported(f"a constructor template of {record}")
        return None

    def constructed(self, record: Type) -> Optional[str]:
        constructor = self.constructor(record, "void ()")
        if constructor is not None and not self.summary(constructor, ()).is_total:
            raise Unsupported(f"a default constructor of {record} that may fail")
        return None if constructor is None else self.summary(constructor, ()).name

    def template_argument(self, name: Node) -> str:
        """Returns the T of `std::get_if<T>`. Clang's tree lacks it, so it is read from the source."""
        if match := re.fullmatch(r"std::\w+<([\w:]+)>", source_text(self.root, name)):
            return match[1]
        raise Unsupported("a template argument that is not a plain name")

    def summary(self, function: Node, parameters: tuple[Parameter, ...]) -> Summary:
        key = (function["id"], parameters)
        if key not in self.summaries:
            owner = self.declarations.owners[function["id"]].replace("::", "_")
            own = "new" if function["kind"] == "CXXConstructorDecl" else function["name"].replace("operator()", "visit")
            kinds = ["index" if p.within else re.sub(r"\W+", "_", str(p.type)).strip("_") for p in parameters]
            name = "@" + ":".join([f"{owner}_{own}" if owner else own] + kinds) + "@"
            if key in self.active:
                if not spelled_type(function).startswith("void "):
                    raise Unsupported("a recursive function that returns a value")
                return dataclasses.replace(self.earlier.get(key, Summary(name)), is_total=False)
            self.active.add(key)
            caller, self.printer.function = self.printer.function, f"{owner}::{own}" if owner else own
            self.summaries[key] = self.define(name, function, parameters)
            self.printer.function = caller
        return self.summaries[key]

    def bind_parameters(self, f: Frame, function: Node,
                        parameters: tuple[Parameter, ...]) -> tuple[list[str], list[str]]:
        """Returns the Coq variable of each parameter, and the binders of the Coq function."""
        places = [f.variable(parameter.name, parameter.type) for parameter in parameters]
        roots, binders = [place.root for place in places], []
        for position, parameter in enumerate(parameters):
            if parameter.within is None:
                binders.append(f"({roots[position]} : {parameter.type})")
                continue
            outer, shape = parameter.within
            if parameters[outer].within is not None:
                raise Unsupported("three arguments that contain each other")
            steps = tuple(dataclasses.replace(s, index=s.index and f.fresh(parameter.name + "_index")) for s in shape)
            binders += [f"({step.index} : N)" for step in steps if step.index]
            places[position] = Place(roots[outer], parameter.type, steps)
        f.bindings = {parameter.key: place for parameter, place in zip(parameters, places)}
        members = {p.name: place for p, place in zip(parameters, places) if p.key.startswith("this.")}
        if members:
            f.bindings["this"] = Visitor(self.declarations.types[self.declarations.owners[function["id"]]], members)
        return roots, binders

    def initialize_members(self, f: Frame, constructor: Node) -> Place:
        record, terms = self.types.parse(self.declarations.owners[constructor["id"]]), []
        for initializer in children_of_kind(constructor, "CXXCtorInitializer"):
            if "anyInit" not in initializer:
                raise Unsupported("a delegating constructor")
            value = children(initializer)[0]
            terms.append(self.types.field_default(record, initializer["anyInit"]["name"])
                         if value["kind"] == "CXXDefaultInitExpr" else f.let(expressions.value_of(f, value).term))
        this = f.bindings["this"] = f.variable("this", record)
        f.block.lets.append(Let([this.root], " ".join([f"mk_{record}"] + terms)))
        return this

    def define(self, name: str, function: Node, parameters: tuple[Parameter, ...]) -> Summary:
        f = Frame(self)
        roots, binders = self.bind_parameters(f, function, parameters)
        this = self.initialize_members(f, function) if function["kind"] == "CXXConstructorDecl" else None
        ways = calls.run_body(f, function)
        if this is not None:
            ways = [(way, Value(this.root, this.type), ()) for way, _, _ in ways]
        shared = {root: position for position, root in enumerate(roots) if parameters[position].is_reference}
        require_no_lost_change(f, function, roots, set(shared))
        accesses = frozenset((a.kind, shared[a.path[0]], a.path[1:]) for a in f.accesses
                             if a.path[0] in shared and a.kind != "move")
        target = next((path for _, _, path in ways if path), None)
        if target is not None and target[0] not in shared:
            raise Unsupported("a result that refers to a local variable")
        edges = {value.edge for _, value, _ in ways}
        summary = Summary(name, ways[0][1].type, True, accesses, target and (shared[target[0]], target[1:]) or None,
                          edges.pop() if len(edges) == 1 else "")
        count = summary.result != UNIT
        for way, value, _ in ways:
            f.enter(way.block, way.flow)
            outputs = [f.as_place(f.bindings[parameters[position].key])
                       if parameters[position].key in f.bindings else Place(roots[position], UNIT)
                       for position in summary.changed]
            way.block.end = Result(pack([value.term] * count + [f.load(output).term for output in outputs]))
        result = " * ".join([str(summary.result)] * count + [str(parameters[p].type) for p in summary.changed])
        result = result or "unit"
        total = is_total(f.top)
        header = " ".join(binders + [f": {result}" if total else f": outcome ({result})"])
        definition = Definition(header, self.printer.block(f.top, not total), location(function))
        if name not in self.definitions:
            self.definitions[name] = definition
            self.output.append(name)
        elif (self.definitions[name].header, self.definitions[name].body) != (header, definition.body):
            if not self.printer.has_probes:
                raise Unsupported(f"two different functions with the name and parameters {name.strip('@')}")
        return dataclasses.replace(summary, is_total=total)

    def final_names(self) -> dict[str, str]:
        """Names each function as in C++. Overloads also get the types of the parameters in which they differ."""
        groups = collections.defaultdict(list)
        for name in self.definitions:
            groups[name.strip("@").split(":")[0]].append(name)
        names = {}
        for base, group in groups.items():
            kinds = [list(enumerate(name.strip("@").split(":")[1:])) for name in group]
            for name, own in zip(group, kinds):
                names[name] = "_".join([base] + [kind[1] for kind in own if not all(kind in other for other in kinds)])
        return names

    def reached_from(self, text: str) -> set[str]:
        seen: set[str] = set()
        waiting = [text]
        while waiting:
            callees = set(re.findall(r"@[\w:]+@", waiting.pop())) - seen
            seen |= callees
            waiting += [self.definitions[callee].body for callee in callees]
        return seen

    def cycle_of(self, name: str) -> list[str]:
        """Returns the functions that `name` calls and that call it, directly or not."""
        callees = self.reached_from(self.definitions[name].body)
        return [other for other in self.definitions
                if name in callees and other in callees and name in self.reached_from(self.definitions[other].body)]

    def drop_unused(self) -> None:
        """Drops the versions of functions that were translated only to find that their arguments overlap."""
        roots = [part for part in self.output
                 if part not in self.definitions or part.strip("@").split(":")[0] in ENTRY_POINTS]
        used = self.reached_from(" ".join(roots))
        self.output[:] = [part for part in self.output if part not in self.definitions or part in used]
        self.definitions = {name: definition for name, definition in self.definitions.items() if name in used}

    def text(self) -> str:
        self.drop_unused()
        names, parts = self.final_names(), []
        for part in self.output:
            cycle = self.cycle_of(part) if part in self.definitions else []
            if cycle and part == cycle[-1]:
                members = []
                for member in sorted(cycle):
                    body = self.definitions[member].body
                    for callee in cycle:
                        body = body.replace(callee, f"{names[callee]}_within fuel")
                    members.append(f"{member}_within (fuel : nat) {self.definitions[member].header} :=\n"
                                   f"  match fuel with O => Undefined | S fuel =>{indented(body)}\n  end")
                parts.append("Fixpoint " + "\nwith ".join(members) + ".")
                parts += [f"Definition {member} := {member}_within recursion_limit." for member in cycle]
            elif part not in self.definitions:
                parts.append(part)
            elif not cycle:
                definition = self.definitions[part]
                parts.append(f"(* {definition.where} *)\n"
                             f"Definition {part} {definition.header} :={indented(definition.body)}.")
        return re.sub(r"@[\w:]+@", lambda match: names[match[0]], "\n\n".join(parts)) + "\n"


def require_no_lost_change(f: Frame, function: Node, roots: list[str], shared: set[str]) -> None:
    """Refuses a change that the caller would see in C++, but not in the translation."""
    declared = calls.parameters_of(function)
    temporaries = {root for root, p in zip(roots[len(roots) - len(declared):], declared)
                   if spelled_type(p).endswith("&&")}
    writes = [access for access in f.accesses if access.kind == "write"]
    # A Context takes over its references with a write and a move, and gives them back at the end.
    moves = [move for move in f.accesses if move.kind == "move" and move.path[0] in shared and not any(
        write.time >= move.time - 1 and starts_with(move.path, write.path) for write in writes)]
    if moves or any(write.path[0] in temporaries for write in writes):
        raise Unsupported("a move from a reference parameter, or a write to an rvalue reference", location(function))


def entry_point(declarations: Declarations, name: str) -> Node:
    first, *others = {node["id"]: node for node in declarations.functions.values() if node["name"] == name}.values()
    if others:
        raise Unsupported(f"a second function that is called {name}", location(others[0]))
    return first


def translate(root: pathlib.Path, namespaces: list[Node], has_probes: bool) -> Program:
    require_nothing_outside(root, namespaces)
    for namespace in namespaces:
        require_nothing_misread(namespace)
    declarations = Declarations(namespaces)
    earlier: dict[Key, Summary] = {}
    for _ in range(PASSES_MAX):
        program = Program(root, declarations, earlier, has_probes)
        for name in ENTRY_POINTS:
            function = entry_point(declarations, name)
            program.summary(function, tuple(Parameter(p["id"], p["name"], program.types.of(p), is_reference(p))
                                            for p in calls.parameters_of(function)))
        if program.summaries == earlier:
            return program
        earlier = program.summaries
    raise Unsupported("recursive functions whose accesses do not settle")
