from dataclasses import replace
from itertools import permutations
from unittest import mock

from warren.core.catalogs import catalogs
from warren.core.catalogs.catalogs import Catalogs
from warren.model.catalogs import ExportedPort
from warren.model.links import PeeringRole
from warren.model.nodes import NodeRole, NodeState
from warren.model.services import Port, Protocol
from warren.state import maps
from warren.state.cluster import ClusterState
from warren.testing.builders import NOON, a_node, a_secret, a_service, a_state, a_task, at
from warren.testing.federation_builders import (
    a_border_node,
    a_link,
    a_peering,
    an_import,
    federated,
)

EAST = replace(a_peering("east", role=PeeringRole.ACCEPTOR), export_numbers={"web": 2})
WEB = a_service("web", ports=(Port(target=80),), export_to=("east",))
UP = federated(
    a_state(
        nodes=[a_node("m1", roles=(NodeRole.MANAGER,)), a_node("w1")],
        services=[WEB, a_service("db")],
        tasks=[a_task(1, "w1")],
    ),
    peerings=[EAST, a_peering("south")],
)
DOWN = replace(UP, tasks={})


def readiness(*steps: tuple[float, ClusterState]) -> list[bool | None]:
    """Returns what east is told about `web` after each step."""
    known, told = Catalogs(), []
    for seconds, state in steps:
        known = catalogs.advance(known, state, at(seconds))
        service = known.by_peering["east"].service("web")
        told.append(service.ready if service else None)
    return told


def put(state: ClusterState, field: str, key: str, value: object) -> ClusterState:
    return replace(state, **{field: maps.put(getattr(state, field), key, value)})


def test_a_loss_is_told_at_once_and_a_recovery_after_five_seconds() -> None:
    told = readiness((0, UP), (1, DOWN), (2, UP), (6.9, UP), (7, UP))

    assert told == [True, False, False, False, True]


def test_a_second_loss_restarts_the_wait() -> None:
    told = readiness((0, UP), (1, DOWN), (2, UP), (4, DOWN), (5, UP), (9, UP), (10, UP))

    assert told == [True, False, False, False, False, False, True]


def test_the_leader_is_woken_for_a_recovery() -> None:
    known = catalogs.advance(catalogs.advance(Catalogs(), DOWN, NOON), UP, at(1))

    assert (known.due_at, catalogs.advance(known, UP, at(6)).due_at) == (at(6), None)


def test_a_new_export_does_not_wait() -> None:
    absent = replace(DOWN, services={})

    assert readiness((0, absent), (1, UP)) == [None, True]
    assert readiness((0, absent), (1, DOWN), (2, UP)) == [None, False, True]


def test_a_service_is_not_ready_when_its_only_node_is_down() -> None:
    lost = put(UP, "nodes", "w1", a_node("w1", state=NodeState.DOWN))

    assert readiness((0, UP), (1, lost)) == [True, False]


def test_a_peer_learns_nothing_of_exports_to_others() -> None:
    state = put(UP, "secrets", "db", a_secret(export_to=("east",)))

    south = catalogs.advance(Catalogs(), state, NOON).by_peering["south"]

    assert (south.services, south.files, south.managers) == ((), (), ())


def test_local_changes_rebuild_no_catalog_and_a_loss_only_that_of_its_peer() -> None:
    known = catalogs.advance(Catalogs(), UP, NOON)
    other = a_task(2, "w1", service="db")
    busy = put(put(UP, "tasks", other.id, other), "services", "db", a_service("db", replicas=2))
    busy = put(put(busy, "nodes", "w2", a_node("w2")), "secrets", "db", a_secret())

    with mock.patch.object(catalogs, "_describe", wraps=catalogs._describe) as describe:
        catalogs.advance(catalogs.advance(known, busy, NOON), replace(busy, tasks={}), NOON)

    assert [call.args[1].spec.name for call in describe.call_args_list] == ["east"]


def test_advancing_gives_the_same_catalogs_as_starting_afresh() -> None:
    south = a_peering("south", links=[a_link("10.94.3.0/24")])
    wider = a_service("web", ports=(Port(target=81),), export_to=("east", "south"))
    states = [
        UP,
        put(UP, "nodes", "w1", a_border_node("w1")),
        put(UP, "nodes", "m2", a_node("m2", number=9, roles=(NodeRole.MANAGER,))),
        put(UP, "services", "web", wider),
        put(UP, "services", "web", replace(WEB, removing=True)),
        put(UP, "secrets", "db", a_secret(export_to=("south",))),
        put(UP, "imports", "api", an_import("api", from_=("south",))),
        put(UP, "peerings", "south", south),
        put(UP, "peerings", "east", replace(EAST, links=(a_link(),))),
        replace(UP, peerings={"east": EAST}),
        replace(UP, cluster=a_state(name="other").cluster),
    ]

    for first, second in permutations(states, 2):
        advanced = catalogs.advance(catalogs.advance(Catalogs(), first, NOON), second, NOON)

        assert advanced.by_peering == catalogs.advance(Catalogs(), second, NOON).by_peering


def test_overlapping_ports_are_merged() -> None:
    udp = Port(target=85, protocol=Protocol.UDP)

    found = catalogs.exported_ports([Port(target=85), udp, Port(target=80, target_end=90)])

    assert found == (
        ExportedPort(protocol=Protocol.TCP, first=80, last=90),
        ExportedPort(protocol=Protocol.UDP, first=85, last=85),
    )
