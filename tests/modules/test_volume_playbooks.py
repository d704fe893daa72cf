"""Tests backup-volume.yml and restore-volume.yml with real directories and in-memory tasks."""

import json
import os
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from warren.bootstrap.volume_spool import Spool
from warren.client import connect
from warren.drivers.runtime.protocols import ExecOutput
from warren.model.services import MountSpec, ServiceMode, ServiceSpec
from warren.model.volumes import DataState, VolumeSpec

from tests.harness.fast_start import warm_python
from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, Play, PlayResult, task

SECRET = "correct horse battery"
Run = Callable[..., PlayResult]


@pytest.fixture
def volumes(tmp_path: Path) -> Path:
    """Returns the local volume directory, which all nodes share because they are one host."""
    directory = tmp_path / "volumes"
    directory.mkdir()
    return directory


@pytest.fixture
def run(playbook: Play, warm: Path, volumes: Path, tmp_path: Path) -> Run:
    """Provides a function that runs a playbook locally: `run("backup", volume_quiesce="none")`."""
    inventory = tmp_path / "hosts.json"
    local = {"ansible_connection": "local"}
    hosts: dict[str, Any] = {
        "m1": local,
        "m2": local,
        "host-3": {**local, "warren_node_name": "m3"},
    }
    inventory.write_text(json.dumps({"warren_managers": {"hosts": hosts}}))
    config = tmp_path / "warren.toml"
    config.write_text(f'state_dir = "{tmp_path}/lib"\nvolumes_dir = "{volumes}"\n')
    dest = tmp_path / "backups"
    dest.mkdir()

    def play(which: str, *flags: str, of: str = "volume", **variables: Any) -> PlayResult:
        given = {
            "volume_name": "pg-data",
            "volume_dest": str(dest),
            "warren_backup_passphrase": SECRET,
            "volume_host_python": str(warm / warm_python.PYTHON),
            "volume_host_config": str(config),
            **variables,
        }
        file = tmp_path / "variables.json"
        file.write_text(json.dumps(given))
        return playbook(f"{which}-{of}.yml", "-i", str(inventory), "-e", f"@{file}", *flags)

    return play


@pytest.fixture
def pg(manager: InMemoryManager, environment: dict[str, str], volumes: Path) -> Path:
    """Creates the service pg with the volume pg-data on a node, and returns the volume's
    directory.
    """
    with connect(endpoints=[environment["WARREN_ENDPOINTS"]]) as client:
        client.apply_volume(VolumeSpec(name="pg-data", labels={"mine": "1"}), ("labels",))
    manager.put(a_service("pg"))
    directory = volumes / manager.state.volumes["pg-data"].directory
    directory.mkdir(mode=0o700)
    os.chown(directory, 70, 70)
    (directory / "rows").write_text("committed")
    return directory


def a_service(name: str, **spec: Any) -> ServiceSpec:
    mounts = (MountSpec(source="pg-data", target="/data"),)
    return ServiceSpec(name=name, image="pg:1", mounts=mounts, **spec)


def replicas(manager: InMemoryManager, name: str = "pg") -> int:
    """Returns the number of running tasks."""
    return sum(each.ready for each in manager.state.tasks_of(name))


def labels(manager: InMemoryManager) -> dict[str, str]:
    return dict(manager.state.volumes["pg-data"].spec.labels)


def backups_in(tmp_path: Path) -> list[Path]:
    return sorted((tmp_path / "backups").iterdir())


def content(directory: Path) -> dict[str, tuple[str, int]]:
    return {path.name: (path.read_text(), path.stat().st_uid) for path in directory.iterdir()}


def stops(manager: InMemoryManager) -> int:
    """Returns how many times a hold has ended."""
    return manager.calls.count("ResumeVolume")


def test_a_volume_is_backed_up_and_restored_while_its_service_is_stopped(
    run: Run, manager: InMemoryManager, pg: Path, volumes: Path, tmp_path: Path
) -> None:
    manager.change_task("pg.1", image_volumes=("/cache",))
    checked = run("backup", "--check")
    assert "the data of pg.1 in /cache is discarded" in checked.output
    assert manager.state.volumes["pg-data"].hold is None
    assert (checked.code, backups_in(tmp_path), stops(manager)) == (0, [], 0), checked.output

    saved = run("backup")

    assert saved.code == 0, saved.output
    (archive,) = backups_in(tmp_path)
    assert b"committed" not in archive.read_bytes()
    assert (replicas(manager), labels(manager)) == (1, {"mine": "1"})
    assert stops(manager) == 1
    assert SECRET not in saved.output

    (pg / "rows").write_text("spoiled")
    (pg / "later").write_text("x")
    refused = run("restore", volume_archive=str(archive))
    assert refused.code != 0
    assert "pg.1 has volume pg-data mounted: use quiesce stop, or stop them first" in refused.output
    assert content(pg)["rows"] == ("spoiled", 0)

    restored = run("restore", volume_archive=str(archive), volume_quiesce="stop")

    assert restored.code == 0, restored.output
    assert content(pg) == {"rows": ("committed", 0)}
    assert (pg.stat().st_uid, pg.stat().st_mode & 0o777) == (70, 0o700)
    assert (replicas(manager), labels(manager)) == (1, {"mine": "1"})
    assert sorted(path.name for path in volumes.iterdir()) == [pg.name]
    assert not list((tmp_path / "lib" / "volume-transfers").iterdir())


