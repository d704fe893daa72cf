"""Converts changes of the ingress to commands for HAProxy's runtime API."""

from collections.abc import Iterable

from warren.drivers.edge import well_known
from warren.drivers.edge.changes import (
    Change,
    SetCertificate,
    SetHostState,
    SetServer,
    SetUsers,
)
from warren.drivers.edge.sites import server_name


def commands(changes: Iterable[Change], states: dict[str, str]) -> tuple[str, ...]:
    """Returns the runtime API commands for all changes except certificates.

    `states` holds each site's desired value in `states.map`, so several state changes to one site
    become one command.
    """
    found: dict[str, None] = {}
    for change in changes:
        match change:
            case SetServer():
                found.update(dict.fromkeys(_server(change)))
            case SetUsers():
                before = change.before.sums if change.before is not None else frozenset()
                for added in sorted(change.users.sums - before):
                    found[f"add map users.map {change.secret}:{added} 1"] = None
                for removed in sorted(before - change.users.sums):
                    found[f"del map users.map {change.secret}:{removed}"] = None
            case SetHostState():
                value = well_known.value(change.state)
                found[f"set map {well_known.HOSTS} {change.host} {value}"] = None
            case SetCertificate():
                continue
            case _:
                found[f"set map states.map {change.site} {states[change.site]}"] = None
    return tuple(found)


def _server(change: SetServer) -> Iterable[str]:
    name, server, before = f"{change.pool}/{server_name(change.slot)}", change.server, change.before
    if server is None:
        yield f"set server {name} state maint"
        return
    moves = before is None or (before.address, before.port) != (server.address, server.port)
    if moves:
        if before is not None:
            yield f"set server {name} state maint"
        yield f"set server {name} addr {server.address} port {server.port}"
    yield f"set server {name} weight {server.weight}"
    if moves:
        yield f"set server {name} state ready"
