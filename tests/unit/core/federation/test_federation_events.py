"""Tests the events of peerings, links, imports and imported files."""

from dataclasses import replace
from typing import Any

import pytest
from warren.core.federation import events
from warren.model.catalogs import Catalog, ExportedFile, ExportedService
from warren.model.peerings import Peering
from warren.model.secrets import FileImport, FileKind
from warren.state.cluster import ClusterState
from warren.testing.builders import NOON, a_secret, a_service, a_state, a_task
from warren.testing.federation_builders import (
    a_border_node,
    a_link,
    a_peering,
    an_import,
    federated,
)

WEST = replace(a_peering(), access_id="a1")
REFUSED = replace(WEST, problem="refused by west")
PAUSED = replace(WEST, spec=replace(WEST.spec, paused=True))


def between(before: ClusterState, after: ClusterState) -> list[str]:
    return [f"{each.kind.value}: {each.message}" for each in events.derive(before, after, NOON)]


def a_cluster(*peerings: Peering, tasks: int = 0, **more: Any) -> ClusterState:
    state = a_state(
        nodes=[a_border_node()],
        services=[a_service()],
        tasks=[a_task(slot + 1, "w1") for slot in range(tasks)],
        **more,
    )
    return federated(state, peerings=peerings, imports=[an_import(from_=("west", "south"))])


def a_peer(name: str, *, ready: bool = True, up: bool = True) -> Peering:
    web = ExportedService(name="web", number=2, ready=ready)
    return a_peering(name, services=[web], links=[a_link(up=up)])


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        (
            (),
            (replace(WEST, catalog=None),),
            "established: was established with cluster id-of-west",
        ),
        ((replace(WEST, catalog=None),), (WEST,), "connected: is connected"),
        ((WEST,), (REFUSED,), "disconnected: is disconnected: refused by west"),
        ((REFUSED,), (WEST,), "connected: is connected"),
        ((WEST,), (PAUSED,), "paused: was paused"),
        ((PAUSED,), (WEST,), "resumed: was resumed"),
        ((WEST,), (), "removed: was removed"),
    ],
)
def test_each_step_of_a_peering_is_one_event(old: Any, new: Any, expected: str) -> None:
    found = between(a_cluster(*old), a_cluster(*new))

    assert found == ["peering_" + expected.replace(": ", ": peering west ", 1)]


def test_an_import_fails_over_and_back_with_its_local_tasks() -> None:
    local = a_cluster(a_peer("west"), tasks=1)
    remote = replace(local, tasks={})

    assert between(local, remote) == [
        "import_failover: import web failed over to west: no local task is ready"
    ]
    assert between(remote, local) == [
        "import_failback: import web failed back from west to local tasks"
    ]
    assert between(local, a_cluster(a_peer("west", ready=False), tasks=2)) == []


def test_an_import_fails_over_to_the_next_peer_when_a_link_goes_down() -> None:
    before = a_cluster(a_peer("west"), a_peer("south"))
    after = a_cluster(a_peer("west", up=False), a_peer("south"))

    assert between(before, after) == [
        "link_down: link from w1 to b1 in west is down",
        "import_failover: import web failed over to south: no link to west is up",
    ]
    assert between(after, before) == [
        "link_up: link from w1 to b1 in west is up",
        "import_failback: import web failed back from south to west",
    ]


def test_a_withdrawn_service_makes_its_import_unavailable() -> None:
    before, after = a_cluster(a_peer("west")), a_cluster(a_peering(links=[a_link()]))

    assert between(before, after) == [
        "export_withdrawn: west does not export service web any more",
        "import_unavailable: import web refuses connections: west does not export web to this "
        "cluster; peering south not found",
    ]
    assert between(after, before) == ["import_available: import web is served by west"]


def test_only_the_withdrawal_of_an_imported_file_is_an_event() -> None:
    files = [ExportedFile(kind=FileKind.SECRET, name=name, revision="r") for name in ("db", "own")]
    exporting = replace(WEST, catalog=Catalog(cluster_id="west", files=tuple(files)))
    secrets = [a_secret(from_="west"), a_secret("own")]

    assert between(a_cluster(exporting, secrets=secrets), a_cluster(WEST, secrets=secrets)) == [
        "export_withdrawn: west does not export secret db any more; the copy stays"
    ]


def test_an_imported_version_and_a_new_problem_are_events() -> None:
    def with_secret(*numbers: int, problem: str = "") -> ClusterState:
        secret = a_secret(from_="west", numbers=numbers)
        return a_cluster(WEST, secrets=[replace(secret, imported=FileImport(problem=problem))])

    failing = with_secret(problem="locked")

    assert between(with_secret(), failing) == ["file_import_failing: secret db: locked"]
    assert between(failing, with_secret(problem="locked")) == []
    assert between(failing, with_secret(1)) == [
        "file_imported: secret db version 1 was imported from west"
    ]
