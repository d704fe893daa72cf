"""Tests the workers' side of a move, with real transfer processes on the loopback interface."""

from collections.abc import AsyncIterator
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest
from warren.bootstrap import volume_places
from warren.config import Config
from warren.drivers.volumes import volume_fills
from warren.drivers.volumes.builtin import LocalVolumes
from warren.model.errors import DriverError, FailedPrecondition
from warren.model.volume_moves import (
    TransferAction,
    TransferOrder,
    TransferStage,
    TransferStatus,
    VolumeLeftover,
)
from warren.model.volumes import LOCAL
from warren.testing.builders import a_mount, a_spec, a_task, a_volume
from warren.testing.fake_volumes import fake_mount_drivers
from warren.worker.tasks import volumes
from warren.worker.tasks.volume_transfers import VolumeTransfers
from warren.worker.tasks.volumes import VolumeManager

OLD = a_volume(node="w1", id="old")
NEW = a_volume(node="w2", id="new")


class Host:
    def __init__(self, directory: Path) -> None:
        self.config = Config(state_dir=directory / "state", volumes_dir=directory / "volumes")
        self.driver = LocalVolumes(self.config.volumes_dir)
        drivers = replace(fake_mount_drivers(directory), volumes={LOCAL: self.driver})
        self.volumes = VolumeManager(drivers, directory.name, directory / "holds.json")
        self.volumes.learn([OLD])
        self.transfers = VolumeTransfers(self.config, self.volumes, lambda: "127.0.0.1")

    def directories(self) -> list[str]:
        return sorted(each.name for each in self.config.volumes_dir.iterdir())


class Move:
    """Gives the orders that the leader would give."""

    def __init__(self, directory: Path) -> None:
        self.source, self.target = Host(directory / "w1"), Host(directory / "w2")

    async def copy(self, *, is_final: bool = False) -> TransferStatus:
        send = TransferOrder(
            action=TransferAction.SEND, copy_id="new", peer_address="127.0.0.1", is_final=is_final
        )
        while True:
            endpoint = (await self.source.transfers.perform(OLD, send)).endpoint
            if endpoint.port:
                receive = replace(send, action=TransferAction.RECEIVE, endpoint=endpoint)
                status = await self.target.transfers.perform(OLD, receive)
                if status.stage is (TransferStage.VERIFIED if is_final else TransferStage.COPIED):
                    return status


@pytest.fixture
async def move(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Move]:
    (tmp_path / "sync").symlink_to("/bin/true")  # The real one would flush the whole machine.
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    found = Move(tmp_path)
    (await found.source.driver.mount(OLD) / "rows").write_text("first")
    yield found
    for host in (found.source, found.target):
        await host.transfers.close()


async def test_the_copy_gets_its_name_only_when_the_volume_has_the_new_id(move: Move) -> None:
    old = await move.source.driver.mount(OLD)
    await move.copy()
    (old / "rows").write_text("last")
    volume_fills.mark_unowned(old, old)

    status = await move.copy(is_final=True)

    assert len(status.checksum) == 64
    assert "data.new" not in move.target.directories()
    with pytest.raises(FailedPrecondition, match="volume data is being moved"):
        async with move.source.volumes.mounted(OLD):
            pass
    new = await move.target.driver.mount(NEW)
    assert (new / "rows").read_text() == "last"
    assert volume_fills.is_unowned(new)
    discard = TransferOrder(action=TransferAction.DISCARD, copy_id="new")
    await move.target.transfers.perform(OLD, discard)
    assert (new / "rows").exists(), "a leader with an outdated state must not delete a used copy"


async def test_a_restarted_target_fails_the_move_and_discards_its_copy(move: Move) -> None:
    await move.copy()
    await move.target.transfers.close()

    for is_final in (False, True):
        with pytest.raises(FailedPrecondition, match="its agent was restarted during the move"):
            await move.copy(is_final=is_final)
    discard = TransferOrder(action=TransferAction.DISCARD, copy_id="new")
    await move.target.transfers.perform(OLD, discard)

    assert (move.source.directories(), move.target.directories()) == (["data.old"], [])


async def test_a_task_that_still_has_the_volume_prevents_the_last_pass(
    move: Move, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(volumes, "_FREEZE_WAIT", timedelta())
    await move.source.volumes.wait(a_task(1, "w1", id="lost", spec=a_spec(mounts=(a_mount(),))))
    await move.copy()

    with pytest.raises(FailedPrecondition, match=r"still in use by lost|source ended"):
        await move.copy(is_final=True)
    with pytest.raises(FailedPrecondition, match="the volume is still in use by lost"):
        await move.copy(is_final=True)


async def test_a_volume_that_is_being_restored_is_not_sent(move: Move) -> None:
    volume_places.spool_of(move.source.config, "data").directory.mkdir(parents=True)

    with pytest.raises(FailedPrecondition, match="the volume is being backed up or restored"):
        await move.copy()


async def test_a_node_without_the_data_does_not_confirm_the_volume(move: Move) -> None:
    with pytest.raises(DriverError, match="cannot find the data of volume data"):
        await move.target.transfers.perform(NEW, TransferOrder(action=TransferAction.ADOPT))


async def test_a_lost_new_copy_is_not_replaced_by_an_empty_directory(move: Move) -> None:
    """The empty directory would count as the evidence for deleting the old copy."""
    moved = replace(NEW, leftovers=(VolumeLeftover(id="old", node_id="w1", node_name="w1"),))

    with pytest.raises(DriverError, match=r"is missing; w1 still has its old copy, data\.old"):
        await move.target.driver.mount(moved)
