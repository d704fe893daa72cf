"""Tests backup-stack.yml and restore-stack.yml with real directories and in-memory tasks."""

import json
import os
import shutil
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any
from unittest import mock

import pytest
from warren.bootstrap.volume_spool import Spool
from warren.client import Client, connect
from warren.core.plans import volumes as volume_plans
from warren.model.services import MountSpec, ServiceSpec
from warren.model.volumes import MountKind, VolumeHold, VolumeSpec

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, PlayResult, task
from tests.modules.test_volume_playbooks import backups_in, run, volumes

__all__ = ["run", "volumes"]

Run = Callable[..., PlayResult]
FILES = VolumeSpec(name="files", node="m3", uid=33, mode="0750", labels={"mine": "1"})
WEB = ServiceSpec(
    name="web", image="web:1", stack="shop", mounts=(MountSpec(source="files", target="/files"),)
)
DB = ServiceSpec(
    name="db",
    image="pg:1",
    stack="shop",
    stateful=True,
    mounts=(MountSpec(source="db", target="/data", per_slot=True),),
)
SAVED = {"db-1": "saved", "files": "saved"}
SPOILED = {"db-1": "spoiled", "files": "spoiled"}


class Shop:
    """The stack, with a per-slot volume and a named one."""

    def __init__(self, manager: InMemoryManager, run: Run, volumes: Path) -> None:
        self._manager, self._run, self._volumes = manager, run, volumes

    def back_up(self, *flags: str, **variables: Any) -> PlayResult:
        dest = str(self._volumes.with_name("backups"))
        return self._run("backup", *flags, of="stack", stack="shop", stack_dest=dest, **variables)

    def restore(self, backup: Path, *flags: str, **variables: Any) -> PlayResult:
        variables = {"stack": "shop", "stack_archive": str(backup), **variables}
        return self._run("restore", *flags, of="stack", **variables)

    def directory(self, name: str) -> Path:
        return self._volumes / self._manager.state.volumes[name].directory

    def write(self, rows: dict[str, str]) -> None:
        for name, text in rows.items():
            self.directory(name).mkdir(exist_ok=True)
            (self.directory(name) / "rows").write_text(text)

    def rows(self) -> dict[str, str]:
        """Returns the content of every directory on the disk, including temporary ones."""
        found = self._volumes.glob("*/rows")
        return {path.parent.name.rpartition(".")[0]: path.read_text() for path in found}

    def running(self) -> list[str]:
        return sorted(each.name for each in self._manager.state.tasks.values() if each.ready)


@pytest.fixture
def client(environment: dict[str, str]) -> Iterator[Client]:
    with connect(endpoints=[environment["WARREN_ENDPOINTS"]]) as connected:
        yield connected


@pytest.fixture
def shop(manager: InMemoryManager, client: Client, run: Run, volumes: Path) -> Shop:
    client.apply_volume(FILES, ("node", "uid", "mode", "labels"))
    manager.put(WEB)
    manager.put(DB)
    created = Shop(manager, run, volumes)
    created.write(SAVED)
    return created


@pytest.fixture
def backup(shop: Shop, tmp_path: Path) -> Path:
    """Returns a backup, after which the data has changed."""
    done = shop.back_up()
    assert done.code == 0, done.output
    shop.write(SPOILED)
    (path,) = backups_in(tmp_path)
    return path


