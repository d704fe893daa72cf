"""Tests that a wait ignores the failures from before its command, which may have fixed them."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Any

import pytest
from warren.client import Client, connect, waits
from warren.model.services import ServiceSpec
from warren.model.tasks import TaskState
from warren.model.views import ServiceView

from tests.harness.in_memory.manager import InMemoryManager


@pytest.fixture
def client(endpoint: str) -> Iterator[Client]:
    with connect(endpoints=[endpoint], timeout=5.0) as connected:
        yield connected


def wait_for_next_attempt(client: Client, manager: InMemoryManager, **status: Any) -> ServiceView:
    """Waits for a service that has failed three times, and whose next attempt has this status."""
    manager.put(ServiceSpec(name="web", image="fails"))
    pending = [status]

    def attempt(_: ServiceView) -> None:
        if pending:
            manager.change_task("web.1", **pending.pop())

    return waits.wait_service(
        client,
        "web",
        timeout=timedelta(seconds=20),
        stable_for=timedelta(),
        changed=False,
        on_progress=attempt,
    )


def test_a_wait_succeeds_if_the_next_attempt_runs(client: Client, manager: InMemoryManager) -> None:
    view = wait_for_next_attempt(client, manager, state=TaskState.RUNNING, message="")

    assert view.status.converged


def test_a_wait_ends_with_the_next_failure(client: Client, manager: InMemoryManager) -> None:
    with pytest.raises(waits.ServiceWaitFailed, match=r"^web: web\.1 on m1 failed 4 times"):
        wait_for_next_attempt(client, manager, failures=4)
