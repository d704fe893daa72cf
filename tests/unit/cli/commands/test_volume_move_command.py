"""Tests `warren volume move` and `warren node drain --move-volumes` on an in-memory manager."""

import pytest
import yaml
from warren.model.volume_moves import TransferAction

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run


@pytest.fixture(autouse=True)
def _database(warren: Run) -> None:
    warren("volume", "create", "data", "--node", "m1")
    warren("service", "create", "pg", "pg:1", "--mount", "source=data,target=/data")


def nodes_of_pg(manager: InMemoryManager) -> list[str]:
    return [task.node_id for task in manager.state.tasks_of("pg") if task.ready]


def test_a_move_is_planned_carried_out_and_not_repeated(
    warren: Run, manager: InMemoryManager
) -> None:
    planned = warren("volume", "move", "data", "m2", "--dry-run")
    assert manager.state.volumes["data"].move is None

    moved = warren("volume", "move", "data", "m2")
    again = warren("volume", "move", "data", "m2")

    assert planned == CliResult(
        0, "data: moving from m1 to m2; pg.1 will stop briefly (dry run)\n", ""
    )
    assert moved.out.splitlines()[1:] == [
        "volume data was moved from m1 to m2 (1 MiB copied, checksum 0123456789ab)"
    ]
    assert again == CliResult(0, "data: already on m2\n", "")
    assert nodes_of_pg(manager) == ["m2"]
    assert manager.hosts.transfers.deleted == [("m1", "old copy")]


def test_a_move_shows_in_the_list_until_it_is_canceled(
    warren: Run, manager: InMemoryManager
) -> None:
    manager.hosts.transfers.finishes = False
    warren("volume", "move", "data", "m2", "--detach")

    listed = warren("volume", "ls")
    removed = warren("volume", "rm", "data")
    canceled = warren("volume", "move", "data", "--cancel")

    assert "m1 -> m2 (finishing)" in listed.out
    assert removed.err == (
        "warren: volume data is being moved to m2: wait for the move, or run warren volume move "
        "data --cancel\n"
    )
    assert canceled == CliResult(0, "data: move canceled\n", "")
    assert yaml.safe_load(warren("volume", "inspect", "data").out)["move"]["phase"] == "canceled"
    assert nodes_of_pg(manager) == ["m1"]
    assert manager.hosts.transfers.deleted == [("m2", "incoming copy")]


def test_a_worker_s_error_fails_the_move(warren: Run, manager: InMemoryManager) -> None:
    manager.hosts.transfers.errors[TransferAction.RECEIVE] = "its disk is full"

    moved = warren("volume", "move", "data", "m2")

    assert moved.code == 1
    assert moved.err.endswith("data was not moved to m2 and stays on m1: m2: its disk is full\n")
    assert nodes_of_pg(manager) == ["m1"]


def test_a_full_node_is_refused_before_anything_changes(
    warren: Run, manager: InMemoryManager
) -> None:
    manager.hosts.transfers.available_bytes = 0

    refused = warren("volume", "move", "data", "m2", "--dry-run")

    assert refused == CliResult(1, "", "warren: cannot move volume data to m2: its disk is full\n")


def test_the_old_copy_stays_until_the_target_confirms_the_new_one(
    warren: Run, manager: InMemoryManager
) -> None:
    manager.hosts.transfers.errors[TransferAction.ADOPT] = "cannot find the data"

    warren("volume", "move", "data", "m2", "--detach")

    assert yaml.safe_load(warren("volume", "inspect", "data").out)["leftover_nodes"] == ["m1"]
    assert manager.hosts.transfers.deleted == []


def test_a_drain_moves_the_volume_only_on_request(warren: Run, manager: InMemoryManager) -> None:
    plain = warren("node", "drain", "m1", "--dry-run")
    planned = warren("node", "drain", "m1", "--move-volumes", "--dry-run")

    drained = warren("node", "drain", "m1", "--move-volumes")

    assert "pg will be missing 1 task" in plain.err
    assert planned == CliResult(
        0,
        "m1: would be drained; volume data would move\n"
        "  pg.1  stop on m1 once volume data is copied, and start on its new node\n",
        "",
    )
    assert (drained.code, nodes_of_pg(manager)) == (0, ["m2"])
