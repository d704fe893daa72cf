"""Tests that the example rulebooks wait for event kinds that the cluster emits."""

import re
from pathlib import Path

import pytest
import yaml
from warren.model.events import EventKind

ROOT = Path(__file__).parents[3]
RULEBOOKS = sorted((ROOT / "extensions/eda/rulebooks").glob("*.yml"))


@pytest.mark.parametrize("path", RULEBOOKS, ids=lambda path: path.stem)
def test_conditions_use_existing_event_kinds(path: Path) -> None:
    text = path.read_text()
    kinds = re.findall(r'event\.kind == "([^"]*)"', text)
    rules = [rule for ruleset in yaml.safe_load(text) for rule in ruleset["rules"]]

    assert len(kinds) == len(rules)
    assert set(kinds) <= {kind.value for kind in EventKind}


def test_the_page_for_rulebooks_names_every_kind() -> None:
    page = (ROOT / "docs/extend/event-driven.md").read_text().partition("## Kinds of events\n")[2]

    assert sorted(re.findall(r"`(\w+)`", page)) == sorted(kind.value for kind in EventKind)
