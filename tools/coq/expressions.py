"""Translates expressions, other than calls."""
from __future__ import annotations

import dataclasses
import functools

from coq import calls
from coq.declarations import BOOL, ITERATOR, POINTER, RANGES, UNIT, Type, plain_name
from coq.frame import Frame
from coq.places import CONTENT, ELEMENT, SIZE, Closure, Meaning, Place, Value, Visitor
from coq.syntax import (CASTS, WRAPPERS, Node, Unsupported, children, children_of_kind, is_reference, location, site,
                        spelled_type, unwrapped)

# These casts do not change the value, or leave the change to the constructor that they wrap.
NEUTRAL_CASTS = ("NoOp", "ConstructorConversion", "ArrayToPointerDecay", "NullToPointer")


def evaluate(f: Frame, node: Node) -> Meaning:
    try:
        return meaning_of(f, node)
    except Unsupported as error:
        error.where = error.where or location(node)
        raise


def value_of(f: Frame, node: Node) -> Value:
    return f.load(evaluate(f, node))


def operands(f: Frame, nodes: list[Node]) -> list[Meaning]:
    return f.unordered([functools.partial(evaluate, f, node) for node in nodes])


def meaning_of(f: Frame, node: Node) -> Meaning:
    kind, parts = node["kind"], children(node)
    if kind in WRAPPERS:
        return evaluate(f, parts[0])
    if kind in CASTS:
        return cast(f, node, parts[0])
    if kind == "IntegerLiteral":
        return literal("{}", (int(node["value"]),), f.types.of(node))
    if kind == "CXXBoolLiteralExpr":
        return Value("true" if node["value"] else "false", BOOL)
    if kind == "CXXNullPtrLiteralExpr":
        return Value("None", POINTER)
    if kind == "StringLiteral":
        return Value("tt", UNIT)
    if kind == "CXXThisExpr":
        return f.bindings["this"]
    if kind == "DeclRefExpr":
        return named(f, node, node["referencedDecl"])
    if kind == "MemberExpr":
        owner = object_of(f, node)
        return owner.members[node["name"]] if isinstance(owner, Visitor) else f.field(f.as_place(owner), node["name"])
    if kind == "InitListExpr":
        return aggregate(f, node)
    if kind in ("CXXConstructExpr", "CXXTemporaryObjectExpr"):
        return calls.construct(f, node)
    if kind in ("CallExpr", "CXXMemberCallExpr", "CXXOperatorCallExpr"):
        return calls.call(f, node)
    if kind == "LambdaExpr":
        return closure(f, node)
    if kind == "ConditionalOperator":
        return f.choose(site(node), value_of(f, parts[0]).term,
                        [("true", lambda: value_of(f, parts[1])), ("false", lambda: value_of(f, parts[2]))])
    if kind == "UnaryOperator":
        return unary(f, node["opcode"], evaluate(f, parts[0]), node["isPostfix"])
    if kind in ("BinaryOperator", "CompoundAssignOperator"):
        return binary(f, node, parts[0], parts[1])
    raise Unsupported(f"an expression of the kind {kind}")


def named(f: Frame, node: Node, declaration: Node) -> Meaning:
    if declaration["id"] in f.bindings:
        return f.bindings[declaration["id"]]
    if declaration["kind"] == "EnumConstantDecl":
        return Value(f"{f.types.of(node)}_{declaration['name']}", f.types.of(node))
    constant = f.program.declarations.constants.get(declaration["id"])
    if constant is None or not spelled_type(constant).startswith("const ") or not children(constant):
        raise Unsupported(f"the name {declaration['name']}, which is neither local nor a constant")
    calls.require_visible(f, constant, node)
    return Value(f.program.constant(constant), f.types.of(constant))


def object_of(f: Frame, member: Node) -> Meaning:
    """Returns the object to the left of a dot or an arrow. `this` and an overloaded arrow already denote the object."""
    left = children(member)[0]
    meaning = evaluate(f, left)
    is_object = unwrapped(left)["kind"] in ("CXXThisExpr", "CXXOperatorCallExpr")
    return dereference(f, meaning) if member["isArrow"] and not is_object else meaning


def literal(template: str, numbers: tuple[int, ...], of: Type) -> Value:
    if of.name not in RANGES or not all(RANGES[of.name][0] <= number <= RANGES[of.name][1] for number in numbers):
        raise Unsupported(f"a constant that does not fit into {of.name}")
    texts = [str(number) if of.kind == "unsigned" else f"({number})%Z" for number in numbers]
    return Value(template.format(*texts), of, literals=(template, numbers))