def test_a_stack_is_backed_up_in_one_outage_and_restored(
    shop: Shop, manager: InMemoryManager, client: Client, tmp_path: Path
) -> None:
    client.apply_volume(VolumeSpec(name="unused", node="m1"), ("node",))
    client.apply_volume(VolumeSpec(name="foreign"), ())
    mounts = (MountSpec(source="unused", target="/u"),)
    manager.put(ServiceSpec(name="idle", image="a:1", stack="shop", replicas=0, mounts=mounts))
    before = manager.state
    checked = shop.back_up("--check")
    assert (checked.code, backups_in(tmp_path), manager.state) == (0, [], before), checked.output
    manager.calls.clear()

    saved = shop.back_up()

    assert saved.code == 0, saved.output
    assert "the backup omits volume unused, which has never been used" in saved.output
    holds = [call for call in manager.calls if call in ("HoldVolume", "ResumeVolume")]
    assert holds == sorted(holds)
    (path,) = backups_in(tmp_path)
    listed = json.loads((path / "manifest.json").read_text())["volumes"]
    assert [each["spec"]["name"] for each in listed] == ["db-1", "files"]
    assert shop.running() == ["db.1", "web.1"]

    shop.write({**SPOILED, "unused": "later"})
    before = manager.state
    checked = shop.restore(path, "--check")
    assert (checked.code, manager.state, shop.rows()["files"]) == (0, before, "spoiled")
    restored = shop.restore(path)

    assert restored.code == 0, restored.output
    assert "volume unused is not in the backup, and keeps its current data" in checked.output
    assert shop.rows() == {**SAVED, "unused": "later"}
    assert shop.running() == ["db.1", "web.1"]


def test_a_failed_backup_starts_the_services_and_leaves_the_good_one(
    shop: Shop, backup: Path, tmp_path: Path
) -> None:
    lock = Spool(tmp_path / "lib" / "volume-transfers" / "files").begin()
    failed = shop.back_up(stack_keep=1)
    os.close(lock)

    assert "volume files is already being backed up or restored" in failed.output
    assert (backups_in(tmp_path), shop.running()) == ([backup], ["db.1", "web.1"])

    backup.with_name(".shop-20200101T000000Z.stack.partial").mkdir()
    other = backup.with_name(".shop-eu-20200101T000000Z.stack.partial")
    other.mkdir()
    assert shop.back_up(stack_keep=1).code == 0
    left, new = backups_in(tmp_path)
    assert (left, new > backup) == (other, True)


def test_a_backup_whose_hold_has_ended_is_not_completed(
    shop: Shop, call: Call, tmp_path: Path
) -> None:
    options = {"name": "shop", "state": "complete", "path": str(tmp_path / "shop.stack")}

    result = call(task("warren_stack_backup", options)).result

    assert result["msg"].startswith("the hold of volume db-1 has ended too early")


def test_a_backup_says_what_it_cannot_contain(
    shop: Shop, manager: InMemoryManager, call: Call, tmp_path: Path
) -> None:
    bind = MountSpec(type=MountKind.BIND, source="/srv/media", target="/media")
    manager.put(ServiceSpec(name="media", image="a:1", stack="shop", replicas=0, mounts=(bind,)))
    reader = MountSpec(source="files", target="/files", read_only=True)
    manager.put(ServiceSpec(name="cdn", image="a:1", mounts=(reader,)))
    stored = manager.state.volumes["db-1"]
    nfs = replace(stored, spec=replace(stored.spec, name="db-2", driver="nfs"))
    manager.state = replace(manager.state, volumes={**manager.state.volumes, "db-2": nfs})
    given = ({}, {"exclude": ["db-2"]}, {"exclude": ["typo"]}, {"name": "shoe"})
    options = ({"name": "shop", "path": str(tmp_path), **each} for each in given)

    driver, planned, typo, unknown = call(
        *(task("warren_stack_backup", each, check=True) for each in options)
    ).results

    assert driver["msg"].endswith("without it, add -e stack_exclude=db-2")
    assert planned["volumes"] == ["db-1", "files"]
    assert planned["warnings"] == [
        "the backup omits the host path /srv/media, which media mounts",
        "cdn is not in the stack, but stops too because it uses volume files",
    ]
    assert (typo["msg"], unknown["msg"]) == (
        "exclude: stack shop has no volume typo",
        "stack shoe not found",
    )


