"""Tests the token bucket of each client address."""

import pytest
from starlette.exceptions import HTTPException
from starlette.requests import Request
from warren.manager import rate_limit
from warren.manager.gateway.rate_limit import RateLimiter

from tests.unit.manager.manager_kit import Stopwatch


def allowed(limit: RateLimiter, address: str = "192.0.2.1") -> int:
    """Returns how many requests pass before the first one is rejected."""
    for number in range(1000):
        try:
            limit.count(Request({"type": "http", "path": "/", "client": (address, 1)}))
        except HTTPException:
            return number
    raise AssertionError("no request was rejected")


def test_an_address_has_a_burst_and_then_a_steady_rate() -> None:
    watch = Stopwatch()
    limit = RateLimiter(watch.read)

    found = []
    for seconds in (0, 0, 1, 3600):
        watch.seconds += seconds
        found.append(allowed(limit))

    assert found == [100, 0, 10, 100]


def test_the_address_seen_least_recently_is_evicted(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(rate_limit, "ADDRESSES_MAX", 2)
    limit = RateLimiter(Stopwatch().read)

    found = [allowed(limit, f"192.0.2.{number}") for number in (1, 2, 1, 3, 1, 2)]

    assert found == [100, 100, 0, 100, 0, 100]
