"""Tests that image usage survives agent restarts, in a database shared with the assignment."""

import sqlite3
from datetime import datetime
from pathlib import Path

import pytest
from warren.model.images import HostImage
from warren.testing.builders import at
from warren.worker.session.assignment_store import AssignmentStore
from warren.worker.tasks import image_usage
from warren.worker.tasks.image_usage import ImageUsageStore

from tests.unit.worker.worker_kit import a_task, an_assignment, stored_assignment

A, B = HostImage(id="a"), HostImage(id="b")
A_USED = HostImage(id="a", used_by=("web-1",))
MINUTE = 60


def times(path: Path, *images: HostImage, now: float) -> dict[str, tuple[float, float]]:
    """Returns when each image was first seen and last used, in seconds, as a new agent reads it."""
    known = ImageUsageStore(path).record(images, at(now))
    return {each.image.id: (seconds(each.first_seen), seconds(each.last_used)) for each in known}


def seconds(time: datetime) -> float:
    return (time - at(0)).total_seconds()


def test_a_restart_of_the_agent_keeps_the_order(tmp_path: Path) -> None:
    path = tmp_path / "worker" / "assignment.db"
    uses = ImageUsageStore(path)
    uses.record([A_USED, B], at(0))
    uses.record([A_USED, B], at(MINUTE))
    uses.record([A, B], at(2 * MINUTE))

    assert times(path, A, B, now=900) == {"a": (0, MINUTE), "b": (0, 0)}
    assert path.stat().st_mode & 0o777 == 0o600


def test_an_image_that_is_pulled_again_counts_as_new(tmp_path: Path) -> None:
    path = tmp_path / "assignment.db"
    uses = ImageUsageStore(path)
    uses.record([A], at(0))
    uses.record([], at(10))

    assert times(path, A, now=20) == {"a": (20, 20)}


def test_continuous_use_is_saved_periodically(tmp_path: Path) -> None:
    path, uses = tmp_path / "assignment.db", ImageUsageStore(tmp_path / "assignment.db")
    interval = image_usage.SAVE_INTERVAL.total_seconds()
    uses.record([A_USED], at(0))

    uses.record([A_USED], at(interval))
    early = times(path, A, now=10_000)
    uses.record([A_USED], at(interval + 1))

    assert early == {"a": (0, 0)}
    assert times(path, A, now=10_000) == {"a": (0, interval + 1)}


def test_a_clock_that_was_set_back_does_not_keep_an_image_new_forever(tmp_path: Path) -> None:
    uses = ImageUsageStore(tmp_path / "assignment.db")
    uses.record([A], at(3600))

    (known,) = uses.record([A], at(0))

    assert (known.first_seen, known.last_used) == (at(0), at(0))


def test_the_assignment_is_preserved_whichever_store_opens_the_file_first(tmp_path: Path) -> None:
    path, assignment = tmp_path / "assignment.db", an_assignment(a_task())
    ImageUsageStore(path).record([A], at(0))
    store = AssignmentStore(path)
    store.save(assignment)
    ImageUsageStore(path).record([A, B], at(1))
    store.close()

    assert stored_assignment(path) == assignment
    assert times(path, A, B, now=9) == {"a": (0, 0), "b": (1, 1)}


@pytest.mark.parametrize("content", [b"no database", b""])
def test_an_unreadable_file_loses_only_the_order(tmp_path: Path, content: bytes) -> None:
    path = tmp_path / "assignment.db"
    path.write_bytes(content)

    assert times(path, A, now=5) == {"a": (5, 5)}


def test_an_invalid_timestamp_loses_only_the_order(tmp_path: Path) -> None:
    path = tmp_path / "assignment.db"
    ImageUsageStore(path).record([A], at(0))
    with sqlite3.connect(path) as database:
        database.execute("UPDATE images SET last_used = 1e300")
    database.close()

    assert times(path, A, now=5) == {"a": (5, 5)}
