"""Every package is described one level up: in ARCHITECTURE.md, or in its parent's docstring."""

import ast
import re
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
AGENT = ROOT / "agent/warren"
PACKAGES = sorted(path.parent for path in AGENT.rglob("*/__init__.py"))


def subpackages(package):
    return {each.name for each in PACKAGES if each.parent == package}


def test_the_architecture_lists_the_top_level_packages():
    table = re.findall(r"^\| (`.*?) \|", (ROOT / "ARCHITECTURE.md").read_text(), re.MULTILINE)

    assert set(re.findall(r"`(\w+)/`", " ".join(table))) == subpackages(AGENT)


@pytest.mark.parametrize(
    "package", list(filter(subpackages, PACKAGES)), ids=lambda each: str(each.relative_to(AGENT))
)
def test_a_docstring_lists_the_subpackages(package):
    text = ast.get_docstring(ast.parse((package / "__init__.py").read_text()))

    assert set(re.findall(r"^- `(\w+)`: ", text, re.MULTILINE)) == subpackages(package)
