"""Tests that a module returns the same result in Ansible's process, another Python, and the
test.
"""

import sys
import time
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule
from warren.model.services import ServiceSpec

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, Play, task


def comparable(results: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Normalizes durations, and the marker that some Ansible versions add to parsed results."""
    return [
        {**each, "duration": type(each.get("duration")), "ansible_parsed": True} for each in results
    ]


def test_calls_and_plays_have_the_same_results(
    call: Call, play: Play, manager: InMemoryManager
) -> None:
    manager.put(ServiceSpec(name="web", image="web:1"))
    tasks = (
        task("warren_service", {"name": "web", "image": "web:2"}, check=True),
        task("warren_service", {"name": "web", "replicas": -1}),
        task("warren_service", {"name": "web", "secrets": [{"name": "db"}]}, check=True),
        task("warren_service", {"name": "web", "pull": "sometimes"}),
    )

    another = {"ansible_python_interpreter": f"{sys.prefix}/bin/./python3"}
    sent = play(*({**each, "vars": another} for each in tasks), cold=True)

    results = [each.results for each in (sent, play(*tasks, cold=True), play(*tasks), call(*tasks))]

    elsewhere, here, warm, called = map(comparable, results)
    assert elsewhere == here
    assert elsewhere == warm
    assert elsewhere == called
    assert elsewhere[2]["warnings"] == ["service web: secret db does not exist yet"]


def test_a_warm_play_reads_the_variables_beside_it(play: Play, tmp_path: Path) -> None:
    (tmp_path / "group_vars").mkdir()
    (tmp_path / "group_vars/all.yml").write_text("said: beside")

    played = play({"ansible.builtin.debug": {"msg": "{{ said }}"}})

    assert played.result["msg"] == "beside"


def test_a_duration_does_not_include_the_time_before_the_module(
    call: Call, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(WarrenModule, "started_at", time.monotonic() - 3600)

    called = call(task("warren_context", {"name": "unknown", "state": "absent"}, check=True))

    assert called.result["duration"] < 3600
