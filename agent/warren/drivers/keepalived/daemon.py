"""Writes the files of keepalived, starts it through systemd, and reads its state.

keepalived has its own unit, so it keeps running while the worker is down. Its files are under /run,
so that a host claims no address after a reboot until its worker has started the mesh.
"""

import json
from collections.abc import Awaitable, Callable
from contextlib import suppress
from pathlib import Path

from warren import files
from warren.drivers.host import commands, own_addresses
from warren.drivers.keepalived import config
from warren.drivers.keepalived.config import Election, Instance
from warren.model.errors import DriverError

UNIT = "warren-keepalived.service"
Control = Callable[..., Awaitable[None]]


async def systemctl(*arguments: str) -> None:
    """Runs systemctl, and raises DriverError if it fails."""
    code, _, reason = await commands.run(("systemctl", *arguments))
    if code:
        raise DriverError(f"systemctl {' '.join(arguments)} failed: {reason}")


class Keepalived:
    """The keepalived of this host. Methods that write raise OSError if they cannot."""

    def __init__(self, directory: Path, control: Control = systemctl) -> None:
        self._directory = directory
        self._control = control

    async def apply(self, election: Election) -> None:
        """Starts keepalived, or reloads it, which moves no address. Set the penalties first."""
        interfaces, programs = await _interfaces(), Path("/bin").resolve()  # noqa: ASYNC240 - a local link
        for name, text in config.render(election, interfaces, self._directory, programs).items():
            self._write(name, text)
        await self._control("reload-or-restart", UNIT)

    async def stop(self) -> None:
        """Stops keepalived, which hands its addresses over."""
        await self._control("stop", UNIT)

    def is_running(self) -> bool:
        """Returns True if the process that sends the advertisements exists."""
        return (pid := self._read("vrrp.pid")).isdigit() and Path("/proc", pid).exists()

    def holds(self, instance: Instance) -> bool:
        """Returns True if this host has the address."""
        return own_addresses.is_local(instance.address)

    def set_penalty(self, instance: Instance, penalty: int) -> None:
        """Lowers the priority for the address by this amount, until the next call or reboot."""
        self._write(f"{instance.address}.penalty", str(penalty))

    async def hook_failure(self, instance: Instance, *, held: bool) -> str | None:
        """Returns why the takeover hook last failed, "" if it did not, or None while it runs.

        It starts a hook that is newer than the takeover.
        """
        name = f"{instance.address}.hook"
        if not (held and instance.has_hook):
            (self._directory / name).unlink(missing_ok=True)
            return ""
        result, _, status = self._read(name).partition(" ")
        if not result:
            await self._control("--no-block", "start", instance.hook_unit)
            return None
        what = "timed out" if result == "timeout" else f"failed with status {status}"
        advice = f"see journalctl -u {instance.hook_unit}"
        return "" if result == "success" else f"the takeover hook {what}; {advice}"

    def _read(self, name: str) -> str:
        with suppress(FileNotFoundError):
            return (self._directory / name).read_text().strip()
        return ""

    def _write(self, name: str, text: str) -> None:
        if self._read(name) != text.strip():
            self._directory.mkdir(mode=0o700, parents=True, exist_ok=True)
            files.write_atomic(self._directory / name, text.encode())


async def _interfaces() -> config.Interfaces:
    code, output, reason = await commands.run(("ip", "-json", "address", "show"))
    if code:
        raise DriverError(f"cannot list the host's addresses: {reason}")
    return {
        f"{each['local']}/{each['prefixlen']}": link["ifname"]
        for link in json.loads(output)
        for each in link.get("addr_info", ())
        if "local" in each
    }
