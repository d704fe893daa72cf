"""Runs the compiled Raft simulation: `python -m tests.simulation.compiled --seeds 50000`.

Use it for very many seeds. The engine and the simulation are copied to a temporary directory, where
mypyc compiles their hot modules, which takes a few minutes. `tests.simulation.log` then runs with
them. A seed produces exactly the same events as without compilation.

mypyc compiles dataclasses badly, so the copy replaces them with equivalent plain classes.
"""

import ast
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
ENGINE = (
    *("compaction", "elections", "entries", "journal", "messages", "node", "pending"),
    *("raft_state", "replication", "scheduling_delay", "snapshots", "transport", "trust"),
)
WORLD = ("checks", "disk", "faults", "network", "timeline", "transport", "ways", "world")
RECORDS = "warren/model/records.py"
MODULES = (
    RECORDS,
    "warren/store/idempotency.py",
    *(f"warren/store/raft/{name}.py" for name in ENGINE),
    *(f"tests/simulation/raft/{name}.py" for name in WORLD),
)
REPLACE = """
from dataclasses import dataclass as dataclass
from typing import Any, TypeVar, cast

T = TypeVar("T")


def replace(value: T, **changes: Any) -> T:
    return cast(T, cast(Any, value).changed(changes))
"""


def main(arguments: list[str] | None = None) -> int:
    """Runs the command and returns its exit code."""
    with tempfile.TemporaryDirectory(prefix="warren-compiled-") as name:
        directory = Path(name)
        build(directory)
        command = [sys.executable, "-m", "tests.simulation.log", *(arguments or sys.argv[1:])]
        return subprocess.run(command, cwd=directory, env=environment(directory)).returncode


def environment(directory: Path) -> dict[str, str]:
    """Returns an environment in which Python imports from the directory first."""
    return {**os.environ, "PYTHONPATH": str(directory)}


def build(directory: Path) -> None:
    """Copies the sources and compiles the hot modules."""
    unwanted = shutil.ignore_patterns("__pycache__")
    shutil.copytree(ROOT / "agent/warren", directory / "warren", ignore=unwanted)
    shutil.copytree(ROOT / "tests/simulation", directory / "tests/simulation", ignore=unwanted)
    for module in MODULES:
        path = directory / module
        path.write_text(plain(path.read_text()))
    (directory / RECORDS).write_text(REPLACE)
    options = ["--python-version=3.11", "--explicit-package-bases", "--ignore-missing-imports"]
    command = [sys.executable, "-m", "mypyc", *options, *MODULES]
    print("compiling engine and world", file=sys.stderr, flush=True)
    settings = {
        **environment(directory),
        "MYPYC_OPT_LEVEL": "1",
    }  # Higher levels compile slowly.
    built = subprocess.run(command, cwd=directory, env=settings, capture_output=True, text=True)
    if built.returncode:
        sys.exit(f"mypyc cannot compile the copy:\n{built.stdout}{built.stderr}")


def plain(source: str) -> str:
    """Returns the module's source with each dataclass replaced by a plain class."""
    lines = source.splitlines()
    for node in reversed(ast.parse(source).body):
        if isinstance(node, ast.ClassDef) and any(map(_is_dataclass, node.decorator_list)):
            _make_plain(lines, node)
    return "\n".join(lines) + "\n"


def _is_dataclass(decorator: ast.expr) -> bool:
    return isinstance(decorator, ast.Call) and ast.unparse(decorator.func) == "dataclass"


def _make_plain(lines: list[str], node: ast.ClassDef) -> None:
    fields = [each for each in node.body if isinstance(each, ast.AnnAssign)]
    assert node.end_lineno is not None
    lines[node.end_lineno : node.end_lineno] = _methods(node, fields)
    for each in reversed(fields):
        assert each.end_lineno is not None
        declared = f"    {ast.unparse(each.target)}: {ast.unparse(each.annotation)}"
        lines[each.lineno - 1 : each.end_lineno] = [declared]
    del lines[node.decorator_list[0].lineno - 1 : node.lineno - 1]


def _methods(node: ast.ClassDef, fields: list[ast.AnnAssign]) -> Iterator[str]:
    names = [ast.unparse(each.target) for each in fields]
    by_keyword = "*, " if fields and "kw_only" in ast.unparse(node.decorator_list[0]) else ""
    yield ""
    yield f"    def __init__(self, {by_keyword}{', '.join(map(_parameter, fields))}) -> None:"
    for name, each in zip(names, fields, strict=True):
        factory = _factory(each)
        made = f"{factory}() if {name} is None else {name}" if factory else name
        yield f"        self.{name} = {made}"
    if not fields:
        yield "        pass"
    yield ""
    yield "    def __eq__(self, other: object) -> bool:"
    same = "".join(f" and self.{name} == other.{name}" for name in names)
    yield f"        return isinstance(other, {node.name}){same}"
    yield ""
    yield "    def __hash__(self) -> int:"
    yield f"        return hash(({' '.join(f'self.{name},' for name in names)}))"
    yield ""
    yield f'    def changed(self, changes: dict[str, object]) -> "{node.name}":'
    same = ", ".join(f"{name}=self.{name}" if by_keyword else f"self.{name}" for name in names)
    yield f"        made = {node.name}({same})"
    for name in names:
        yield f'        if "{name}" in changes:'
        yield f'            made.{name} = changes["{name}"]  # type: ignore'
    yield "        return made"


def _parameter(each: ast.AnnAssign) -> str:
    name, annotation = ast.unparse(each.target), ast.unparse(each.annotation)
    if _factory(each):
        return f"{name}: {annotation} | None = None"
    default = f" = {ast.unparse(each.value)}" if each.value is not None else ""
    return f"{name}: {annotation}{default}"


def _factory(each: ast.AnnAssign) -> str:
    """Returns the source of the field's default factory, or "" if it has none."""
    value = each.value
    if not isinstance(value, ast.Call) or ast.unparse(value.func) != "field":
        return ""
    return ast.unparse(value.keywords[0].value)


if __name__ == "__main__":
    sys.exit(main())