def test_a_failed_backup_restarts_the_service(
    run: Run, manager: InMemoryManager, pg: Path, tmp_path: Path
) -> None:
    """Makes the backup fail by having a second run hold the volume."""
    lock = Spool(tmp_path / "lib" / "volume-transfers" / "pg-data").begin()
    failed = run("backup")
    os.close(lock)

    assert failed.code != 0
    assert "volume pg-data is already being backed up or restored" in failed.output
    assert backups_in(tmp_path) == []
    assert (replicas(manager), labels(manager)) == (1, {"mine": "1"})


def test_a_host_that_becomes_unreachable_is_a_failure_after_which_always_runs(
    play: Play, tmp_path: Path
) -> None:
    """Ansible skips `always`, and so the resumption of the tasks, for an unreachable host."""
    volume = {"name": "db", "node": "m1", "directory": "db.1", "cluster_id": "c1"}
    options = {"volume": volume, "quiesce": "stop", "dest": str(tmp_path), "passphrase": SECRET}

    (result,) = play(
        task("warren_volume_backup", options, vars={"ansible_connection": "ssh"})
    ).results

    assert (result.get("failed"), result.get("unreachable")) == (True, None)
    assert result["msg"].startswith("node m1 is unreachable: ")


def test_a_run_restores_the_service_that_a_killed_run_stopped(
    run: Run, manager: InMemoryManager, pg: Path, environment: dict[str, str]
) -> None:
    with connect(endpoints=[environment["WARREN_ENDPOINTS"]]) as client:
        client.apply_service(a_service("pg", replicas=0), ("replicas",))
        marked = {"warren.replicas-of/pg": "1", "mine": "1"}
        client.apply_volume(VolumeSpec(name="pg-data", labels=marked), ("labels",))

    saved = run("backup")

    assert saved.code == 0, saved.output
    assert (replicas(manager), labels(manager)) == (1, {"mine": "1"})


def test_commands_run_before_and_after_also_when_one_fails(
    run: Run, manager: InMemoryManager, pg: Path, tmp_path: Path
) -> None:
    hooks = {
        "volume_quiesce": "exec",
        "volume_before": ["psql", "-c", "CHECKPOINT"],
        "volume_after": ["true"],
    }

    saved = run("backup", **hooks)
    assert saved.code == 0, saved.output
    manager.hosts.commands.output = ExecOutput(stdout=b"", stderr=b"no such database", exit_code=2)
    failed = run("backup", **hooks)

    assert failed.code != 0
    assert "psql -c CHECKPOINT: pg.1: exit code 2: no such database" in failed.output
    assert manager.hosts.commands.started == [("psql", "-c", "CHECKPOINT"), ("true",)] * 2
    assert len(backups_in(tmp_path)) == 1
    assert stops(manager) == 0


def test_old_backups_are_pruned_once_the_new_one_is_complete(
    run: Run, manager: InMemoryManager, pg: Path, tmp_path: Path
) -> None:
    run("backup", volume_quiesce="none")
    (first,) = backups_in(tmp_path)
    older = first.with_name("renamed.volume")
    first.rename(older)

    checked = run("backup", "--check", volume_quiesce="none", volume_keep=1)
    saved = run("backup", volume_quiesce="none", volume_keep=1)

    assert str(older) in checked.output
    assert saved.code == 0, saved.output
    (left,) = backups_in(tmp_path)
    assert left != older


