"""Parses a Markdown page into the parts that the documentation tests check."""

import collections
import dataclasses
import html.parser
import re

from markdown_it import MarkdownIt

# An Item is a fragment of a Markdown page, with the number of the line at which its paragraph, table row or code
# block starts.
Item = collections.namedtuple("Item", "line text")
# A Block is a code block. `info` has the words after the opening fence, and is empty for an indented block.
Block = collections.namedtuple("Block", "line info text")


@dataclasses.dataclass
class Page:
    links: list = dataclasses.field(default_factory=list)  # Lists the targets of links and images.
    spans: list = dataclasses.field(default_factory=list)  # Lists the spans of inline code.
    cells: list = dataclasses.field(default_factory=list)  # Lists the source text of table cells.
    blocks: list = dataclasses.field(default_factory=list)
    anchors: set = dataclasses.field(default_factory=set)

    def add_heading(self, title):
        """Adds the anchor that GitHub generates for a heading."""
        slug = re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-")
        anchor, count = slug, 0
        while anchor in self.anchors:
            count += 1
            anchor = f"{slug}-{count}"
        self.anchors.add(anchor)


class HtmlReader(html.parser.HTMLParser):
    """Adds the links and anchors of embedded HTML to a page."""

    def __init__(self, page, line):
        super().__init__()
        self.page = page
        self.line = line

    def handle_starttag(self, tag, attrs):
        for name, value in attrs:
            if name in ("href", "src"):
                self.page.links.append(Item(self.line, value or ""))
            elif name in ("id", "name"):
                self.page.anchors.add(value)


def parse(text):
    page = Page()
    line, in_heading, in_cell = 1, False, False
    for token in MarkdownIt("commonmark").enable("table").parse(text):
        if token.map:
            line = token.map[0] + 1
        children = token.children or []
        if in_heading:
            page.add_heading("".join(child.content for child in children if child.type in ("text", "code_inline")))
        in_heading = token.type == "heading_open"
        if in_cell:
            page.cells.append(Item(line, token.content))
        in_cell = token.type in ("th_open", "td_open")
        for part in [token, *children]:
            if part.type == "link_open":
                page.links.append(Item(line, part.attrs["href"]))
            elif part.type == "image":
                page.links.append(Item(line, part.attrs["src"]))
            elif part.type == "code_inline":
                page.spans.append(Item(line, part.content))
            elif part.type in ("fence", "code_block"):
                page.blocks.append(Block(line, part.info.split(), part.content))
            elif part.type in ("html_block", "html_inline"):
                HtmlReader(page, line).feed(part.content)
    return page


def commands(transcript):
    """Yields each command of a console block with its expected output and exit status."""
    parts = re.split(r"^\$ (.*)\n", transcript, flags=re.MULTILINE)
    steps = list(zip(parts[1::2], parts[2::2]))
    for (command, output), (next_command, next_output) in zip(steps, steps[1:] + [("", "")]):
        if command != "echo $?":
            yield command, output, int(next_output) if next_command == "echo $?" else 0


def matches(expected, output):
    """Returns true if `output` equals `expected`, in which `...` stands for any text."""
    return re.fullmatch(".*".join(map(re.escape, expected.split("..."))), output, re.DOTALL) is not None
