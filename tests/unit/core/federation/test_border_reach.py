"""Tests how a node avoids a border node that it cannot reach."""

import pytest
from warren.core.federation import border_reach
from warren.model.assignments import Endpoint, ImportedTraffic, ServiceTraffic

B1 = Endpoint(address="10.94.0.2", task_id="", node_id="b1", slot=0)
B2 = Endpoint(address="10.94.1.2", task_id="", node_id="b2", slot=0)


def imported(*endpoints: Endpoint, standby: tuple[str, ...] = ()) -> ServiceTraffic:
    found = ImportedTraffic(endpoints=endpoints, standby=standby)
    return ServiceTraffic(name="web", vip="10.92.0.1", imported=found)


@pytest.mark.parametrize(
    ("pings", "is_reachable"),
    [
        ("--", True),
        ("--+--", True),
        ("---", False),
        ("---" + "+" * 9, False),
        ("---+++++-+++++", False),
        ("---" + "+" * 10, True),
    ],
)
def test_only_consecutive_results_change_the_state(pings: str, is_reachable: bool) -> None:
    state = border_reach.Reachability()

    for each in pings:
        state = border_reach.record(state, answered=each == "+")

    assert state.is_reachable is is_reachable


def test_a_border_node_without_an_alternative_is_not_pinged() -> None:
    assert border_reach.alternatives([imported(B1), imported(B2)]) == frozenset()
    assert border_reach.alternatives([imported(B1, B2)]) == {"b1", "b2"}


def test_an_unreachable_node_keeps_only_its_open_connections() -> None:
    found = border_reach.avoid({"web": imported(B1, B2)}, ["web"], {"b1"})

    assert found == {"web": imported(B2, standby=(B1.address,))}


def test_the_last_endpoints_stay() -> None:
    services = {"web": imported(B1, B2)}

    assert border_reach.avoid(services, ["web"], {"b1", "b2"}) is services
