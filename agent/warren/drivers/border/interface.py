"""Creates and deletes the WireGuard interface for links, in the kernel or with wireguard-go.

wireguard-go runs in its own unit, so that links outlive the worker. The unit is not enabled: the
worker starts it, after it has loaded the firewall rules.
"""

import asyncio
from collections.abc import Awaitable, Callable
from datetime import timedelta
from pathlib import Path

from warren.drivers.host import commands, netlink_dumps
from warren.drivers.host.host_errors import as_driver_error
from warren.drivers.host.netlink import NetlinkClient
from warren.drivers.wireguard.kernel import KernelDevice
from warren.drivers.wireguard.userspace import SOCKETS, UserspaceDevice
from warren.model.backoff import Backoff
from warren.model.errors import DriverError
from warren.model.links import BORDER_INTERFACE
from warren.retrying import RetryBackoff

UNIT = "warren-border.service"
_START_BACKOFF = Backoff(first=timedelta(milliseconds=20), longest=timedelta(milliseconds=200))
_START_SECONDS = 5.0


async def _systemctl(verb: str) -> None:
    code, _, stderr = await commands.run(("systemctl", verb, UNIT))
    if code:
        raise DriverError(f"cannot {verb} {UNIT}; run site.yml for this host: {stderr}")


class KernelInterface(KernelDevice):
    """A kernel device that can also be deleted."""

    def __init__(self) -> None:
        super().__init__(BORDER_INTERFACE)

    async def delete(self) -> None:
        await NetlinkClient().delete(BORDER_INTERFACE)


class UserspaceInterface(UserspaceDevice):
    """A wireguard-go device whose unit is started and stopped as needed."""

    def __init__(
        self, systemctl: Callable[[str], Awaitable[None]] = _systemctl, sockets: Path = SOCKETS
    ) -> None:
        """`systemctl` applies the verb `start` or `stop` to the unit."""
        super().__init__(BORDER_INTERFACE, sockets=sockets, unit=UNIT)
        self._systemctl = systemctl

    async def ensure(self) -> None:
        if netlink_dumps.link(BORDER_INTERFACE) is None:
            await self._start()
        _disable_redirects()

    async def _start(self) -> None:
        """Starts wireguard-go, and waits until it responds."""
        await self._systemctl("start")
        loop, backoff = asyncio.get_running_loop(), RetryBackoff(_START_BACKOFF)
        deadline = loop.time() + _START_SECONDS
        while True:
            try:
                await self.read()
            except DriverError:
                if loop.time() > deadline:
                    raise
                await backoff.wait()
            else:
                return

    async def delete(self) -> None:
        if netlink_dumps.link(BORDER_INTERFACE) is not None:
            await self._systemctl("stop")


def _disable_redirects() -> None:
    """Turns off ICMP redirects on the interface, as the kernel does for its own WireGuard devices.

    A packet for an export without tasks is routed back to the link before it is rejected. The
    redirect for it would use up the ICMP rate limit, and a UDP client would never be refused. An
    interface sends redirects if either setting is on, so other interfaces keep sending them.
    """
    for name in "all", BORDER_INTERFACE:
        setting = Path(f"/proc/sys/net/ipv4/conf/{name}/send_redirects")
        with as_driver_error(f"write {setting}"):
            if setting.read_text().strip() != "0":
                setting.write_text("0\n")
