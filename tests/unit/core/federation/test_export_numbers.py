"""Tests the numbers of exported services."""

from dataclasses import replace

from warren.core.federation import export_numbers
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.testing.builders import a_service, a_state
from warren.testing.federation_builders import a_peering, federated

EMPTY = federated(a_state(), peerings=[a_peering()])
MANY = [f"s{number:03}" for number in range(125)]


def exporting(state: ClusterState, *names: str) -> ClusterState:
    state = replace(state, services={name: a_service(name, export_to=("west",)) for name in names})
    for command in export_numbers.decide(state):
        state, _ = apply(state, command)
    assert export_numbers.decide(state) == ()
    return state


def test_an_export_keeps_its_number_and_a_new_one_gets_an_unused_one() -> None:
    state = exporting(exporting(EMPTY, "api", "web"), "db", "web")

    assert state.peerings["west"].export_numbers == {"web": 3, "db": 4}


def test_the_number_that_was_freed_first_is_reused_first() -> None:
    full = exporting(EMPTY, *MANY)
    without_two = exporting(exporting(full, *MANY[:-1]), *MANY[1:-1])

    west = exporting(without_two, *MANY[1:-1], "new").peerings["west"]

    assert (west.export_numbers["new"], west.freed_numbers) == (126, (2,))


def test_an_export_beyond_the_limit_waits_for_a_number() -> None:
    full = exporting(EMPTY, *MANY, "web")

    assert "web" not in full.peerings["west"].export_numbers
    assert exporting(full, *MANY[1:], "web").peerings["west"].export_numbers["web"] == 2


def test_only_a_change_to_the_exports_needs_a_decision() -> None:
    state = exporting(EMPTY, "web")
    scaled = replace(state, services={"web": a_service(export_to=("west",), replicas=9)})

    assert not export_numbers.may_change(state, scaled)
    assert export_numbers.may_change(state, replace(state, services={"web": a_service()}))
