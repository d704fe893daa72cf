"""Provides a `drivers.ports.WebhookSender` for tests that needs no network.

It passes the contract tests of the real one (tests/contract/drivers/test_webhook_sender.py). Tests
specify what listens on each address. Every other address refuses the connection.
"""

import asyncio
import json
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Any

from warren.drivers.outbound import webhooks
from warren.model.webhooks import RESPONSE_BYTES_MAX, WebhookResponse, WebhookTarget


@dataclass(slots=True, kw_only=True)
class FakeWebhook:
    """A simulated webhook. By default, it admits everything."""

    status: int = 200
    body: bytes = b'{"denials": []}'
    hold: asyncio.Event | None = None
    """The event that each response waits for."""
    requests: list[Any] = field(default_factory=list)
    """The decoded body of every request."""
    called: asyncio.Event = field(default_factory=asyncio.Event)
    """Set when a request arrives."""


class FakeWebhookSender:
    """An in-memory `WebhookSender`. It does not check certificates."""

    def __init__(self) -> None:
        self.webhooks: dict[str, FakeWebhook] = {}
        """The webhooks by address, such as `policy.example:443`."""

    async def post(self, target: WebhookTarget, body: bytes, timeout: timedelta) -> WebhookResponse:
        def failure(problem: str) -> WebhookResponse:
            return WebhookResponse(problem=f"{target.address}: {problem}")

        webhook = self.webhooks.get(target.address)
        if webhook is None:
            return failure("connection refused")
        webhook.requests.append(json.loads(body))
        webhook.called.set()
        if webhook.hold is not None:
            try:
                async with asyncio.timeout(timeout.total_seconds()):
                    await webhook.hold.wait()
            except TimeoutError:
                return failure(webhooks.timed_out(timeout))
        if webhook.status != 200:
            return failure(webhooks.bad_status(webhook.status))
        if len(webhook.body) > RESPONSE_BYTES_MAX:
            return failure(webhooks.TOO_LARGE)
        return WebhookResponse(body=webhook.body)

    def close(self) -> None:
        """Does nothing."""
