"""Decides at which address a manager is reached.

A node's advertised address need not be on one of its interfaces, and a router without hairpin NAT
drops what a host sends to its own public address. A node therefore never connects to that address.
"""

from collections.abc import Iterable

from warren.model.assignments import ManagerAddress

_WILDCARDS = ("0.0.0.0", "[::]")


def from_worker(
    api: str, managers: Iterable[ManagerAddress], *, node_id: str, listen_address: str
) -> str:
    """Returns where the worker of node `node_id` connects to the manager that advertises `api`."""
    if not any((each.node_id, each.api) == (node_id, api) for each in managers):
        return api
    host = "127.0.0.1" if listen_address in _WILDCARDS else listen_address
    return f"{host}:{api.rpartition(':')[2]}"
