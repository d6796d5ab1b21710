"""Maps operations of the standard library and Abseil to their models in spec/proof/core/Library.v."""
from __future__ import annotations

import functools
import re

from coq import calls, expressions
from coq.declarations import BOOL, I64, ITERATOR, RANGES, STATUS, U64, UNIT, Type
from coq.frame import Frame
from coq.gallina import Let, binder, pack
from coq.places import ELEMENT, SIZE, Closure, Meaning, Place, Value, overlap
from coq.syntax import Node, Unsupported, children, descendants, site, source_text, spelled_type, unwrapped

ERRORS = ("InvalidArgumentError", "FailedPreconditionError", "DataLossError")
NOTHING = Value("tt", UNIT)


def convert(f: Frame, value: Value, target: Type) -> Value:
    if value.type == target:
        return Value(value.term, target)
    if target.kind == "option" and value.type == target.element:
        return Value(f"(Some {value.term})", target)
    if target.kind == "option" and value.type == STATUS:
        return Value(f.types.default(target), target)
    if target.kind == "variant" and value.type in f.types.cases[target].values():
        return Value(f"({case_of(f, target, value.type)} {value.term})", target)
    raise Unsupported(f"a conversion from {value.type} to {target}")


def case_of(f: Frame, variant: Type, alternative: Type) -> str:
    return next(case for case, content in f.types.cases[variant].items() if content == alternative)


def construct(f: Frame, made: Type, node: Node, nodes: list[Node]) -> Value:
    if not nodes or "nullopt_t" in spelled_type(nodes[0]):
        return Value(f.types.default(made), made)
    if len(nodes) > 1:
        raise Unsupported(f"this constructor of {made}")
    value = expressions.value_of(f, nodes[0])
    if made.kind == "list" and value.type == U64 and "size_type" in node["ctorType"]["qualType"]:
        return Value(f"(resize {f.types.default(made.element)} [] {value.term})", made)
    return convert(f, value, made)


def position_in(f: Frame, vector: Place, meaning: Meaning) -> str:
    position = f.load(meaning)
    if position.type != ITERATOR or not expressions.vector_of(f, position).is_same(vector):
        raise Unsupported("an iterator of another vector")
    return position.term


def method(f: Frame, name: str, this: Place, arguments: list[Meaning]) -> Meaning:
    form = (this.type.kind, name, len(arguments))
    if form == ("status", "ok", 0):
        return Value(f.load(this).term, BOOL)
    if form in (("option", "has_value", 0), ("option", "ok", 0)):
        return Value(f"(has_value {f.peek(this, SIZE)})", BOOL)
    if form in (("option", "reset", 0), ("list", "clear", 0)):
        f.store(this, f.types.default(this.type))
        return NOTHING
    if this.type.kind != "list":
        raise Unsupported(f"the method {name} of {this.type}")
    items, signature = f.peek(this, SIZE), form[1:]
    if signature in (("size", 0), ("empty", 0)):
        return Value(f"(size {items})", U64) if name == "size" else Value(f"(is_empty {items})", BOOL)
    if signature in (("begin", 0), ("end", 0)):
        return Value("0" if name == "begin" else f"(size {items})", ITERATOR, this, f.time, name)
    if signature in (("front", 0), ("back", 0)):
        return expressions.element_at(f, this, "0" if name == "front" else f.attempt(f"subtract (size {items}) 1"))
    if signature == ("reserve", 1):
        f.record("write", this.path)
        return NOTHING
    if signature in (("push_back", 1), ("emplace_back", 1)):
        changed = f"({items} ++ [{convert(f, f.load(arguments[0]), this.type.element).term}])"
    elif signature == ("pop_back", 0):
        f.check(f"(negb (is_empty {items}))")
        changed = f"(removelast {items})"
    elif signature == ("resize", 1):
        changed = f"(resize {f.types.default(this.type.element)} {items} {f.load(arguments[0]).term})"
    elif signature == ("insert", 2):
        item = convert(f, f.load(arguments[1]), this.type.element).term
        changed = f.attempt(f"insert {items} {position_in(f, this, arguments[0])} {item}")
    elif signature in (("erase", 1), ("erase", 2)):
        first = position_in(f, this, arguments[0])
        end = position_in(f, this, arguments[1]) if len(arguments) == 2 else f"({first} + 1)"
        changed = f.attempt(f"erase {items} {first} {end}")
    else:
        raise Unsupported(f"the method {name} of a vector")
    f.store(this, changed)
    return NOTHING


def may_write(node: Node) -> bool:
    """Returns true for an assignment, and for a call that gets something that it may change."""
    kind = node.get("kind", "")
    if kind == "MemberExpr" and node["type"]["qualType"] == "<bound member function type>":
        return not spelled_type(children(node)[0]).startswith("const ")
    callee = node.get("referencedDecl", {})
    if callee.get("kind") == "FunctionDecl":  # Only its parameters show that a function may change an rvalue.
        return bool(re.search(r"(\(|, )(?!const )[^,()]*[&*]", callee["type"]["qualType"]))
    if kind.endswith("CallExpr"):
        return any(map(is_writable, children(node)[1:]))
    if kind in ("CXXConstructExpr", "CXXTemporaryObjectExpr"):
        return any(map(is_writable, children(node)))
    return node.get("opcode") in ("++", "--", "=") or kind == "CompoundAssignOperator"


