"""Names the HAProxy servers of a listener, and computes the commands that update them."""

from collections.abc import Iterator
from typing import NamedTuple

from warren.model.ingress import Server
from warren.model.proxy_plans import Listener, ProxyLayout

MEMBER = "member"
"""The server for calls to a task's own address. It connects to whichever address was called."""


class Slot(NamedTuple):
    """An HAProxy server. It is in maintenance while `server` is None."""

    name: str
    server: Server | None
    is_mtls: bool


def backend_name(listener_name: str) -> str:
    """Returns the name of a listener's frontend and backend."""
    return f"out.{listener_name}"


def slots(listener: Listener) -> Iterator[Slot]:
    """Yields all servers of the listener's backend."""
    for prefix, pool in (("mtls", listener.mtls), ("plaintext", listener.plaintext)):
        for number, server in enumerate(pool, start=1):
            active = server if server is not None and server.weight else None
            yield Slot(f"{prefix}{number}", active, prefix == "mtls")


def commands(before: ProxyLayout, after: ProxyLayout) -> list[str]:
    """Returns the runtime commands between two layouts that have the same slots.

    They set every slot of a listener that `before` lacks. New servers are enabled before old ones
    are disabled.
    """
    enabling: list[str] = []
    disabling: list[str] = []
    for name, listener in after.items():
        old = before.get(name)
        if old is listener or not listener.local_port:
            continue
        known = {slot.name: slot.server for slot in slots(old)} if old is not None else {}
        for slot_name, server, _ in slots(listener):
            if slot_name in known and known[slot_name] == server:
                continue
            start = f"set server {backend_name(name)}/{slot_name}"
            if server is None:
                disabling.append(f"{start} state maint")
                continue
            if (was := known.get(slot_name)) and was.address != server.address:
                enabling.append(f"{start} state maint")  # This ends an ejection.
            enabling.append(f"{start} addr {server.address}")
            enabling.append(f"{start} weight {server.weight}")
            enabling.append(f"{start} state ready")
    return enabling + disabling
