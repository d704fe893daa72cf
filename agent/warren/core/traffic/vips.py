"""Allocates each service an immutable virtual IP from the cluster's pool.

`state/vips.py` finds the free addresses. A service that has an import's name already has the
import's address when it is created.
"""

from collections.abc import Iterable

from warren.core.base.decisions import Decision
from warren.core.cluster import capacity
from warren.model.errors import FailedPrecondition
from warren.model.services import Service
from warren.state import vips
from warren.state.cluster import ClusterState
from warren.state.commands import SetServiceVip


def decide(state: ClusterState, among: Iterable[str] | None = None) -> Decision:
    """Allocates addresses to the services without one, until the pool is exhausted.

    `among` names the services to process. If it is None, all are processed.
    """
    names = state.services if among is None else among
    services = (state.services[name] for name in names if name in state.services)
    without = [service for service in services if not service.vip and not service.removing]
    if state.cluster is None or not without:
        return Decision()
    commands: list[SetServiceVip] = []
    given: set[str] = set()
    for service in sorted(without, key=lambda service: service.spec.name):
        vip = next(
            (each for each in vips.free(state, service.spec.name) if each not in given), None
        )
        if vip is None:
            break
        given.add(vip)
        commands.append(SetServiceVip(name=service.spec.name, vip=vip))
    return Decision(commands=tuple(commands))


def check_capacity(state: ClusterState, name: str) -> None:
    """Raises FailedPrecondition if the name is new, and there is no address for it."""
    if name in state.services or name in state.imports:
        return
    if shortage := _exhaustion_message(state):
        raise FailedPrecondition(shortage)


def explain_none(state: ClusterState, service: Service) -> str:
    """Explains why the service has no address, or returns "" if it has one or is about to get
    one.
    """
    return "" if service.vip else _exhaustion_message(state)


def size(vip_network: str) -> int:
    """Returns the number of services that the network has addresses for."""
    return capacity.hosts_in(vip_network)


def _exhaustion_message(state: ClusterState) -> str:
    if state.cluster is None:
        return ""
    pool = state.cluster.spec.vip_network
    count = size(pool)
    if vips.needed(state) < count:
        return ""
    addresses = f"{count} {'address' if count == 1 else 'addresses'}"
    return (
        f"vip_network {pool} is full: other services use its {addresses}; {capacity.remedy('vip')}"
    )