def cast(f: Frame, node: Node, operand: Node) -> Meaning:
    how = node["castKind"]
    if how in NEUTRAL_CASTS:
        return evaluate(f, operand)
    if how == "LValueToRValue":
        meaning = evaluate(f, operand)
        # A pointer from std::get_if stays a place, which remembers the variant that it points into.
        return meaning if isinstance(meaning, Place) and meaning.type.kind == "option" else f.load(meaning)
    value = value_of(f, operand)
    if how == "PointerToBoolean":
        return Value(f"(has_value {value.term})", BOOL)
    target = f.types.of(node)
    if how == "IntegralCast" and value.type == BOOL:
        return literal(f"(if {value.term} then {{}} else {{}})", (1, 0), target)
    if how != "IntegralCast" or value.type.name not in RANGES or target.name not in RANGES:
        raise Unsupported(f"the cast {how} from {value.type}")
    if value.literals:
        return literal(*value.literals, target)
    (low, high), (target_low, target_high) = RANGES[value.type.name], RANGES[target.name]
    term = value.term
    if value.type.kind != target.kind:
        term = f"(Z.of_N {term})" if target.kind == "signed" else f.attempt(f"to_unsigned {term}")
    is_wider = high <= target_high and (low >= target_low or target.kind == "unsigned")
    return Value(term if is_wider else f.attempt(f"fit_{target.name} {term}"), target)


def aggregate(f: Frame, node: Node) -> Meaning:
    declarations = f.program.declarations
    struct = declarations.types.get(declarations.full_name(plain_name(spelled_type(node))), {})
    members, parts = children_of_kind(struct, "FieldDecl"), children(node)
    if members and all(map(is_reference, members)):
        return Visitor(struct, {m["name"]: f.as_place(part) for m, part in zip(members, operands(f, parts))})
    record = f.types.of(node)
    if record.kind != "record" or len(parts) != len(members) or f.types.holds_references(record):
        raise Unsupported(f"this initializer list for {record}")

    def member(name: str, part: Node) -> Value:
        if part["kind"] == "CXXDefaultInitExpr":
            return Value(f.types.field_default(record, name), f.types.fields[record][name])
        return value_of(f, part)

    values = f.unordered([functools.partial(member, m["name"], part) for m, part in zip(members, parts)])
    return Value("(" + " ".join([f"mk_{record}"] + [f.load(value).term for value in values]) + ")", record)


def closure(f: Frame, node: Node) -> Closure:
    bindings, parts = dict(f.bindings), children(node)
    for member, capture in zip(children_of_kind(parts[0], "FieldDecl"), parts[1:-1]):
        source = unwrapped(capture)
        source = unwrapped(children(source)[0]) if source["kind"] == "CXXConstructExpr" else source
        if source["kind"] != "DeclRefExpr":
            raise Unsupported("a capture that is not a variable")
        if not is_reference(member):
            value = value_of(f, capture)
            bindings[source["referencedDecl"]["id"]] = dataclasses.replace(value, term=f.let(value.term))
    return Closure(node, bindings)


def element_at(f: Frame, vector: Place, index: str) -> Place:
    index = f.let(index, "i")
    f.check(f"({index} <? size {f.peek(vector, SIZE)})")
    return f.inside(vector, ELEMENT, index)


def vector_of(f: Frame, position: Value) -> Place:
    """Returns the vector that a pointer or an iterator points into."""
    if position.base is None:
        raise Unsupported("a pointer that does not point into a vector")
    f.require_valid(dataclasses.replace(f.inside(position.base, ELEMENT), born=position.born))
    return position.base


def dereference(f: Frame, meaning: Meaning) -> Place:
    place = f.as_place(meaning)
    if place.type.kind == "option":
        f.check(f"(has_value {f.peek(place, SIZE)})")
        return f.inside(place, CONTENT)
    position = f.load(meaning)
    if position.type == ITERATOR:
        return element_at(f, vector_of(f, position), position.term)
    if position.type != POINTER:
        raise Unsupported(f"a dereference of {position.type}")
    return f.inside(vector_of(f, position), ELEMENT, f.let(f"value_of {position.term}", "i", may_fail=True))


