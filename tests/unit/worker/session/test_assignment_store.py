"""Tests that the stored assignment is written incrementally, survives crashes and is verified."""

import resource
import sqlite3
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest
from warren.core.assignments.assignment_deltas import apply_delta, reuse_unchanged
from warren.model.assignments import Assignment, AssignmentDelta, Endpoint, Peer, ServiceTraffic
from warren.model.edges import EdgeRoute, EdgeTable
from warren.model.routes import Route
from warren.model.services import Port
from warren.state import maps
from warren.worker.session.assignment_store import AssignmentStore

from tests.unit.worker.worker_kit import a_task, an_assignment, stopped, stored_assignment

PEER = Peer(
    node_id="node-2",
    name="w2",
    public_key="key",
    endpoint="10.77.0.22:51820",
    address="10.86.0.5",
    subnet="10.88.2.0/24",
)


def traffic(name: str, address: str = "10.88.1.2") -> ServiceTraffic:
    endpoint = Endpoint(address=address, task_id=f"{name}-1", node_id="node-1", slot=1)
    return ServiceTraffic(name=name, ports=(Port(target=80),), endpoints=(endpoint,))


def assigned(services: int = 3) -> Assignment:
    known = {name: traffic(name) for name in (f"s{number}" for number in range(services))}
    whole = replace(
        an_assignment(a_task(1), a_task(2), managers=("10.77.0.11:7443",)),
        peers=(PEER,),
        services=known,
    )
    return reuse_unchanged(None, whole)


def saved(path: Path, *assignments: Assignment) -> None:
    store = AssignmentStore(path)
    for assignment in assignments:
        store.save(assignment)
    store.close()


def test_only_root_can_read_the_stored_assignment(tmp_path: Path) -> None:
    path = tmp_path / "worker/assignment.db"
    store = AssignmentStore(path)

    store.save(assigned(maps.LARGE + 5))
    modes = {p.name: p.stat().st_mode & 0o777 for p in (tmp_path / "worker").iterdir()}
    store.close()

    assert stored_assignment(path) == assigned(maps.LARGE + 5)
    assert set(modes) == {"assignment.db", "assignment.db-wal", "assignment.db-shm"}
    assert set(modes.values()) == {0o600}


def test_routes_of_an_edge_node_are_stored_and_updated_incrementally(tmp_path: Path) -> None:
    path = tmp_path / "assignment.db"
    routes = {name: EdgeRoute(id=name, route=Route(host=f"{name}.example")) for name in "abc"}
    edge = EdgeTable(routes=routes, secrets={"users": 1}, thumbprint="t")
    before = replace(assigned(), edge=edge)
    other = EdgeRoute(id="b", route=Route(host="b.example", request_headers={"X-Old": None}))
    delta = AssignmentDelta(
        base=1,
        index=2,
        edge_routes=(other,),
        edge_routes_gone=("a",),
        edge_secrets={"users": 2, "shop": 1},
    )

    saved(path, before, apply_delta(before, delta))

    after = EdgeTable(
        routes={"b": other, "c": routes["c"]}, secrets={"users": 2, "shop": 1}, thumbprint="t"
    )
    assert stored_assignment(path) == replace(before, index=2, edge=after)


def test_a_change_is_stored_incrementally(tmp_path: Path) -> None:
    before = assigned(1000)
    delta = AssignmentDelta(
        base=1,
        index=2,
        services=(traffic("s3", "10.88.1.9"), traffic("new")),
        services_gone=("s4",),
        tasks=(stopped(a_task(2)), a_task(3)),
        tasks_gone=(a_task(1).id,),
        peers_gone=("node-2",),
    )
    after = apply_delta(before, delta)
    store = AssignmentStore(tmp_path / "assignment.db")
    store.save(before)
    assert store._database is not None
    rows = store._database.total_changes

    store.save(after)

    assert store._database.total_changes - rows == 8, "seven rows and the header"
    store.close()
    assert stored_assignment(tmp_path / "assignment.db") == after


def test_resuming_from_disk_does_not_rewrite_stored_rows(tmp_path: Path) -> None:
    path = tmp_path / "assignment.db"
    saved(path, assigned(1000))
    store = AssignmentStore(path)
    kept = store.load()

    store.save(reuse_unchanged(kept, replace(assigned(1000), index=9)))

    assert store._database is not None
    assert store._database.total_changes == 1, "the header, for its index"
    store.close()
    assert stored_assignment(path) == replace(assigned(1000), index=9)


def test_without_a_file_there_is_no_assignment(tmp_path: Path) -> None:
    assert stored_assignment(tmp_path / "assignment.db") is None
    assert list(tmp_path.iterdir()) == []


def test_an_uncommitted_save_is_rolled_back(tmp_path: Path) -> None:
    """SQLite rolls back a save that was killed between two writes when it next opens the file."""
    path = tmp_path / "assignment.db"
    saved(path, assigned())
    killed = sqlite3.connect(path, isolation_level=None)
    killed.execute("BEGIN IMMEDIATE")
    killed.execute("DELETE FROM pieces")
    killed.close()

    assert stored_assignment(path) == assigned()


def scribble(path: Path) -> None:
    data = bytearray(path.read_bytes())
    data[100:4096] = b"\xff" * 3996
    path.write_bytes(data)


def truncate(path: Path) -> None:
    path.write_bytes(path.read_bytes()[:5000])


def flip(path: Path) -> None:
    database = sqlite3.connect(path)
    database.execute("UPDATE pieces SET data = x'ffff' WHERE kind = 'service'")
    database.commit()
    database.close()


def age(path: Path) -> None:
    database = sqlite3.connect(path)
    database.execute("PRAGMA user_version = 99")
    database.close()


@pytest.mark.parametrize(
    "damage", [scribble, truncate, flip, age, lambda path: path.write_bytes(b"no database at all")]
)
def test_a_corrupt_file_is_logged_and_recreated(
    tmp_path: Path, damage: Callable[[Path], None], caplog: pytest.LogCaptureFixture
) -> None:
    path = tmp_path / "assignment.db"
    saved(path, assigned())
    damage(path)

    store = AssignmentStore(path)
    kept = store.load()
    store.save(assigned())
    store.close()

    assert kept is None
    assert stored_assignment(path) == assigned()
    (warning,) = caplog.messages
    assert "assignment.db is corrupt and was discarded" in warning
    assert (
        "Until a manager responds, containers keep running, but tasks are not health-checked"
    ) in warning


def test_a_failed_save_is_logged_once_and_retried(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    blocked = tmp_path / "worker"
    blocked.write_text("a file where a directory should be")
    store = AssignmentStore(blocked / "assignment.db")

    store.save(assigned())
    store.save(replace(assigned(), index=2))
    blocked.unlink()
    store.save(replace(assigned(), index=3))
    store.close()

    assert [message for message in caplog.messages if "cannot save" in message] == caplog.messages
    assert len(caplog.messages) == 1
    assert stored_assignment(blocked / "assignment.db") == replace(assigned(), index=3)


def test_a_file_that_cannot_be_opened_now_is_not_deleted(tmp_path: Path) -> None:
    path = tmp_path / "assignment.db"
    saved(path, assigned())
    soft, hard = resource.getrlimit(resource.RLIMIT_FSIZE)

    # As on a full disk, SQLite cannot create the index of its write-ahead log.
    resource.setrlimit(resource.RLIMIT_FSIZE, (0, hard))
    try:
        meanwhile = stored_assignment(path)
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, (soft, hard))

    assert meanwhile is None
    assert stored_assignment(path) == assigned()
