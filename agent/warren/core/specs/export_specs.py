"""Validates a service's `export_to`, and its name and aliases against the imports.

`plans/services.py` calls this at apply time. A peering need not exist yet: an unknown name lets
nobody in.
"""

from collections.abc import Sequence

from warren.model.catalogs import EXPORT_PORTS_MAX
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.services import ServiceSpec
from warren.state import imports
from warren.state.cluster import ClusterState


def check(spec: ServiceSpec, state: ClusterState) -> None:
    """Raises InvalidInput if the service cannot be exported, or FailedPrecondition if it conflicts
    with the state.
    """
    path = f"{spec.name}.export_to"
    check_peers(spec.export_to, path)
    if spec.export_to and spec.is_job:
        raise InvalidInput("is not valid for a job, which accepts no connections", path=path)
    if spec.export_to and len(spec.ports) > EXPORT_PORTS_MAX:
        message = f"an exported service may list at most {EXPORT_PORTS_MAX} ports; use ranges"
        raise InvalidInput(message, path=path)
    if spec.export_to and not spec.ports and not spec.open_ports:
        raise InvalidInput("requires ports or open_ports, which the peer connects to", path=path)
    if conflict := imports.service_conflict(state, spec):
        raise FailedPrecondition(conflict)


def check_peers(peers: Sequence[str], path: str) -> None:
    """Raises InvalidInput if a peer is named twice."""
    seen: set[str] = set()
    for index, peer in enumerate(peers):
        if peer in seen:
            raise InvalidInput(f"{peer} is listed twice", path=f"{path}[{index}]")
        seen.add(peer)
