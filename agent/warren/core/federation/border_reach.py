"""Lets each node avoid a border node that it cannot reach, without waiting for a manager.

A border node that has lost power cannot report its links as down. The leader notices only after
`node_down_after`, and later still if that node was the leader. Each node therefore pings the border
nodes that it can choose between (`worker/network/border_probe.py`). It never removes the last
endpoint of an import, so lost pings alone cannot cause an outage.
"""

from collections.abc import Iterable, Mapping
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, replace

from warren.model.assignments import ImportedTraffic, ServiceTraffic
from warren.state import maps

LOSSES_TO_FAIL = 3
REPLIES_TO_RECOVER = 10


@dataclass(frozen=True, slots=True, kw_only=True)
class Reachability:
    """The result of the pings to one border node."""

    is_reachable: bool = True
    contrary: int = 0
    """The number of consecutive pings whose result differs from `is_reachable`."""


def record(before: Reachability, *, answered: bool) -> Reachability:
    """Returns the state after one more ping."""
    if answered == before.is_reachable:
        return Reachability(is_reachable=answered)
    if before.contrary + 1 < (REPLIES_TO_RECOVER if answered else LOSSES_TO_FAIL):
        return replace(before, contrary=before.contrary + 1)
    return Reachability(is_reachable=answered)


def alternatives(imports: Iterable[ServiceTraffic]) -> frozenset[str]:
    """Returns the IDs of the border nodes that share an import with another border node."""
    groups = ({e.node_id for e in t.imported.endpoints} for t in imports if t.imported is not None)
    return frozenset(node_id for group in groups if len(group) > 1 for node_id in group)


def avoid(
    services: Mapping[str, ServiceTraffic], imports: Iterable[str], unreachable: AbstractSet[str]
) -> Mapping[str, ServiceTraffic]:
    """Returns the services, with no new connections of `imports` sent to the unreachable nodes."""
    for name in imports if unreachable else ():
        traffic = services[name]
        if traffic.imported is not None and (less := _without(traffic.imported, unreachable)):
            services = maps.put(services, name, replace(traffic, imported=less))
    return services


def _without(imported: ImportedTraffic, unreachable: AbstractSet[str]) -> ImportedTraffic | None:
    kept = tuple(each for each in imported.endpoints if each.node_id not in unreachable)
    if len(kept) in (0, len(imported.endpoints)):
        return None
    avoided = (each.address for each in imported.endpoints if each.node_id in unreachable)
    return replace(imported, endpoints=kept, standby=tuple(sorted((*imported.standby, *avoided))))
