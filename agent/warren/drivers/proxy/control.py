"""Queries and changes the runtime state of one task's HAProxy."""

import re
from collections.abc import Set
from dataclasses import dataclass

from warren.drivers.haproxy.sockets import Sockets
from warren.drivers.proxy import config
from warren.model.errors import DriverError, ProxyUnreachable
from warren.model.identities import TaskIdentity

_VARIABLE = re.compile(r"value=<(\w*)>")
_REJECTED = re.compile(r"gpc0_rate\(\d+\)=[1-9]")
_ACL_ENTRY = re.compile(r"^0x[0-9a-f]+ ([a-z0-9*-]+)$", re.MULTILINE)


@dataclass(frozen=True, slots=True, kw_only=True)
class Worker:
    """The state of the worker that accepts new connections."""

    structure: str
    certificate: str
    """The digests of its structure and its certificate."""
    is_full: bool
    """True if a limit has made it reject a connection in about the last minute."""


class ProxyControl(Sockets):
    """The commands for a task's proxy."""

    async def worker(self) -> Worker:
        """Returns the state of the current worker, in one round trip."""
        names = (config.STRUCTURE_VARIABLE, config.CERTIFICATE_VARIABLE)
        commands = (*(f"get var {name}" for name in names), f"show table {config.CONNECTIONS}")
        response = await self.query("; ".join(commands))
        match _VARIABLE.findall(response):
            case [structure, certificate]:
                is_full = _REJECTED.search(response) is not None
                return Worker(structure=structure, certificate=certificate, is_full=is_full)
        raise ProxyUnreachable("HAProxy closed the connection")

    async def replace_identity(self, identity: TaskIdentity) -> None:
        """Uses the identity's certificate for new connections in both directions."""
        pem = config.certificate_file(identity)
        if reason := await self.replace_certificate(config.CERTIFICATE, pem):
            raise DriverError(f"HAProxy rejected the task's certificate: {reason}")
        digest = config.certificate_digest(identity)
        variable = f"set var {config.CERTIFICATE_VARIABLE} str({digest})"
        await self.execute(("experimental-mode on", variable))

    async def replace_callers(self, callers: Set[str]) -> None:
        """Sets the allowed callers, also in old workers, which still serve open connections."""
        show = f"show acl {config.CALLERS}"
        await self.execute(_caller_commands(await self.query(show), callers))
        for pid in (await self.processes()).old_workers:
            for command in _caller_commands(await self.query_worker(pid, show), callers):
                await self.query_worker(pid, command)

    async def has_streams(self) -> bool:
        """Returns whether any worker forwards a request or a TCP connection."""
        for pid in (await self.processes()).workers:
            if " proto=tcp" in await self.query_worker(pid, "show sess"):
                return True
        return False

    async def limit_inbound(self, connections: int) -> None:
        """Sets the number of open inbound connections at which the worker stops accepting more."""
        await self.execute((f"set maxconn frontend {config.INBOUND} {connections}",))


def _caller_commands(shown: str, callers: Set[str]) -> tuple[str, ...]:
    known = set(_ACL_ENTRY.findall(shown))
    return (
        *(f"add acl {config.CALLERS} {name}" for name in sorted(callers - known)),
        *(f"del acl {config.CALLERS} {name}" for name in sorted(known - callers)),
    )
