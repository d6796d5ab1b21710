"""Finds broken references and overlong table cells in the documentation of a source tree."""

import os
import pathlib
import posixpath
import re
import urllib.parse

import page

# This page must link every page of the manual.
INDEX = "docs/README.md"
# Files with these suffixes can refer to a documentation page in a comment, a help text or a message.
SOURCE_SUFFIXES = {".h", ".cc", ".proto", ".sh", ".py", ".bzl", ".bazel", ".tla", ".v", ".ml", ".go", ".service"}
# These tests build temporary source trees, so the Markdown files that they name do not exist in the project.
TESTS_WITH_FAKE_TREES = {"tests/project/docs/links_test.py", "tests/project/tidy/source_tree_test.cc"}
# A path that contains one of these words is a pattern, not the name of a file.
PLACEHOLDER = re.compile(r"NAME|\bID\b|\bFILE\b")
# A table cell of the manual holds one fact, in at most this many words.
CELL_WORDS_MAX = 40


class Tree:
    """The files of a project, without build output and third-party test data. Paths are relative to the root."""

    def __init__(self, root):
        self.root = pathlib.Path(root)
        self.files = []
        for directory, children, names in os.walk(self.root):
            children[:] = [name for name in children if not name.startswith((".", "bazel-")) and name != "testdata"]
            self.files += [pathlib.Path(directory, name).relative_to(self.root).as_posix() for name in names]
        self.files.sort()
        self.top_directories = {path.split("/")[0] for path in self.files if "/" in path}
        self.pages = {path: page.parse(self.read(path)) for path in self.files if path.endswith(".md")}

    def read(self, path):
        return (self.root / path).read_text(encoding="utf-8", errors="replace")

    def exists(self, path):
        return path.split("/")[0] not in ("", "..") and (self.root / path).exists()

    def is_missing(self, path, named_in):
        """Returns true if `path` looks like a path in the project, but exists neither at the root nor nearby."""
        if path.split("/")[0] not in self.top_directories or PLACEHOLDER.search(path):
            return False
        return not any(self.exists((base / path).as_posix()) for base in pathlib.PurePosixPath(named_in).parents)


def relative_links(tree, source):
    """Yields the line, the text, the target path and the anchor of each link in `source` that has no URL scheme."""
    for line, text in tree.pages[source].links:
        url = urllib.parse.urlsplit(text)
        if url.scheme or url.netloc:
            continue
        path = urllib.parse.unquote(url.path)
        target = posixpath.normpath(posixpath.join(posixpath.dirname(source), path)) if path else source
        yield line, text, target, urllib.parse.unquote(url.fragment)


def broken_links(tree):
    for source in tree.pages:
        for line, text, target, anchor in relative_links(tree, source):
            if not tree.exists(target):
                yield f"{source}:{line}: the link {text} leads to no file of the project"
            elif anchor:
                target_page = tree.pages.get(target) or tree.pages.get(posixpath.join(target, "README.md"))
                if target_page is None or anchor not in target_page.anchors:
                    yield f"{source}:{line}: the link {text} names no heading of {target}"


def unlisted_pages(tree):
    listed = {target for _, _, target, _ in relative_links(tree, INDEX)} if INDEX in tree.pages else set()
    for path in tree.pages:
        if path.startswith("docs/") and path != INDEX and path not in listed:
            yield f"{INDEX}:1: there is no link to {path}; add it to the table of pages"


def stale_paths(tree):
    for source, parsed in tree.pages.items():
        for line, text in parsed.spans:
            if re.fullmatch(r"[\w-]+/[\w./-]*", text) and tree.is_missing(text, source):
                yield f"{source}:{line}: {text} does not exist"
    for source in tree.files:
        if source in TESTS_WITH_FAKE_TREES:
            continue
        if source == "run" or posixpath.splitext(source)[1] in SOURCE_SUFFIXES:
            text = tree.read(source)
            for match in re.finditer(r"(?<![\w./-])[\w-]+/[\w./-]+\.md\b", text) if ".md" in text else ():
                if tree.is_missing(match[0], source):
                    line = text.count("\n", 0, match.start()) + 1
                    yield f"{source}:{line}: {match[0]} does not exist"


def long_cells(tree):
    for source, parsed in tree.pages.items():
        if source.startswith("docs/") or "/" not in source:
            for line, text in parsed.cells:
                if (words := len(text.split())) > CELL_WORDS_MAX:
                    yield f"{source}:{line}: a table cell has {words} words; keep one fact, and move the rest to prose"


def check(tree):
    """Returns one message, `path:line: problem`, for each broken reference and overlong cell."""
    return [*broken_links(tree), *unlisted_pages(tree), *stale_paths(tree), *long_cells(tree)]
