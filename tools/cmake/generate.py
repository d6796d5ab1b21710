#!/usr/bin/env -S python3 -B
"""Prints the CMake build's targets, which it derives from the BUILD.bazel files. CMakeLists.txt runs it."""

import pathlib
import posixpath
import re
import sys
import textwrap
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from cmake.build_files import BuildFiles, ForProcessor, Rule, split_label  # noqa: E402

PROGRAMS = ("//cli:lockstep", "//cli:lockstep-fuzz", "//cli:lockstep-harness", "//cli/check:lockstep-check",
            "//server/lockstepd")
SOURCES_PER_PART = 24  # tools/cc/unity.bzl uses the same number.


def constants_of(root: pathlib.Path, path: str) -> dict[str, Any]:
    """Evaluates a file of third_party. Its calls of system_libraries are returned under the key "declared"."""
    declared: dict[str, dict[str, str]] = {}

    def system_libraries(name: str, libraries: dict[str, str], **attributes: Any) -> None:
        declared[name] = libraries

    def ignore(*arguments: Any, **attributes: Any) -> Any:
        return ignore

    names: dict[str, Any] = dict.fromkeys(["load", "repository_rule", "abseil_repository", "others_data"], ignore)
    names["attr"] = type("Attr", (), {"string_dict": ignore})
    names["native"] = type("Native", (), {"existing_rule": lambda name: None})
    names |= {"system_libraries": system_libraries, "declared": declared}
    exec((root / path).read_text(), names)
    return names


def command(function: str, name: str, arguments: dict[str, list[str]]) -> str:
    """Formats the call of a function of rules.cmake."""
    lines = [f"{function}({name}"]
    for keyword, values in arguments.items():
        if values:
            text = " ".join([keyword, *dict.fromkeys(values)])
            lines += textwrap.wrap(text, 118, initial_indent="  ", subsequent_indent="    ", break_on_hyphens=False,
                                   break_long_words=False)
    return "\n".join(lines) + ")\n"


