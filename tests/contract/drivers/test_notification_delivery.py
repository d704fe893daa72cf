"""Tests the notification sender and its fake, with a receiver on loopback."""

from collections.abc import Iterator

import pytest
from warren.drivers.outbound.notifications import NotificationSender
from warren.model.problems import Severity
from warren.testing.fake_notifications import FakeSender

from tests.harness import receivers
from tests.harness.receivers import Receiver


@pytest.fixture(params=["fake", "real"])
def sender(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> NotificationSender:
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    return FakeSender() if request.param == "fake" else NotificationSender()


@pytest.fixture
def web() -> Iterator[Receiver]:
    with receivers.http_receiver() as receiver:
        yield receiver


async def test_a_sender_returns_the_reason_for_a_failure_and_nothing_otherwise(
    web: Receiver, sender: NotificationSender
) -> None:
    channel, heartbeat = web.url(), web.url("http")

    async def outcomes() -> list[str]:
        sent = await sender.send(channel.encode(), "title", "body", Severity.CRITICAL)
        return [sent, await sender.ping(heartbeat.encode())]

    assert await outcomes() == ["", ""]

    web.status = 429
    if isinstance(sender, FakeSender):
        sender.errors = dict.fromkeys((channel, heartbeat), "HTTP status 429")

    assert await outcomes() == ["HTTP status 429"] * 2
