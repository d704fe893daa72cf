"""Communicates with systemd on behalf of the daemons. Without systemd, notifications are
skipped.
"""

import asyncio
import os
import socket

from warren.drivers.host import commands, fallbacks
from warren.model.errors import DriverError

_QUERY_TIMEOUT = 15.0
"""A busy host needs seconds to respond. Mistaking that for a shutdown would cost it its tasks."""


def notify(state: str) -> None:
    """Sends an sd_notify message, such as `READY=1`, `STOPPING=1` or `STATUS=…`."""
    address = os.environ.get("NOTIFY_SOCKET", "")
    if not address:
        return
    if address.startswith("@"):
        address = "\0" + address[1:]
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_CLOEXEC) as connection:
        connection.sendto(state.encode(), address)


async def is_shutting_down() -> bool:
    """Returns True if the host is shutting down or rebooting, or if its state is unknown."""
    try:
        async with asyncio.timeout(_QUERY_TIMEOUT):
            _, stdout, cause = await commands.run(("systemctl", "is-system-running"))
    except (TimeoutError, DriverError) as error:
        stdout, cause = "", str(error) or "systemd did not respond in time"
    if not stdout.strip():
        fallbacks.report("the host is assumed to be shutting down", cause)
    return stdout.strip() in ("", "stopping")
