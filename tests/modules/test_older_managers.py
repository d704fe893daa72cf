"""Tests warren_cluster with a manager that lacks the newest cluster settings."""

from typing import Any

import pytest
from warren.core.specs import merging
from warren.model.errors import InvalidInput

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, task

NEW_SETTINGS = {"extra_task_networks": [], "ingress": {}}
"""The settings that 0.2.0 lacks, as site.yml passes them by default."""


@pytest.fixture(autouse=True)
def older_manager(monkeypatch: pytest.MonkeyPatch) -> None:
    """Makes the manager reject the new settings with the error of 0.1.0 and 0.2.0."""
    merge = merging.merge

    def older_merge(before: Any, spec: Any, given: Any, *, path: str) -> Any:
        if unknown := sorted(NEW_SETTINGS.keys() & set(given)):
            raise InvalidInput("unknown field, known are name", path=f"{path}.{unknown[0]}")
        return merge(before, spec, given, path=path)

    monkeypatch.setattr(merging, "merge", older_merge)


def test_new_settings_with_their_defaults_are_left_out(
    call: Call, manager: InMemoryManager
) -> None:
    wanted = {**NEW_SETTINGS, "task_history": 7}

    called = call(
        task("warren_cluster", wanted, check=True),
        task("warren_cluster", wanted),
        task("warren_cluster", wanted),
    )

    assert [each.get("changed") for each in called.results] == [True, True, False]
    assert manager.state.cluster is not None
    assert manager.state.cluster.spec.task_history == 7


def test_a_new_setting_with_another_value_requires_an_upgrade(call: Call) -> None:
    refused = call(task("warren_cluster", {"extra_task_networks": ["10.96.0.0/14"]})).result

    assert refused["msg"] == (
        "cluster.extra_task_networks: not all managers have been upgraded yet; run upgrade.yml"
    )
