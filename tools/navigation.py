"""Reads the structure of the docs. docs/README.md is the only list of their pages."""

import re
from pathlib import Path

import yaml

DOCS = Path(__file__).resolve().parent.parent / "docs"
_HEADING = re.compile(r"^##+ (.+)$", re.MULTILINE)
_ENTRY = re.compile(r"^- \[(.+?)\]\((\w.*?)\)", re.MULTILINE)


def sections() -> dict[str, dict[str, str]]:
    """Returns the path of each page by its name, for each heading of the index."""
    _, *parts = _HEADING.split((DOCS / "README.md").read_text())
    return {
        title: dict(_ENTRY.findall(text))
        for title, text in zip(parts[::2], parts[1::2], strict=True)
    }


def redirects() -> dict[str, str]:
    """Returns the current path of each page that has moved, by its former path."""
    found: dict[str, str] = yaml.safe_load((DOCS / "redirects.yml").read_text())
    return found