def is_writable(argument: Node) -> bool:
    """Returns true if a callee can change a variable through `argument`. A lambda may have captured any."""
    spelled = spelled_type(argument)
    refers = argument["valueCategory"] == "lvalue" or spelled.endswith("*")
    return "(lambda at " in spelled or (refers and not spelled.startswith("const "))


def require_standard(f: Frame, name: str, callee: Node) -> None:
    """Refuses another function of the same name. Clang's tree lacks a callee's scope, so it is read from the source."""
    spelled = source_text(f.program.root, callee)
    scope = "absl" if name in ERRORS or name == "OkStatus" else r"std(::numeric_limits<[\w ]+>)?"
    if not re.fullmatch(rf"{scope}::{name}(<[\w: ]+>)?", spelled):
        raise Unsupported(f"the function {spelled or name}")


def function(f: Frame, name: str, node: Node, nodes: list[Node]) -> Meaning:
    if name.startswith("operator"):
        return operator(f, name.removeprefix("operator"), nodes)
    require_standard(f, name, unwrapped(children(node)[0]))
    if name in ERRORS:
        # Only the success of a status is translated. Its text is skipped, and so must not change anything.
        if any(map(may_write, descendants(node))):
            raise Unsupported("an error message with a side effect")
        return Value("false", STATUS)
    if name == "OkStatus":
        return Value("true", STATUS)
    if name == "max" and not nodes:
        return expressions.literal("{}", (RANGES[f.types.of(node).name][1],), f.types.of(node))
    if name in ("get_if", "get", "holds_alternative"):
        return alternative(f, name, node, nodes[0])
    if name in ("min", "max"):
        if len(nodes) == 1 and unwrapped(nodes[0])["kind"] == "CXXStdInitializerListExpr":
            nodes = children(unwrapped(children(unwrapped(nodes[0]))[0]))
        values = [f.load(meaning) for meaning in expressions.operands(f, nodes)]
        if len(values) < 2 or any(value.type.name not in RANGES for value in values):
            raise Unsupported(f"{name} of something other than integers")
        return functools.reduce(lambda a, b: Value(f"({a.type}.{name} {a.term} {b.term})", a.type), values)
    arguments = expressions.operands(f, nodes)
    if name in ("move", "forward") and len(arguments) == 1:
        value, path = f.load(arguments[0]), f.as_place(arguments[0]).path
        if ELEMENT in path:
            raise Unsupported("a move from an element of a vector")
        f.record("move", path)
        return value
    if name == "exchange":
        old, new = f.load(arguments[0]), f.load(arguments[1])
        result = Value(f.let(old.term), old.type)
        expressions.assign(f, arguments[0], expressions.literal(*new.literals, old.type) if new.literals else new)
        return result
    if name == "visit" and len(arguments) == 2:
        return visit(f, node, arguments[0], f.as_place(arguments[1]))
    if name == "erase_if":
        return erase_if(f, f.as_place(arguments[0]), arguments[1])
    return algorithm(f, name, arguments)


def operator(f: Frame, symbol: str, nodes: list[Node]) -> Meaning:
    first = unwrapped(nodes[0])
    if symbol in ("<", "<=", ">", ">=") and "strong_ordering" in spelled_type(first):
        # The compiler has rewritten `a < b` as `(a <=> b) < 0`.
        nodes = children(first)[1:]
    if symbol == "()" and spelled_type(first) == "const std::ranges::__all_of_fn":
        if [part["kind"] for part in nodes[3:]] != ["CXXDefaultArgExpr"]:
            raise Unsupported("this form of std::ranges::all_of")
        vector, predicate = expressions.operands(f, nodes[1:3])
        return quantify(f, "all_of", f.as_place(vector), predicate)
    a, *rest = expressions.operands(f, nodes)
    if symbol == "()":
        return calls.apply(f, a, rest)
    if symbol in ("*", "->") and not rest:
        return expressions.dereference(f, a)
    if symbol == "++" and not rest:
        return expressions.unary(f, symbol, a, is_postfix=False)
    if symbol == "[]" and f.as_place(a).type.kind == "list":
        return expressions.element_at(f, f.as_place(a), f.load(rest[0]).term)
    if symbol == "=":
        return expressions.assign(f, a, convert(f, f.load(rest[0]), f.as_place(a).type))
    if symbol in ("==", "!=", "<", "<=", ">", ">="):
        return expressions.compare(f, symbol, f.load(a), f.load(rest[0]))
    if symbol == "+" and (f.load(a).type, f.load(rest[0]).type) == (ITERATOR, I64):
        vector = expressions.vector_of(f, f.load(a))
        term = f.attempt(f"advance {f.peek(vector, SIZE)} {f.load(a).term} {f.load(rest[0]).term}")
        return Value(term, ITERATOR, vector, f.time)
    raise Unsupported(f"the overloaded operator {symbol}")


