"""Tests the stream between two real managers, from the log of one to the log of the other."""

from warren.model.catalogs import ExportedPort, ExportedService
from warren.model.services import Port, Protocol, ServiceSpec
from warren.state.cluster import ClusterState

from tests.in_memory.fixtures import start_manager
from tests.in_memory.peering import Pair, peered

__all__ = ["peered", "start_manager"]

WEB = ServiceSpec(name="web", image="web:1", ports=(Port(target=80),), export_to=("east",))


def is_ready(state: ClusterState) -> bool:
    catalog = state.peerings["west"].catalog
    return catalog is not None and any(each.ready for each in catalog.services)


def test_an_export_reaches_the_peer(peered: Pair) -> None:
    west, east = peered

    west.put(WEB)
    east.wait_until(is_ready)

    port = ExportedPort(protocol=Protocol.TCP, first=80, last=80)
    assert east.state.peerings["west"].catalog.services == (
        ExportedService(name="web", number=2, ports=(port,), ready=True),
    )
    assert (west.contact("east").connected, east.contact("west").connected) == (True, True)
