#!/usr/bin/env python3
"""Writes docs/reference/playbooks.md from the headers in playbooks/. `tools/generate` runs it.

A header consists of blocks that are separated by an empty comment line. An indented block is an
example. A block that starts with "Variables" lists one variable per entry: the name, two spaces,
and a description that may end with "(default: …)". Any other block is a paragraph. The first
paragraph states the playbook's purpose. A test fails if the page is outdated.
"""

import re
import textwrap
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import groupby, takewhile
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
PAGE = ROOT / "docs/reference/playbooks.md"
CONTEXT = "warren_context"
"""The variable that most playbooks share. The page describes it once, in the introduction."""

_WIDTH = 120
_INTRODUCTION = """\
<!-- tools/playbook_reference.py generates this page from the comments in playbooks/. -->

# Playbook reference

This page lists every playbook with its variables. Run one with
[`warren playbook`](../install/control-node.md#run-playbooks) and its name, with or without `.yml`.
In [AWX](../extend/awx.md), `remove-node.yml` is `playbooks/remove_node.yml`. `warren examples`
copies the files in `examples/`.

Playbooks never prompt for input. Add `--check --diff` to preview a run.
Set variables with `-e` or in an AWX survey. Playbooks that install Warren also read the
[role variables](roles.md) from the inventory, and `--limit` selects their hosts. They fail without
an inventory that has such hosts.

`warren_context` selects the context to connect with. The default is `WARREN_ENDPOINTS` or
`WARREN_CONTEXT` from the environment, then the inventory's `warren_cluster_name`, then the current
context. All playbooks accept it except {without_context}.

`warren_show_values=true` shows the values of variables and similar fields, which diffs and failed
tasks [otherwise hide](../security/sensitive-values.md#what-plans-hide).

`warren_fail_on_exposure=true` refuses each task that
[makes something reachable or readable](../deploy/exposure.md).
"""
_ENTRY = re.compile(r"  (\w+(?:, \w+)*)  +(\S.*)")
_DEFAULT = re.compile(r"(.*) \(default: (.*)\)")
_MARKUP = re.compile(
    r"`[^`]*`"
    r"|docs/(?P<page>[\w/-]+\.md)"
    r"|(?P<code>\{.*\}|\[.*\]|-e \S+=\w+|--[a-z-]+|~/[\w./]*\w|[\w-]+\.yml|\$?[\w.]*\w_\w+)"
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Variable:
    names: tuple[str, ...]
    description: str
    default: str
    """The default as the header words it, or empty if the header states none."""


def main() -> None:
    PAGE.write_text(render(sorted((ROOT / "playbooks").glob("*.yml"))))


def render(paths: Sequence[Path]) -> str:
    """Returns the page for these playbooks. Raises ValueError if a header is malformed."""
    headers = {path.name.replace("_", "-"): _header(path) for path in paths}
    without = [f"`{name}`" for name, header in headers.items() if not _takes_context(header)]
    notice, *paragraphs = _INTRODUCTION.format(without_context=", ".join(without)).split("\n\n")
    parts = [notice, *map(_wrapped, paragraphs), _index(headers)]
    for name, header in headers.items():
        parts += [f"## {name}", *filter(None, map(_block, header))]
    return "\n\n".join(parts) + "\n"


def _header(path: Path) -> list[list[str]]:
    """Returns the blocks of the comment that follows `---`, without the comment markers."""
    comments = takewhile(lambda line: line.startswith("#"), path.read_text().splitlines()[1:])
    lines = (line[2:] for line in comments)
    blocks = [list(block) for filled, block in groupby(lines, key=bool) if filled]
    if not blocks:
        raise ValueError(f"{path} has no header: add a comment that states its purpose")
    return blocks


def _takes_context(header: Sequence[Sequence[str]]) -> bool:
    return any(line.startswith(f"  {CONTEXT} ") for block in header for line in block)


def _index(headers: dict[str, list[list[str]]]) -> str:
    rows = ["| Playbook | Purpose |", "|---|---|"]
    for name, header in headers.items():
        purpose = re.split(r"[.:](?: |$)", " ".join(header[0]))[0]
        rows.append(f"| [`{name}`](#{name.replace('.', '')}) | {_markdown(purpose)} |")
    return "\n".join(rows)


def _block(lines: Sequence[str]) -> str:
    if lines[0].startswith("Variables"):
        return _table([each for each in _variables(lines[1:]) if each.names != (CONTEXT,)])
    if lines[0].startswith(" "):
        return "\n".join(("```", textwrap.dedent("\n".join(lines)), "```"))
    return _wrapped(_markdown(" ".join(lines)))


def _variables(lines: Sequence[str]) -> Iterator[Variable]:
    entries: list[tuple[str, list[str]]] = []
    for line in lines:
        if entry := _ENTRY.fullmatch(line):
            entries.append((entry[1], [entry[2]]))
        elif entries and line.startswith("    "):
            entries[-1][1].append(line.strip())
        else:
            raise ValueError(f"expected a variable, two spaces and a description: {line!r}")
    for names, parts in entries:
        text = " ".join(parts)
        found = _DEFAULT.fullmatch(text)
        description, default = (found[1], found[2]) if found else (text, "")
        yield Variable(names=tuple(names.split(", ")), description=description, default=default)


def _table(variables: Sequence[Variable]) -> str:
    if not variables:
        return ""
    rows = ["| Variable | Default | Description |", "|---|---|---|"]
    for each in variables:
        names = ", ".join(f"`{name}`" for name in each.names)
        cells = (names, _markdown(each.default) or "-", _markdown(each.description))
        rows.append("| " + " | ".join(cell.replace("|", r"\|") for cell in cells) + " |")
    return "\n".join(rows)


def _markdown(text: str) -> str:
    """Turns references to pages into links, and formats identifiers and YAML values as code."""

    def replace(found: re.Match[str]) -> str:
        if page := found["page"]:
            return f"[{page}](../{page})"
        return f"`{found[0]}`" if found["code"] else found[0]

    return _MARKUP.sub(replace, text)


def _wrapped(text: str) -> str:
    return textwrap.fill(text, _WIDTH, break_long_words=False, break_on_hyphens=False)


if __name__ == "__main__":
    main()
