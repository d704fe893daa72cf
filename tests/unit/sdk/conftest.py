"""Gives each test an in-memory manager, which the SDK finds through the environment."""

from collections.abc import Iterator
from datetime import timedelta

import pytest
from warren.client import Client, connect, waits
from warren.model.backoff import Backoff
from warren.sdk import reconciler, schedulers, session

from tests.harness.in_memory.fixtures import config_dir, endpoint, manager, start_manager

__all__ = ["config_dir", "endpoint", "manager", "start_manager"]


@pytest.fixture
def client(endpoint: str, monkeypatch: pytest.MonkeyPatch) -> Iterator[Client]:
    """Returns root's client, and shortens the SDK's delays."""
    monkeypatch.setenv("WARREN_ENDPOINTS", endpoint)
    monkeypatch.setattr(waits, "STABLE_FOR", timedelta())
    monkeypatch.setattr(reconciler, "FAILURES", Backoff(first=timedelta(seconds=0.05)))
    monkeypatch.setattr(schedulers, "INTERVAL_SECONDS", 0.05)
    monkeypatch.setattr(session, "RETRY_SECONDS", 0.05)
    with connect() as connected:
        yield connected