def test_a_volume_that_is_new_gets_the_content_of_a_backup(
    run: Run, manager: InMemoryManager, pg: Path, volumes: Path, tmp_path: Path
) -> None:
    run("backup", volume_quiesce="none")
    (archive,) = backups_in(tmp_path)
    wanted = {"volume_name": "copy", "volume_archive": str(archive)}

    nowhere = run("restore", **wanted)
    checked = run("restore", "--check", **wanted, volume_node="m3")
    assert "copy" not in manager.state.volumes
    restored = run("restore", **wanted, volume_node="m3")

    assert "volume copy is not assigned to a node; choose one with -e volume_node=…" in json.loads(
        json.dumps(nowhere.output)
    )
    assert checked.code == 0, checked.output
    assert restored.code == 0, restored.output
    copy = manager.state.volumes["copy"]
    assert copy.node_name == "m3"
    assert content(volumes / copy.directory) == {"rows": ("committed", 0)}


def test_a_volume_moves_only_on_request(
    run: Run, manager: InMemoryManager, pg: Path, tmp_path: Path
) -> None:
    run("backup", volume_quiesce="none")
    (archive,) = backups_in(tmp_path)
    here = manager.state.volumes["pg-data"].node_name
    there = "m2" if here != "m2" else "m1"
    wanted = {"volume_archive": str(archive), "volume_node": there, "volume_quiesce": "stop"}

    refused = run("restore", **wanted)
    assert f"volume pg-data is on {here}; to move it to {there} and abandon" in refused.output
    moved = run("restore", **wanted, volume_move=True)

    assert moved.code == 0, moved.output
    assert manager.state.volumes["pg-data"].node_name == there
    assert replicas(manager) == 1


def test_missing_data_is_not_backed_up_and_is_restored_to_a_reinstalled_node(
    run: Run, manager: InMemoryManager, pg: Path, tmp_path: Path
) -> None:
    run("backup", volume_quiesce="none")
    (archive,) = backups_in(tmp_path)
    (pg / "rows").unlink()
    volume = replace(manager.state.volumes["pg-data"], node_id="old", data=DataState.PRESENT)
    manager.state = replace(manager.state, volumes={"pg-data": volume}, tasks={})

    refused = run("backup", volume_quiesce="none", volume_keep=1)
    restored = run("restore", volume_archive=str(archive))

    assert "which has left the cluster: restore a backup" in refused.output
    assert backups_in(tmp_path) == [archive]
    assert restored.code == 0, restored.output
    assert content(pg) == {"rows": ("committed", 0)}
    assert (manager.state.volumes["pg-data"].directory, replicas(manager)) == (pg.name, 1)


@pytest.mark.parametrize(
    ("harm", "said"),
    [
        (lambda data: data[:-9], "is truncated: it was not written completely"),
        (lambda data: data[:-40] + b"x" + data[-39:], "is corrupt: its checksum does not match"),
        (lambda data: b"warren-backup\n" + data[14:], "is not a Warren volume backup"),
    ],
)
def test_a_corrupt_backup_stops_no_service(
    run: Run,
    manager: InMemoryManager,
    pg: Path,
    tmp_path: Path,
    harm: Callable[[bytes], bytes],
    said: str,
) -> None:
    run("backup", volume_quiesce="none")
    (archive,) = backups_in(tmp_path)
    archive.write_bytes(harm(archive.read_bytes()))

    refused = run("restore", volume_archive=str(archive), volume_quiesce="stop")

    assert refused.code != 0
    assert said in refused.output
    assert stops(manager) == 0
    assert content(pg) == {"rows": ("committed", 0)}


def test_what_cannot_be_held_is_refused(call: Call, manager: InMemoryManager, pg: Path) -> None:
    manager.downgrade_managers(6)
    manager.put(a_service("everywhere", mode=ServiceMode.GLOBAL))
    volume = manager.state.volumes["pg-data"]
    nfs = replace(volume, spec=replace(volume.spec, name="uploads", driver="nfs"))
    manager.state = replace(manager.state, volumes={**manager.state.volumes, "uploads": nfs})

    glob, no_command, no_exec, driver, nothing = call(
        task("warren_volume_hold", {"name": "pg-data"}),
        task("warren_volume_hold", {"name": "pg-data", "quiesce": "exec"}),
        task("warren_volume_hold", {"name": "pg-data", "before": ["true"]}),
        task("warren_volume_hold", {"name": "uploads", "quiesce": "none"}),
        task("warren_volume_hold", {"name": "nothing"}),
    ).results

    assert glob["msg"] == (
        "volume pg-data is used by the global service everywhere, which cannot be stopped "
        "until all managers are upgraded: run upgrade.yml, or use quiesce exec"
    )
    assert no_command["msg"] == "before: is required with quiesce exec, unless after is set"
    assert no_exec["msg"] == "before: is only valid with quiesce exec"
    assert driver["msg"].startswith("volume uploads uses driver nfs: only volumes of driver local")
    assert nothing["msg"] == "volume nothing not found"
