"""Tests the option identity_providers of warren_cluster."""

from unittest.mock import AsyncMock

import pytest
from warren.manager.gateway.gateway import Gateway

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, Play, task
from tests.unit.cli.commands.test_identity_provider_commands import STAFF, sign_in

SETTINGS = {"gateway_port": 7442, "identity_providers": [STAFF]}


@pytest.fixture(autouse=True)
def without_listener(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Gateway, "_reconcile", AsyncMock())


def test_a_provider_is_added_once_and_stays_if_the_option_is_omitted(call: Call) -> None:
    results = call(
        task("warren_cluster", SETTINGS, check=True),
        task("warren_cluster", SETTINGS),
        task("warren_cluster", SETTINGS),
        task("warren_cluster", {"gateway_port": 7442}),
    ).results

    assert [each["changed"] for each in results] == [True, True, False, False]
    assert [each["name"] for each in results[-1]["cluster"]["identity_providers"]] == ["staff"]


def test_check_mode_says_what_a_removal_revokes(call: Call, play: Play, manager: InMemoryManager):
    call(task("warren_cluster", SETTINGS))
    sign_in(manager)

    played = play(task("warren_cluster", {"identity_providers": []}), flags=("--check",))

    assert "this revokes 1 credential of identity provider staff" in played.output
    assert list(manager.state.accesses) == ["0123abcd"]
