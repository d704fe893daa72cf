"""Delivers notifications and heartbeats, each in a child process with a deadline.

Apprise needs half as much memory as a manager, and blocks, so the manager never imports it. The URL
holds a token, so it goes through standard input.
"""

import asyncio
import json
import sys
from datetime import timedelta

from warren.drivers.host import commands
from warren.model.errors import DriverError
from warren.model.problems import Severity

DEADLINE = timedelta(seconds=90)
"""Allows for an overloaded host, because a message whose sender is killed may arrive twice."""
_PROGRAM = (sys.executable, "-P", "-m", "warren.drivers.outbound.notification_program")
_PROCESSES_MAX = 3


class NotificationSender:
    """Each method returns the reason for a failure, which never quotes the URL, or ""."""

    def __init__(self) -> None:
        self._processes = asyncio.Semaphore(_PROCESSES_MAX)

    async def check(self, url: bytes, *, is_heartbeat: bool) -> str:
        """Checks the URL without contacting it."""
        return await self._run(url, heartbeat=is_heartbeat, check=True)

    async def send(self, url: bytes, title: str, body: str, severity: Severity) -> str:
        """Sends a message to an Apprise URL."""
        async with self._processes:
            return await self._run(url, title=title, body=body, severity=severity.value)

    async def ping(self, url: bytes) -> str:
        """Requests a heartbeat URL."""
        return await self._run(url, heartbeat=True)

    async def _run(self, url: bytes, **job: object) -> str:
        try:
            text = json.dumps({"url": url.decode("utf-8-sig").strip(), **job})
            code, stdout, _ = await commands.run_with_stderr(_PROGRAM, text, DEADLINE)
        except UnicodeDecodeError:
            return "the URL is not UTF-8 text"
        except DriverError as error:
            return str(error).replace(sys.executable, "the sender")
        # Standard error is dropped, because a traceback may quote the URL.
        return f"the sender failed with exit code {code}" if code else stdout.strip()
