"""Tests what users see and can do when a volume's data is missing, or a backup was killed."""

import json
from dataclasses import replace

import pytest
from warren.model.tasks import TaskState
from warren.model.volumes import DataState, Volume, VolumeHold
from warren.state.commands import HoldVolume
from warren.testing.builders import NOON

from tests.harness.in_memory.manager import NODES, InMemoryManager
from tests.unit.cli.command import CliResult, Run


@pytest.fixture
def volume(warren: Run, manager: InMemoryManager) -> Volume:
    """Deploys pg with a volume that its node has found."""
    warren("volume", "create", "data")
    warren("service", "create", "pg", "pg:1", "--mount", "source=data,target=/data")
    found = manager.state.volumes["data"]
    manager.report_volumes(found.node_id, found=(found.directory,))
    assert manager.state.volumes["data"].data is DataState.PRESENT
    return manager.state.volumes["data"]


def lose(manager: InMemoryManager, volume: Volume) -> None:
    manager.change_task("pg.1", state=TaskState.PREPARING)
    manager.report_volumes(volume.node_id, missing=(volume.directory,))


def states(manager: InMemoryManager) -> list[tuple[str, str]]:
    return [(t.status.state.value, t.node_id) for t in manager.state.tasks.values() if t.wanted]


def test_the_task_waits_until_the_data_is_back(
    warren: Run, manager: InMemoryManager, volume: Volume
) -> None:
    lose(manager, volume)
    waiting, tasks, listed = states(manager), warren("ps", "pg"), warren("volume", "ls")
    (data,) = json.loads(warren("volume", "ls", "-o", "json").out)
    manager.report_volumes(volume.node_id, found=(volume.directory,))

    reason = (
        f"the data of volume data is missing on {volume.node_name} ({volume.directory}): mount its "
        "disk, or restore a backup (warren restore --volume data FILE, or warren restore --stack "
        "NAME PATH), or start empty (warren volume release data)"
    )
    assert waiting == [("pending", "")]
    assert reason in tasks.out
    assert (listed.out.split()[9], listed.err) == ("missing", f"{reason}\n")
    assert (data["data_missing"], data["trouble"]) == (True, reason)
    assert states(manager) == [("running", volume.node_id)]


def test_a_released_volume_starts_empty(
    warren: Run, manager: InMemoryManager, volume: Volume
) -> None:
    lose(manager, volume)

    released = warren("volume", "release", "data")

    after = manager.state.volumes["data"]
    assert released.out == "data: will be assigned to the node of its next task, and starts empty\n"
    assert (after.data, states(manager)) == (DataState.NEW, [("running", after.node_id)])
    assert after.id != volume.id


def test_the_copy_that_another_node_reports_can_be_used(
    warren: Run, manager: InMemoryManager, volume: Volume
) -> None:
    other = next(each for each in NODES if each != volume.node_id)
    manager.report_volumes(other, found=("data.moved", "data-2.x"))
    lose(manager, volume)
    reason = manager.reason("pg")

    wrong = warren("volume", "release", "data", "--node", other, "--copy", "../x")
    command = f"volume release data --node {other} --copy moved"
    used = warren(*command.split())

    after = manager.state.volumes["data"]
    assert f"use the copy data.moved on {other} (warren {command})" in reason
    assert f"has no copy ../x on {other}: its copies are moved on {other}" in wrong.err
    assert used == CliResult(0, f"data: assigned to {other}, with the data in data.moved\n", "")
    assert (after.directory, after.has_held_data) == ("data.moved", True)
    assert states(manager) == [("running", other)]


def test_a_running_task_is_not_stopped_for_a_successor_without_data(
    warren: Run, manager: InMemoryManager, volume: Volume
) -> None:
    (before,) = manager.state.tasks.values()
    manager.report_volumes(volume.node_id, missing=(volume.directory,))

    manager.put(replace(manager.state.services["pg"].spec, image="pg:2"))

    assert manager.state.tasks[before.id] == before


def test_resume_ends_a_hold(warren: Run, manager: InMemoryManager, volume: Volume) -> None:
    manager.commit(HoldVolume(name="data", hold=VolumeHold(since=NOON)))

    planned = warren("volume", "resume", "data", "--dry-run")
    held = states(manager)
    results = [warren("volume", "resume", "data").out for _ in range(2)]

    assert (planned.out, held) == ("data: no longer held (dry run)\n", [("pending", "")])
    assert results == ["data: no longer held\n", "data: not held\n"]
    assert states(manager) == [("running", volume.node_id)]
