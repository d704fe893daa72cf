"""Finds the code that deletes files, and compares it with docs/internals/design/deletion.md.

Used by `check_tree.py`, so that a new deletion is listed together with its evidence. It finds the
functions of the agent and of the plugins that delete directly, and the files of roles and playbooks
that do. Deletions by replicated commands and by containerd are listed by hand.
"""

import ast
import re
from collections.abc import Iterator
from pathlib import Path

PAGE = "docs/internals/design/deletion.md"
_DELETES = re.compile(r"(rmtree|unlink|(os|disk)\.(remove|f?truncate))\b|DELETE FROM")
_TASK_DELETES = re.compile(
    r"^\s*((absent|swept|restored|- absent|- registries):|RuntimeDirectory=)"
    r"|^[^#\n]*(\b(state: (absent|left)|rm|rmtree|unlink|runtime\.remove|"
    r"tmpfiles|autoremove)\b| -delete\b)",
    re.MULTILINE,
)


def unlisted(root: Path) -> Iterator[str]:
    """Yields a line for each unlisted deletion, and for each entry that no longer deletes."""
    entry = r"`([\w/]+\.py:\w+|(?:roles|playbooks)/[\w/.-]+)`"
    listed = set(re.findall(entry, (root / PAGE).read_text()))
    found = {
        *_functions(root / "agent/warren", root / "agent/warren"),
        *_functions(root / "plugins", root),
        *_task_files(root),
    }
    for site in sorted(found - listed):
        yield f"{site} deletes data: list it with its evidence in {PAGE}"
    for site in sorted(listed - found):
        yield f"{PAGE}: {site} deletes nothing"


def _functions(package: Path, base: Path) -> Iterator[str]:
    for path in package.rglob("*.py"):
        text, name = path.read_text(), path.relative_to(base)
        if name.parts[0] == "testing" or not _DELETES.search(text):
            continue
        for node in ast.walk(ast.parse(text)):
            is_function = isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)
            if is_function and _DELETES.search(ast.unparse(node)):
                yield f"{name}:{node.name}"


def _task_files(root: Path) -> Iterator[str]:
    for path in (*root.glob("roles/**/*"), *root.glob("playbooks/**/*")):
        if path.is_dir() or path.suffix in (".md", ".pyc") or path.parent.name == "meta":
            continue
        if _TASK_DELETES.search(path.read_text()):
            yield str(path.relative_to(root))
