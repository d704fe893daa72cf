"""Tests which connections a traffic policy's timeout applies to."""

from datetime import timedelta

import pytest
from warren.drivers.proxy import policies
from warren.model.proxies import AppProtocol, TrafficPolicy

ENDLESS_MS = 24 * 86_400_000


@pytest.mark.parametrize(
    ("protocol", "timeout", "milliseconds"),
    [
        (AppProtocol.HTTP, None, 60_000),
        (AppProtocol.HTTP2, None, ENDLESS_MS),
        (AppProtocol.GRPC, None, ENDLESS_MS),
        (AppProtocol.GRPC, timedelta(seconds=15), 15_000),
        (AppProtocol.TCP, timedelta(seconds=15), ENDLESS_MS),
        (AppProtocol.HTTP, timedelta(microseconds=1), 1),
        (AppProtocol.HTTP, timedelta(days=100), ENDLESS_MS),
    ],
)
def test_the_time_for_which_a_task_may_be_silent(
    protocol: AppProtocol, timeout: timedelta | None, milliseconds: int
) -> None:
    policy = TrafficPolicy(timeout=timeout)

    outbound = set(policies.outbound("out.api.80", protocol, policy))
    inbound = set(policies.inbound(protocol, policy))

    assert f"timeout server {milliseconds}ms" in outbound
    assert f"timeout server {min(milliseconds + 5000, ENDLESS_MS)}ms" in inbound
    assert f"timeout tunnel {ENDLESS_MS}ms" in outbound & inbound
