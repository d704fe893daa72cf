"""Tests that a Raft member commits from its reserve while another program keeps its disk full."""

import os
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest
from warren.model.errors import DeadlineExceeded, Unavailable
from warren.store.raft.compaction import SnapshotLimits

from tests.contract.support import namespaces
from tests.contract.support.log_engines import Engines
from tests.contract.support.log_members import TIMEOUT, wait_lead, wait_status
from tests.contract.support.raft_members import RecordingStateMachine


@pytest.fixture
def store_etcd() -> None:
    """Restricts the shared fixtures to the Raft engine."""


@pytest.fixture
def disk(engines: Engines) -> Iterator[Path]:
    directory = engines.directory / "n1"
    directory.mkdir(exist_ok=True)
    namespaces.run(f"mount -t tmpfs -o size=48M,mode=700 tmpfs {directory}")
    yield directory
    namespaces.run(f"umount --lazy {directory}")


def fill(directory: Path) -> None:
    with suppress(OSError), (directory / "filler").open("ab", buffering=0) as file:
        while True:
            file.write(bytes(1 << 20))


async def test_the_reserve_outlasts_due_snapshots_and_a_restart(
    engines: Engines, disk: Path
) -> None:
    commands = [bytes([number]) * 8192 for number in range(60)]
    for part in (commands[:30], commands[30:]):
        log = engines.make(limits=SnapshotLimits(snapshot_entries=10))
        await log.start(machine := RecordingStateMachine())
        await wait_lead(log)
        for command in part:
            fill(disk)
            await log.propose(command, TIMEOUT)
        await log.stop()

    assert machine.commands == commands


async def test_a_snapshot_that_does_not_fit_is_not_repeated(engines: Engines, disk: Path) -> None:
    log = engines.make(limits=SnapshotLimits(snapshot_entries=10))
    await log.start(RecordingStateMachine())
    await wait_lead(log)
    await log.propose(os.urandom(1 << 20), TIMEOUT)
    fill(disk)
    os.truncate(disk / "filler", (disk / "filler").stat().st_size - (1 << 19))
    with suppress(Unavailable, DeadlineExceeded):
        for _ in range(20):
            await log.propose(b"small", TIMEOUT)
    await wait_status(lambda: bool(log.status().trouble), log)

    await wait_lead(log)
    for _ in range(200):
        await log.propose(b"small", TIMEOUT)

    assert not log.status().trouble


async def test_a_used_up_reserve_suspends_the_member(engines: Engines, disk: Path) -> None:
    log = engines.make()
    await log.start(RecordingStateMachine())
    await wait_lead(log)
    fill(disk)
    for _ in range(15):
        await log.propose(os.urandom(1 << 19), TIMEOUT)

    with pytest.raises((Unavailable, DeadlineExceeded)):
        await log.propose(os.urandom(1 << 20), TIMEOUT)

    await wait_status(lambda: "No space left" in log.status().trouble, log)