def alternative(f: Frame, name: str, node: Node, operand: Node) -> Meaning:
    if name == "get_if" and unwrapped(operand).get("opcode") != "&":
        raise Unsupported("std::get_if of a pointer variable")
    variant = f.as_place(expressions.evaluate(f, children(unwrapped(operand))[0] if name == "get_if" else operand))
    wanted = f.types.parse(f.program.template_argument(unwrapped(children(node)[0])))
    if wanted not in f.types.cases[variant.type].values():
        raise Unsupported(f"{wanted} as an alternative of {variant.type}")
    case = case_of(f, variant.type, wanted)
    getter = f.types.helper(f"get_{case}", lambda: f"v := match v with {case} x => Some x | _ => None end")
    option = Place(f.let(f"{getter} {f.load(variant).term}"), Type("option", "", (wanted,)), (), variant.path, f.time)
    if name == "holds_alternative":
        return Value(f"(has_value {option.root})", BOOL)
    return option if name == "get_if" else expressions.dereference(f, option)


def visit(f: Frame, node: Node, visitor: Meaning, variant: Place) -> Value:
    def case(name: str, content: Type) -> Value:
        return f.load(calls.apply(f, visitor, [Place(name, content, (), variant.path, f.time)], content))

    name = f.fresh("x")
    subject, alternatives = f.load(variant).term, f.types.cases[variant.type]
    return f.choose(site(node), subject, [(f"{constructor} {name}", functools.partial(case, name, content))
                                          for constructor, content in alternatives.items()])


def erase_if(f: Frame, vector: Place, predicate: Meaning) -> Value:
    if not isinstance(predicate, Closure) or vector.type.kind != "list":
        raise Unsupported("this form of std::erase_if")
    item, start = Value(f.fresh("x"), vector.type.element), len(f.accesses)
    lambda_method = calls.overload(f, children(predicate.node)[0], item.type)
    block, _, changed = calls.expand(f, predicate, lambda_method, [item])
    if any(overlap(access.path, vector.path) for access in f.accesses[start:]) or len(changed) > 1:
        raise Unsupported("a predicate that uses the vector from which it erases, or changes several variables")
    old, kept = f.let(f.load(vector).term), f.fresh("t")
    body = f.program.show(block, True)
    term = (f"erase_if_changing {old} {pack(changed)} (fun {item.term} {binder(changed)} =>{body})" if changed else
            f"erase_if {old} (fun {item.term} =>{body})")
    f.block.lets.append(Let([kept] + changed, term, may_fail=True))
    f.store(vector, kept)
    return Value(f"(size {old} - size {kept})", U64)


def quantify(f: Frame, name: str, vector: Place, predicate: Meaning) -> Value:
    test, _ = calls.as_function(f, predicate, vector.type.element, as_outcome=True)
    return Value(f.attempt(f"{name} {f.load(vector).term} {test}"), BOOL)


def algorithm(f: Frame, name: str, arguments: list[Meaning]) -> Value:
    """Translates an algorithm whose first arguments are the begin and the end of a vector."""
    form = (name, len(arguments) - 2)
    if form not in (("any_of", 1), ("all_of", 1), ("find_if", 1), ("stable_partition", 1), ("sort", 0),
                    ("lower_bound", 1), ("lower_bound", 2), ("binary_search", 1)):
        raise Unsupported(f"the library function {name}")
    begin, end, rest = f.load(arguments[0]), f.load(arguments[1]), arguments[2:]
    vector = expressions.vector_of(f, begin)
    if (begin.edge, end.edge) != ("begin", "end") or not vector.is_same(expressions.vector_of(f, end)):
        raise Unsupported(f"{name} on a part of a vector")
    items, item = f.load(vector).term, vector.type.element
    if name in ("any_of", "all_of"):
        return quantify(f, name, vector, rest[0])
    if name == "sort" and item.kind == "unsigned":
        f.put(vector, f"(sort {items})")
        f.record("write", vector.path + (ELEMENT,))
        return NOTHING
    if name in ("find_if", "stable_partition"):
        test, _ = calls.as_function(f, rest[0], item, as_outcome=False)
        if name == "find_if":
            return Value(f.let(f"find_if {items} {test}"), ITERATOR, vector, f.time)
        position, ordered = f.fresh("t"), f.fresh("t")
        f.block.lets.append(Let([position, ordered], f"stable_partition {items} {test}"))
        f.put(vector, ordered)
        f.record("write", vector.path + (ELEMENT,))
        return Value(position, ITERATOR, vector, f.time)
    if name == "sort" or len(rest) == 1 and f.load(rest[0]).type != item:
        raise Unsupported(f"{name} on values of {item}")
    less = calls.as_function(f, rest[1], item, False)[0] if rest[1:] else f"(fun a b => {f.types.less(item, 'a', 'b')})"
    term = f.attempt(f"{name} {items} {f.load(rest[0]).term} {less}")
    return Value(term, BOOL) if name == "binary_search" else Value(term, ITERATOR, vector, f.time)
