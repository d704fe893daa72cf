"""A notification sender that delivers nothing."""

import asyncio

from warren.drivers.outbound.notifications import NotificationSender
from warren.model.problems import Severity


class FakeSender(NotificationSender):
    """Records what it is asked to send. `errors` and `hanging` select the URLs that fail."""

    def __init__(self) -> None:
        self.sent: list[tuple[str, str, str]] = []
        self.beats = 0
        self.attempts = 0
        self.errors: dict[str, str] = {}
        self.hanging: set[str] = set()

    async def send(self, url: bytes, title: str, body: str, severity: Severity) -> str:
        self.attempts += 1
        if url.decode() in self.hanging:
            await asyncio.Future()
        if url.decode() not in self.errors:
            self.sent.append((url.decode(), title, body))
        return self.errors.get(url.decode(), "")

    async def ping(self, url: bytes) -> str:
        self.beats += 1
        return self.errors.get(url.decode(), "")
