"""Writes OCaml functions that read the core's types, as tests/raft/proof/core_words.h writes them."""
from coq.declarations import UNIT, Type, Types


def reader(of: Type) -> str:
    if of.kind in ("list", "option"):
        return f"(Words.{of.kind} {reader(of.element)})"
    return f"Words.{of.kind}" if of.kind in ("unsigned", "signed", "bool") else f"read_{of}"


def decoders(types: Types) -> str:
    lines = ["open Core"]
    for of in types.nodes:
        if of.kind == "record":
            prefix = of.name[0].lower() + of.name[1:]
            fields = [(f"{prefix}_{name}", content) for name, content in types.fields[of].items()]
            body = "".join(f"\n  let {name} = {reader(content)} () in" for name, content in fields)
            body += "\n  { " + "; ".join(name for name, _ in fields) + " }" if fields else f" Mk_{of}"
        else:
            body = "\n  match Words.small () with"
            for number, (case, content) in enumerate(types.cases[of].items()):
                body += f"\n  | {number} -> {case[0].upper()}{case[1:]}"
                body += "" if content == UNIT else f" ({reader(content)} ())"
            body += f'\n  | _ -> failwith "no such {of}"'
        lines.append(f"let read_{of} () ={body}")
    return "\n\n".join(lines) + "\n"
