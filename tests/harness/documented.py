"""Extracts manifests and tasks from the pages in docs/, so that tests can verify the examples."""

import re
from pathlib import Path
from typing import Any

import yaml

DOCS = Path(__file__).parents[2] / "docs"
_BLOCK = re.compile(r"^```yaml\n(.*?)^```", re.MULTILINE | re.DOTALL)


def blocks_in(page: str) -> list[str]:
    """Returns the text of the page's YAML blocks."""
    return _BLOCK.findall((DOCS / page).read_text())


def tasks_in(page: str) -> list[dict[str, Any]]:
    """Returns the tasks from those YAML blocks of the page that are lists."""
    blocks = map(yaml.safe_load, blocks_in(page))
    return [task for block in blocks if isinstance(block, list) for task in block]


def services_in(page: str) -> list[dict[str, Any]]:
    """Returns the value of `service` from each YAML block of the page that has one."""
    blocks = map(yaml.safe_load, blocks_in(page))
    return [block["service"] for block in blocks if isinstance(block, dict) and "service" in block]
