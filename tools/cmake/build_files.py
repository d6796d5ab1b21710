"""Reads the repository's BUILD.bazel files without Bazel, by evaluating them as Python with stand-ins for the rules."""

import dataclasses
import pathlib
import types
from collections.abc import Callable, Sequence
from typing import Any

# These rules declare targets that a library or program can depend on.
RULES = ("alias", "cc_binary", "cc_library", "cc_proto_library", "component", "filegroup", "genrule", "proto_library",
         "unity_library")
# These functions declare nothing that CMake needs. Any unlisted function is an error, so none is skipped by mistake.
IGNORED = ("cc_test", "config_setting", "exports_files", "load", "package", "precompiled_header",
           "sh_binary", "sh_test", "test_suite", "unity_build", "unity_test")
# The select() conditions with these names depend on the CPU architecture. Every other condition is treated as false.
PROCESSORS = ("x86_64", "aarch64")


@dataclasses.dataclass(frozen=True)
class ForProcessor:
    """A value that applies only to one processor, or to all that the other values of its select() do not name."""

    processor: str
    value: str


@dataclasses.dataclass
class Rule:
    """One call of a rule in a BUILD.bazel file."""

    kind: str
    package: str
    name: str
    attributes: dict[str, Any]

    def values(self, attribute: str) -> list[Any]:
        return list(self.attributes.get(attribute, []))


def select(branches: dict[str, list[str]]) -> Sequence[str | ForProcessor]:
    """Stands in for Bazel's select()."""
    default = branches["//conditions:default"]
    chosen = [ForProcessor(processor, value) for processor in PROCESSORS for value in branches.get(f":{processor}", [])]
    if not chosen:
        return default
    return chosen + [ForProcessor("other", value) for value in default]


def split_label(label: str, package: str) -> tuple[str, str]:
    """Returns the package and the name of a label that appears in `package`."""
    if not label.startswith("//"):
        return package, label.removeprefix(":")
    path, _, name = label[2:].partition(":")
    return path, name or path.rpartition("/")[2]


class BuildFiles:
    """The packages below a root directory, which are read when they are first needed."""

    def __init__(self, root: pathlib.Path) -> None:
        self.root = root
        self.packages: dict[str, dict[str, Rule]] = {}
        # The build must be configured again when the files that match one of these change.
        self.patterns: set[str] = set()

    def package(self, path: str) -> dict[str, Rule]:
        """Returns the rules of a package by their names."""
        if path not in self.packages:
            self.packages[path] = self._read(path)
        return self.packages[path]

    def find(self, label: str, package: str) -> Rule | None:
        """Returns the rule that a label names, following aliases, or None if it names a file."""
        path, name = split_label(label, package)
        rule = self.package(path).get(name)
        return self.find(rule.attributes["actual"], path) if rule and rule.kind == "alias" else rule

    def _read(self, path: str) -> dict[str, Rule]:
        package: dict[str, Rule] = {}
        directory = self.root / path

        def glob(include: Sequence[str], exclude: Sequence[str] = (), allow_empty: bool = True) -> list[str]:
            self.patterns.update(str(pathlib.Path(path, pattern)) for pattern in include)

            def matches(patterns: Sequence[str]) -> set[str]:
                return {str(file.relative_to(directory)) for pattern in patterns for file in directory.glob(pattern)}

            return sorted(matches(include) - matches(exclude))

        def existing_rules() -> dict[str, dict[str, Any]]:
            """As in Bazel, the files of a rule are labels."""
            return {name: {"name": name} | {key: [f":{file}" for file in rule.values(key)] for key in ("srcs", "hdrs")}
                    for name, rule in package.items()}

        def rule(kind: str) -> Callable[..., None]:
            def declare(name: str, **attributes: Any) -> None:
                package[name] = Rule(kind, path, name, attributes)

            return declare

        names: dict[str, Any] = {kind: rule(kind) for kind in RULES}
        names |= dict.fromkeys(IGNORED, lambda *arguments, **attributes: None)
        native = types.SimpleNamespace(existing_rules=existing_rules, filegroup=names["filegroup"], glob=glob)
        macros = {"load": names["load"], "native": native, "type": lambda value: type(value).__name__}
        for file in "tools/deciding_sources.bzl", "tools/cc/unity.bzl":
            exec((self.root / file).read_text(), macros)
        names |= {name: macros[name] for name in ("deciding_sources", "other_files")} | {"glob": glob, "select": select}
        exec(compile((directory / "BUILD.bazel").read_text(), f"{path}/BUILD.bazel", "exec"), names)
        return package
