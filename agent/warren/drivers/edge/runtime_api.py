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
from warren.drivers.haproxy import workarounds


def commands(changes: Iterable[Change], states: dict[str, str]) -> tuple[str, ...]:
    """Returns the runtime API commands for all changes except certificates.

    `states` holds each site's desired value in `states.map`, so several state changes to one site
    become one command.
    """
    found: list[str] = []
    updated_sites: set[str] = set()
    for change in changes:
        match change:
            case SetServer():
                found += _server(change)
            case SetUsers():
                before = change.before.sums if change.before is not None else frozenset()
                for added in sorted(change.users.sums - before):
                    found.append(f"add map users.map {change.secret}:{added} 1")
                for removed in sorted(before - change.users.sums):
                    found.append(f"del map users.map {change.secret}:{removed}")
            case SetHostState():
                value = well_known.value(change.state)
                found.append(f"set map {well_known.HOSTS} {change.host} {value}")
            case SetCertificate():
                continue
            case _ if change.site not in updated_sites:
                updated_sites.add(change.site)
                found.append(f"set map states.map {change.site} {states[change.site]}")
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
        yield workarounds.retire_connections(change.pool)
    yield f"set server {name} weight {server.weight}"
    if moves:
        yield f"set server {name} state ready"