class Generator:
    """Translates targets into calls of rules.cmake, each after those that it depends on."""

    def __init__(self, root: pathlib.Path) -> None:
        self.build_files = BuildFiles(root)
        self.commands: list[str] = []
        self.translated: dict[str, list[str]] = {}
        repositories = constants_of(root, "third_party/repositories.bzl")
        repositories["lockstep_libraries"]()
        self.system_libraries: dict[str, dict[str, str]] = repositories["declared"]
        self.abseil: dict[str, str] = constants_of(root, "third_party/abseil.bzl")["_PACKAGES"]

    def external(self, label: str) -> list[str]:
        """Returns the Abseil target, or the pkg-config modules, of a label in another repository."""
        repository, _, target = label[1:].partition("//")
        path, name = split_label("//" + (target or f":{repository}"), "")
        if repository != "com_google_absl":
            return [f"pkg:{module}" for module in self.system_libraries[repository][name].split()]
        members = (member.partition("=") for member in self.abseil[path.removeprefix("absl/")].split())
        return [f"absl::{module or member}" for member, _, module in members if member == name]

    def dependencies(self, rule: Rule) -> list[str]:
        """Translates what `rule` depends on, and returns the items to link."""
        items = rule.values("linkopts")
        for label in rule.values("deps") + rule.values("needs"):
            if label.startswith("@"):
                items += self.external(label)
            elif (dependency := self.build_files.find(label, rule.package)) is None:
                raise KeyError(f"//{rule.package}:{rule.name} depends on {label}, which is not a known rule")
            else:
                items += self.translate(dependency)
        return sorted(set(items))

    def files(self, label: str, package: str) -> list[str]:
        """Returns the paths of the source files that a label stands for."""
        rule = self.build_files.find(label, package)
        if rule is None:
            return [posixpath.join(*split_label(label, package))]
        return [file for source in rule.values("srcs") for file in self.files(source, rule.package)]

    def generator_of(self, label: str, package: str) -> Rule | None:
        """Returns the genrule that produces a source, which is named by its rule or by its output."""
        path, name = split_label(label, package)
        rules = self.build_files.package(path).values()
        return next((rule for rule in rules if rule.kind == "genrule" and name in [rule.name, *rule.values("outs")]),
                    None)

    def translate(self, rule: Rule) -> list[str]:
        """Emits a rule's commands once, and returns the items that its dependents link."""
        target = "lockstep." + posixpath.join(rule.package, rule.name).replace("/", ".")
        if target not in self.translated:
            self.translated[target] = self.emit(target, rule)
        return self.translated[target]

    def emit(self, target: str, rule: Rule) -> list[str]:
        if rule.kind == "genrule":
            return self.emit_genrule(target, rule)
        links = self.dependencies(rule)
        if rule.kind == "component":
            self.commands.append(command("lockstep_component", rule.name, {"LINKS": links}))
            return [f"Lockstep::{rule.name}"]
        if rule.kind == "proto_library":
            links += self.translate(self.build_files.package("runtime/protos")["protos"])
            protos = [file for source in rule.values("srcs") for file in self.files(source, rule.package)]
            self.commands.append(command("lockstep_protos", target, {"PROTOS": protos, "LINKS": links}))
            return [target]

        arguments: dict[str, list[str]] = {"DIRECTORY": [rule.package], "SOURCES": []}
        for source in rule.values("srcs") + rule.values("hdrs"):
            if isinstance(source, ForProcessor):
                arguments.setdefault(f"SOURCES_{source.processor}", []).append(source.value)
            elif generator := self.generator_of(source, rule.package):
                links += self.translate(generator)
            elif source.endswith(".cc"):
                arguments["SOURCES"].append(source)
        if not arguments["SOURCES"] and rule.kind != "cc_binary":
            return links
        if rule.kind == "unity_library":
            extra = rule.attributes.get("extra_parts", 0)
            arguments["PARTS"] = [str(-(-len(arguments["SOURCES"]) // SOURCES_PER_PART) + extra)]
        arguments |= {"DEFINES": rule.values("local_defines"), "LINKS": links}
        if rule.kind == "cc_binary":
            self.commands.append(command("lockstep_program", rule.name, arguments))
        else:
            self.commands.append(command("lockstep_library", target, arguments))
        return [target]

    def emit_genrule(self, target: str, rule: Rule) -> list[str]:
        def expand(variable: re.Match[str]) -> str:
            if variable.group(2):
                return self.files(variable.group(2), rule.package)[0]
            return {"$$": "$", "$@": '"$OUTPUT"', "$(SRCS)": "$INPUTS"}[variable.group(1)]

        script = re.sub(r"(\$\$|\$@|\$\(location ([^)]+)\)|\$\(\w+\))", expand, rule.attributes["cmd"])
        (output,) = rule.values("outs")
        inputs = [file for source in rule.values("srcs") for file in self.files(source, rule.package)]
        call = command("lockstep_generated", target, {"OUTPUT": [f"{rule.package}/{output}"], "INPUTS": inputs})
        self.commands.append(f"set(lockstep_script [==[{textwrap.dedent(script)}]==])\n{call}")
        return [target]

    def generate(self) -> str:
        roots = [rule for rule in self.build_files.package("").values() if rule.kind == "component"]
        for rule in roots + [self.build_files.find(label, "") for label in PROGRAMS]:
            assert rule is not None
            self.translate(rule)
        watched = {"DIRECTORIES": [f"./{package}" for package in sorted(self.build_files.packages)],
                   "PATTERNS": sorted(self.build_files.patterns)}
        return command("lockstep_watch", "", watched) + "".join(self.commands)


if __name__ == "__main__":
    print(Generator(pathlib.Path(__file__).resolve().parents[2]).generate(), end="")
