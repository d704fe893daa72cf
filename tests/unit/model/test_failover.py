"""Tests the choice between a service's local tasks and the peer of its import."""

from dataclasses import replace
from fractions import Fraction
from typing import Any

from hypothesis import given
from hypothesis import strategies as st
from warren.model import failover
from warren.model.assignments import Endpoint, ImportedTraffic, ServiceTraffic
from warren.model.catalogs import ExportedPort
from warren.model.services import Port, Protocol

LOCAL = Endpoint(address="10.88.1.2", task_id="t1", node_id="w1", slot=1)
REMOTE = Endpoint(address="10.94.0.2", task_id="", node_id="w2", slot=0)


def a_service(*local: Endpoint, ports: tuple[int, int] = (80, 80), **values: Any) -> ServiceTraffic:
    exported = ExportedPort(protocol=Protocol.TCP, first=ports[0], last=ports[1])
    imported = ImportedTraffic(**{"endpoints": (REMOTE,), "ports": (exported,), **values})
    return ServiceTraffic(name="web", endpoints=local, imported=imported)


def test_the_peer_gets_connections_only_while_there_is_no_local_task() -> None:
    assert failover.endpoints(a_service(LOCAL), 80) == (LOCAL,)
    assert failover.endpoints(a_service(), 80) == (REMOTE,)


def test_local_tasks_get_the_share_of_a_peer_that_cannot_serve() -> None:
    assert failover.endpoints(a_service(LOCAL, share=100, endpoints=()), 80) == (LOCAL,)


def test_only_exported_ports_fail_over() -> None:
    assert failover.endpoints(a_service(), 81) == ()
    assert failover.endpoints(a_service(), 80, Protocol.UDP) == ()
    assert failover.endpoints(a_service(LOCAL, share=50), 81) == (LOCAL,)
    assert failover.endpoints(a_service(open_ports=True), 81) == (REMOTE,)


@given(
    weights=st.lists(st.integers(0, 10_000_000), min_size=1, max_size=5),
    links=st.integers(1, 4),
    share=st.integers(1, 99),
)
def test_the_peer_gets_exactly_its_share_and_local_tasks_keep_their_ratios(
    weights: list[int], links: int, share: int
) -> None:
    local = (replace(LOCAL, weight=each) for each in weights)

    found = failover.endpoints(a_service(*local, share=share, endpoints=(REMOTE,) * links), 80)

    total, ratios = (
        sum(each.weight for each in found),
        weights if any(weights) else [1] * len(weights),
    )
    assert [Fraction(each.weight, total) for each in found] == [
        *(Fraction(each * (100 - share), 100 * sum(ratios)) for each in ratios),
        *[Fraction(share, 100 * links)] * links,
    ]


def test_a_full_share_keeps_only_the_pinned_tasks() -> None:
    pinned = replace(LOCAL, address="10.88.1.3", pinned=True)

    found = failover.endpoints(a_service(LOCAL, pinned, share=100), 80)

    assert found == (replace(pinned, weight=0), REMOTE)


def test_a_range_is_split_where_the_exported_range_begins_and_ends() -> None:
    port = Port(target=100, target_end=110, published=100)

    assert tuple(failover.split(a_service(ports=(103, 109)), port)) == (
        Port(target=100, target_end=102, published=100),
        Port(target=103, target_end=109, published=103),
        Port(target=110, published=110),
    )
    assert tuple(failover.split(a_service(ports=(100, 200)), port)) == (port,)