def arithmetic(f: Frame, operator: str, a: Value, b: Value) -> Value:
    if a.type != b.type or a.type.name not in RANGES:
        raise Unsupported(f"the operator {operator} on {a.type} and {b.type}")
    is_signed = a.type.kind == "signed"
    if operator == "-" and not is_signed:
        return Value(f.attempt(f"subtract {a.term} {b.term}"), a.type)
    if operator in ("+", "-", "*"):
        return Value(f.attempt(f"fit_{a.type.name} ({a.term} {operator} {b.term})" + "%Z" * is_signed), a.type)
    if operator == "/" and not is_signed and b.literals and all(b.literals[1]):
        return Value(f"({a.term} / {b.term})", a.type)
    if operator == "<<" and a.literals and b.literals and a.literals[0] == b.literals[0] == "{}":
        return literal("{}", (a.literals[1][0] << b.literals[1][0],), a.type)
    raise Unsupported(f"the operator {operator} on {a.type.name}")


def compare(f: Frame, operator: str, a: Value, b: Value) -> Value:
    if operator == "!=":
        return Value(f"(negb {compare(f, '==', a, b).term})", BOOL)
    if operator in (">", ">="):
        return compare(f, operator.replace(">", "<"), b, a)
    if operator == "==" and b.type == POINTER and b.term == "None":
        return Value(f"(negb (has_value {a.term}))", BOOL)
    if operator == "==" and a.type.kind == "option" and a.type.element == b.type and b.type.kind == "unsigned":
        return Value(f"(holds_value {a.term} {b.term})", BOOL)
    if a.type != b.type or a.type == ITERATOR and not vector_of(f, a).is_same(vector_of(f, b)):
        raise Unsupported(f"a comparison of unrelated values of {a.type} and {b.type}")
    if operator == "==":
        return Value(f.types.equal(a.type, a.term, b.term), BOOL)
    if operator == "<=" and a.type.kind == "unsigned":
        return Value(f"({a.term} <=? {b.term})", BOOL)
    if operator == "<=":
        return Value(f"(negb {f.types.less(a.type, b.term, a.term)})", BOOL)
    return Value(f.types.less(a.type, a.term, b.term), BOOL)


def assign(f: Frame, target: Meaning, value: Value) -> Place:
    place = f.as_place(target)
    if place.type != value.type or f.types.holds_references(place.type):
        raise Unsupported(f"an assignment of {value.type} to {place.type}")
    if value.base is not None:
        known = f.targets[place.root]
        if any(step.index for step in value.base.steps) or not (known.base or value.base).is_same(value.base):
            raise Unsupported("a pointer that points into different vectors")
        f.targets[place.root] = dataclasses.replace(known, base=value.base, born=min(known.born, value.born))
    f.store(place, value.term)
    return place


def unary(f: Frame, operator: str, operand: Meaning, is_postfix: bool) -> Meaning:
    if operator == "!":
        return Value(f"(negb {f.load(operand).term})", BOOL)
    if operator == "*":
        return dereference(f, operand)
    place = f.as_place(operand)
    if operator == "&" and place.steps and place.steps[-1].name == ELEMENT:
        last = place.steps[-1]
        f.require_valid(place)
        vector = dataclasses.replace(place, type=last.outer, steps=place.steps[:-1])
        return Value(f"(Some {last.index})", POINTER, vector, f.time)
    if operator not in ("++", "--"):
        raise Unsupported(f"the operator {operator} here")
    old = f.load(place)
    old = dataclasses.replace(old, term=f.let(old.term)) if is_postfix else old
    if old.type == ITERATOR and operator == "++":
        f.store(place, f.attempt(f"advance {f.peek(vector_of(f, old), SIZE)} {old.term} 1%Z"))
    else:
        f.store(place, arithmetic(f, operator[0], old, literal("{}", (1,), old.type)).term)
    return old if is_postfix else place


def binary(f: Frame, node: Node, left: Node, right: Node) -> Meaning:
    operator = node["opcode"]
    if operator in ("&&", "||"):
        rest, known = functools.partial(value_of, f, right), Value("false" if operator == "&&" else "true", BOOL)
        return f.choose(site(node), value_of(f, left).term,
                        [("true", rest), ("false", lambda: known)] if operator == "&&" else
                        [("true", lambda: known), ("false", rest)])
    a, b = operands(f, [left, right])
    if operator == "=":
        return assign(f, a, f.load(b))
    if node["kind"] == "CompoundAssignOperator":
        return assign(f, a, arithmetic(f, operator[:-1], f.load(a), f.load(b)))
    if operator in ("==", "!=", "<", "<=", ">", ">="):
        return compare(f, operator, f.load(a), f.load(b))
    return arithmetic(f, operator, f.load(a), f.load(b))
