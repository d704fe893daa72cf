"""Numbers the services that are exported to each peer. The number determines a service's address.

A peer may use an outdated catalog for a long time. A number that became free is therefore reused
last, so that connections to a former export are refused instead of reaching another service.
"""

from collections.abc import Collection
from itertools import chain

from warren.model.links import EXPORT_NUMBERS
from warren.model.peerings import Peering
from warren.model.services import Service
from warren.state import maps
from warren.state.cluster import ClusterState
from warren.state.commands import SetExportNumbers


def decide(state: ClusterState) -> tuple[SetExportNumbers, ...]:
    """Returns a command for each peering whose exports have changed."""
    found = (_renumber(each, state.exported_to(name)) for name, each in state.peerings.items())
    return tuple(sorted(filter(None, found), key=lambda command: command.peering))


def may_change(before: ClusterState, state: ClusterState) -> bool:
    """Returns whether `decide` may have a different result for `state`."""
    changes = maps.changes(before.services, state.services)
    return before.peerings is not state.peerings or any(
        _peers_of(was) != _peers_of(service) for _, was, service in changes
    )


def _peers_of(service: Service | None) -> tuple[str, ...]:
    return () if service is None or service.removing else service.spec.export_to


def _renumber(peering: Peering, services: Collection[str]) -> SetExportNumbers | None:
    before = peering.export_numbers
    numbers = {name: number for name, number in before.items() if name in services}
    released = sorted(number for name, number in before.items() if name not in services)
    freed = (*peering.freed_numbers, *released)
    if added := sorted(name for name in services if name not in numbers):
        known = {*numbers.values(), *freed}
        unused = (number for number in EXPORT_NUMBERS if number not in known)
        numbers |= zip(added, chain(unused, freed), strict=False)
    if numbers == before:
        return None
    freed = tuple(number for number in freed if number not in numbers.values())
    return SetExportNumbers(peering=peering.spec.name, numbers=numbers, freed=freed)
