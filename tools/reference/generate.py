#!/usr/bin/env -S python3 -B
"""Writes the API reference, docs/reference, from the public headers, and the tables of docs/flags.md.

    tools/reference/generate.py
"""

import functools
import itertools
import pathlib
import re
import sys
from collections.abc import Iterator

ROOT = pathlib.Path(__file__).resolve().parents[2]
OUTPUT = ROOT / "docs/reference"
sys.path.insert(0, str(ROOT / "tools"))

from reference import flags  # noqa: E402
from reference.declarations import NOT_CODE, Declaration, Header  # noqa: E402
from reference.libraries import LIBRARIES  # noqa: E402

# This type maps the path of a header to the declarations that a page shows of it.
Sections = dict[str, list[Declaration]]


@functools.cache
def header(path: str) -> Header:
    return Header((ROOT / path).read_text(encoding="utf-8"))


@functools.cache
def declarations(path: str) -> list[Declaration]:
    try:
        return header(path).declarations()
    except (ValueError, IndexError) as error:
        sys.exit(f"{path} cannot be parsed ({error}); format it, or extend tools/reference/declarations.py")


def includes(path: str) -> list[str]:
    return [included for included in header(path).includes if (ROOT / included).exists()]


def reachable(entry: str) -> list[tuple[str, Declaration]]:
    """Returns each declaration that a program gets by including `entry`, and its header."""
    paths = [entry]
    for path in paths:
        paths.extend(included for included in includes(path) if included not in paths)
    return [(path, item) for path in paths for item in declarations(path)]


def aliased(entry: str) -> Iterator[tuple[str, Declaration]]:
    """Yields each declaration that the public header `entry` imports with `using`, and its header."""
    reached = reachable(entry)
    text = "".join(item.text for item in declarations(entry))
    for name in re.findall(r"^using (?:\w+ = )?([\w:]+);", text, re.MULTILINE):
        found = [(path, item) for path, item in reached
                 if f"{item.namespace}::{item.name.split('::')[-1]}" == f"lockstep::{name}"]
        # A program may name a class that the public headers only declare.
        opaque = f"\nclass {name.split('::')[-1]};\n"
        if not found and all(opaque not in (ROOT / path).read_text(encoding="utf-8") for path, _ in reached):
            sys.exit(f"{entry} imports {name}, but no declaration was found; extend tools/reference/declarations.py")
        yield from found


@functools.cache
def renamings() -> list[tuple[str, str, str]]:
    """Returns the public name, the namespace and the inner name of each type that a public header renames."""
    text = "".join(item.text for name in LIBRARIES for item in declarations(f"include/lockstep/{name}.h"))
    return re.findall(r"^using (\w+) = ([\w:]+)::(\w+);", text, re.MULTILINE)


def with_public_names(code: str, namespace: str) -> str:
    """Calls types as programs do. In the namespace `lockstep`, an inner name such as Answer may mean another type."""
    for public, inner, name in renamings():
        if f"{namespace}::".startswith(f"lockstep::{inner}::"):
            uses = rf"(?P<kept>{NOT_CODE.pattern}|(?:struct|class|using) {name}\b)|(?<![\w:]){name}\b"
            code = re.sub(uses, lambda match: match["kept"] or public, code, flags=re.MULTILINE)
    return code


def unshown_types(name: str, books: dict[str, Sections]) -> dict[str, list[str]]:
    """Returns, by their headers, the types that the page `name` mentions and no page shows."""
    shown = [item for sections in books.values() for items in sections.values() for item in items]
    code = NOT_CODE.sub("", "".join(item.text for items in books[name].values() for item in items))
    words = set(re.findall(r"\b([A-Z]\w+)\b(?!\()", code))
    types: dict[str, list[str]] = {}
    for path, item in reachable(f"include/lockstep/{name}.h"):
        if item.name in words and re.search(r"^(class|struct|enum|using) ", item.text, re.MULTILINE):
            if all(other.name != item.name for other in shown):
                types.setdefault(path, []).append(item.name)
    return types


def render(name: str, books: dict[str, Sections]) -> str:
    sections = books[name]
    library = LIBRARIES[name]
    parts = [f"# lockstep/{name}.h",
             "`tools/reference/generate.py` writes this page from the headers. [All libraries](../api.md#libraries)",
             f"**Threads.** {library.threads}",
             f"**Errors.** {library.errors} The comments name the errors of particular calls."]
    rows = ["| header | types |", "|---|---|"]
    for path, items in sections.items():
        types = [f"`{item.name}`" for item in items if re.search(r"^(class|struct|enum) ", item.text, re.MULTILINE)]
        rows.append(f"| [{path}](#{re.sub('[/.]', '', path)}) | {', '.join(types)} |")
    parts.append("\n".join(rows))
    for path, items in sections.items():
        parts.append(f"## {path}")
        if items == declarations(path):
            parts.append(header(path).comment.strip())
        for namespace, group in itertools.groupby(items, lambda item: item.namespace):
            code = with_public_names("".join(item.text for item in group).strip("\n"), namespace)
            parts.append(f"```cpp\nnamespace {namespace} {{\n\n{code}\n\n}}\n```")
    if others := unshown_types(name, books):
        rows = [f"| `{path}` | {', '.join(f'`{other}`' for other in others[path])} |" for path in sorted(others)]
        parts += ["## Other types", "The declarations above also mention these types, which their headers document.",
                  "\n".join(["| header | types |", "|---|---|", *rows])]
    return "\n\n".join(parts) + "\n"


def pages() -> dict[str, str]:
    """Returns the text of each page by its file name."""
    if unlisted := {path.stem for path in ROOT.glob("include/lockstep/*.h")} - set(LIBRARIES):
        sys.exit(f"add {', '.join(sorted(unlisted))} to tools/reference/libraries.py")
    shown: set[str] = set()
    books = {}
    for name, library in LIBRARIES.items():
        entry = f"include/lockstep/{name}.h"
        paths = [entry, *library.headers.split(), *includes(entry)]
        sections = {path: declarations(path) for path in paths if path not in shown}
        shown.update(sections)
        for path, item in [*aliased(entry), *(pair for pair in reachable(entry) if pair[1].name in library.types)]:
            if path not in shown:
                sections.setdefault(path, []).append(item)
        books[name] = sections
    return {f"{name}.md": render(name, books) for name in books}


def flags_page() -> str:
    return flags.with_tables(*((ROOT / path).read_text(encoding="utf-8") for path in (flags.PAGE, flags.SOURCE)))


if __name__ == "__main__":
    if sys.argv[1:]:
        sys.exit(__doc__)
    OUTPUT.mkdir(exist_ok=True)
    for file, page in pages().items():
        (OUTPUT / file).write_text(page, encoding="utf-8")
    (ROOT / flags.PAGE).write_text(flags_page(), encoding="utf-8")
