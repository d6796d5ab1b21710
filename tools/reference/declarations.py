"""Reduces a C++ header in this project's style to its public declarations and their comments."""

import dataclasses
import re
from collections.abc import Iterator

# This pattern matches comments, preprocessor lines, strings and characters. Brackets within them mean nothing.
NOT_CODE = re.compile(r"""//.*|/\*[\s\S]*?\*/|^#.*|"(?:\\.|[^"\\])*"|(?<!\w)'(?:\\.|[^'\\])+'""", re.MULTILINE)
ACCESS = re.compile(r"\s*(public|protected|private):")
CLASS = re.compile(r"^ *(class|struct) (?:\[\[\w+\]\] )?(\w+)", re.MULTILINE)
# This pattern matches what can precede the body of a function, but not a braced initializer.
BEFORE_BODY = re.compile(r"(\)( const| noexcept| override| final| ?&&?)*( -> .*)?|\})$")
OMITTED = re.compile(r"\s*(template <.*>\s*)?((friend )?(class|struct) \w+;|static_assert)|.*\binternal::", re.DOTALL)
# No installed header defines these types, so a program cannot use a declaration that names one. The list cannot be
# derived, because other undefined types, such as ServerDisk, are handles that a program passes on.
INTERNAL = re.compile(r"\b(BulkBackup|DataDisk|DataStore|Group|MultiCaller|Network|ProgramLoop|SnapshotStore"
                      r"|StorageEnvironment|SystemCalls)\b")
NAME = re.compile(r"\b(?:using|concept|enum class|enum) ([\w:]+)|(\w+)(?:\(| =|\{)")


@dataclasses.dataclass
class Declaration:
    namespace: str
    name: str
    text: str  # The text includes the comments and blank lines before the declaration.


class Header:
    def __init__(self, source: str) -> None:
        lines = re.split(r"^(?!//)", source, maxsplit=1, flags=re.MULTILINE)[0]
        self.comment = re.sub(r"^// ?", "", lines, flags=re.MULTILINE)
        self.includes: list[str] = re.findall(r'^#include "(.*)"', source, re.MULTILINE)
        self._text = re.sub(r"^ *// NOLINT.*\n| +// NOLINT.*", "", source, flags=re.MULTILINE)
        self._code = NOT_CODE.sub(lambda match: " " * len(match[0]), self._text)

    def declarations(self) -> list[Declaration]:
        return list(self._scope(0, len(self._code), "", True))

    def _closing(self, opening: int) -> int:
        depth = 0
        for position in range(opening, len(self._code)):
            depth += (self._code[position] in "({") - (self._code[position] in ")}")
            if depth == 0:
                return position
        raise ValueError(f"a bracket is never closed: {self._text[opening:opening + 80]}")

    def _next_line(self, position: int) -> int:
        return self._code.index("\n", position) + 1

    def _end_of_head(self, start: int) -> int:
        """Returns the position of the declaration's semicolon, or of the brace that opens its scope or body."""
        position = start
        while (character := self._code[position]) != ";":
            if character == "{":
                head = self._code[start:position].strip()
                is_function = BEFORE_BODY.search(head) and not re.search(r"\brequires\([^()]*\)$", head)
                if is_function or CLASS.search(head) or head.startswith("namespace"):
                    break
            position = (self._closing(position) if character in "({" else position) + 1
        return position

    def _scope(self, start: int, stop: int, namespace: str, is_public: bool) -> Iterator[Declaration]:
        while self._code[start:stop].strip():
            if access := ACCESS.match(self._code, start):
                is_public, end = access[1] != "private", self._next_line(access.end())
                if is_public:
                    yield Declaration(namespace, "", self._text[start:end])
                start = end
                continue
            opening = self._end_of_head(start)
            closing = opening if self._code[opening] == ";" else self._closing(opening)
            head, end = self._code[start:opening + 1], self._next_line(closing)
            if inner := re.match(r"\s*namespace ([\w:]+) \{", head):
                if "internal" not in inner[1]:
                    name = f"{namespace}::{inner[1]}".lstrip(":")
                    yield from self._scope(self._next_line(opening), closing, name, True)
            elif is_public and not OMITTED.match(head) and not INTERNAL.search(head):
                yield Declaration(namespace, *self._reduce(start, opening, closing, end))
            start = end

    def _reduce(self, start: int, opening: int, closing: int, end: int) -> tuple[str, str]:
        """Returns the name and the public text of one declaration."""
        head, text = self._code[start:opening + 1], self._text[start:end]
        if kind := CLASS.search(head):
            if (first := self._next_line(opening)) < end:
                members = "".join(member.text for member in self._scope(first, closing, "", kind[1] == "struct"))
                text = self._text[start:first] + members + self._text[self._text.rindex("\n", 0, closing) + 1:end]
            return kind[2], text
        # The bodies of virtual functions and of default constructors stay, because they state defaults.
        if opening != closing and not re.match(r"\s*(virtual |\w+\(\))", head):
            initializers = re.search(r"\s+: \w.*[({]", head, re.DOTALL)
            signature = self._text[start:start + initializers.start() if initializers else opening]
            text = signature.rstrip() + ";" + self._text[closing + 1:end]
        name = NAME.search(head)
        return (name[1] or name[2] if name else ""), text