def test_a_damaged_backup_is_refused(backup: Path, call: Call, tmp_path: Path) -> None:
    def refusal(harm: Callable[[Path, Path], object], name: str = "shop") -> str:
        copy = tmp_path / "copy.stack"
        shutil.rmtree(copy, ignore_errors=True)
        harm(*sorted(shutil.copytree(backup, copy).glob("*.volume")))
        result = call(task("warren_stack_restore_info", {"name": name, "src": str(copy)})).result
        return str(result["msg"])

    def manifest(file: Path) -> Path:
        return file.with_name("manifest.json")

    assert refusal(lambda _, last: last.unlink()).endswith(".volume not found")
    assert "is truncated" in refusal(lambda _, last: last.write_bytes(last.read_bytes()[:-9]))
    assert refusal(shutil.copy).endswith("belongs to another backup")
    assert "is not a complete backup" in refusal(lambda first, _: manifest(first).unlink())
    assert "is corrupt" in refusal(lambda first, _: manifest(first).write_text("[]"))
    assert refusal(lambda *_: None, "wiki").endswith("is a backup of stack shop, not of wiki")
    parent = call(task("warren_stack_restore_info", {"name": "shop", "src": str(backup.parent)}))
    assert parent.result["msg"].endswith(f"the newest one in it is {backup}")


def test_no_volume_is_replaced_unless_all_are_unpacked(
    shop: Shop, backup: Path, tmp_path: Path
) -> None:
    lock = Spool(tmp_path / "lib" / "volume-transfers" / "files").begin()
    failed = shop.restore(backup)
    os.close(lock)

    assert "volume files is already being backed up or restored" in failed.output
    assert (shop.rows(), shop.running()) == (SPOILED, ["db.1", "web.1"])


def test_no_task_gets_a_mixture_of_old_and_restored_volumes(
    shop: Shop, backup: Path, manager: InMemoryManager, volumes: Path, tmp_path: Path
) -> None:
    merge_hold = volume_plans.merge_hold

    def lose_staged_data(stored: VolumeHold | None, wanted: VolumeHold) -> VolumeHold:
        """Does what the restart of a node's agent does, just before the first replacement."""
        for each in volumes.glob(".files.*.staged") if wanted.restoring else ():
            shutil.rmtree(each)
        return merge_hold(stored, wanted)

    with mock.patch.object(volume_plans, "merge_hold", lose_staged_data):
        failed = shop.restore(backup)
    refused = shop.back_up()
    lock = Spool(tmp_path / "lib" / "volume-transfers" / "db-1").begin()
    failed_again = shop.restore(backup)
    os.close(lock)

    assert 0 not in (failed.code, refused.code, failed_again.code)
    assert (shop.rows(), shop.running()) == ({"db-1": "saved", "files": "spoiled"}, [])
    assert {each.hold and each.hold.until for each in manager.state.volumes.values()} == {None}
    for each in (failed, refused, failed_again):
        assert "is held until the restore of shop is complete" in each.output

    assert shop.restore(backup).code == 0
    assert (shop.rows(), shop.running()) == (SAVED, ["db.1", "web.1"])


def test_a_stack_is_restored_before_it_is_deployed(
    shop: Shop, backup: Path, manager: InMemoryManager, volumes: Path
) -> None:
    specs = {name: each.spec for name, each in manager.state.volumes.items()}
    specs["db-1"] = replace(specs["db-1"], node=manager.state.volumes["db-1"].node_name)
    manager.state = replace(manager.state, services={}, tasks={}, volumes={})
    shutil.rmtree(volumes)

    checked = shop.restore(backup, "--check")
    assert (checked.code, manager.state.volumes) == (0, {}), checked.output
    restored = shop.restore(backup)

    assert restored.code == 0, restored.output
    assert "volume files is only in the backup, and is created on m3" in checked.output
    assert {name: each.spec for name, each in manager.state.volumes.items()} == specs
    assert not any(each.hold for each in manager.state.volumes.values())
    assert shop.rows() == SAVED


def test_old_managers_allow_a_backup_and_refuse_a_restore(
    shop: Shop, manager: InMemoryManager, tmp_path: Path
) -> None:
    manager.downgrade_managers(6)

    saved = shop.back_up()
    refused = shop.restore(*backups_in(tmp_path))

    assert saved.code == 0, saved.output
    assert "some managers are too old to restore several volumes together" in refused.output
    assert shop.running() == ["db.1", "web.1"]
