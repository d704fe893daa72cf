"""Tests the commands for scheduled backups on an in-memory manager."""

import json
from dataclasses import replace

import pytest
import yaml
from warren.manager.api import writes
from warren.model.backups import BackupStep
from warren.testing.builders import NOON

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run

PASSWORD = "password-of-the-target"
TARGET = {"repository": "s3:s3.example/bucket", "password": PASSWORD}
BACKUP = {"target": "s3", "live": True, "schedule": "never", "restore_test": {"schedule": "never"}}
FIRST = "11111111 of 2026-06-01 12:00:00 UTC"


@pytest.fixture(autouse=True)
def _database(warren: Run, manager: InMemoryManager, tmp_path) -> None:
    declared = {
        "backup_targets": {"s3": TARGET},
        "volumes": {"data": {"node": "m1", "backup": BACKUP}},
        "services": {"pg": {"image": "pg:1", "mounts": [{"source": "data", "target": "/data"}]}},
    }
    (tmp_path / "shop.yml").write_text(yaml.safe_dump(declared))
    assert warren("apply", "-f", str(tmp_path / "shop.yml")).code == 0
    manager.report_volumes("m1", found=(manager.state.volumes["data"].directory,))
    manager.wait_until(lambda state: state.volumes["data"].has_held_data)


def test_a_backup_is_listed_and_restored(warren: Run, manager: InMemoryManager) -> None:
    made = warren("volume", "backup", "data")
    warren("volume", "backup", "data")
    listed = warren("volume", "snapshots", "data")
    before = manager.state.volumes["data"].id
    planned = warren("volume", "restore", "data", "--at", "2026-06-01T23:00", "--dry-run")
    assert manager.state.volumes["data"].id == before
    restored = warren("volume", "restore", "data", "--snapshot", "111")

    assert made.out.splitlines() == [
        "volume data: backup starts on m1",
        f"volume data: backup succeeded with snapshot {FIRST}, 2 KiB, of which 1 KiB were sent",
    ]
    assert [line.split()[::7] for line in listed.out.splitlines()[1:]] == [
        ["11111111", "KiB"],
        ["22222222", "KiB"],
    ]
    assert planned == CliResult(
        0,
        f"volume data: restore starts on m1 with snapshot {FIRST}; pg.1 will stop briefly "
        "(dry run)\n",
        "warning: the current data of volume data is deleted\n",
    )
    assert f"restore succeeded with snapshot {FIRST}" in restored.out
    assert manager.state.volumes["data"].id != before
    manager.wait_until(lambda state: not state.volumes["data"].leftovers)
    assert manager.hosts.transfers.deleted == [("m1", "old copy")]
    assert warren("volume", "ls").out.splitlines()[1].endswith("never")


def test_a_wrong_password_fails_in_one_line_and_starts_no_restore(
    warren: Run, manager: InMemoryManager
) -> None:
    manager.hosts.backups.errors = dict.fromkeys(BackupStep, "the password is wrong")

    restore, backup = warren("volume", "restore", "data"), warren("volume", "backup", "data")

    assert restore == CliResult(1, "", "warren: the password is wrong\n")
    assert (
        backup.err.splitlines()[-1] == "warren: volume data: backup failed: the password is wrong"
    )
    assert [run.action.value for run in manager.state.volumes["data"].backups.runs] == ["backup"]


def test_a_restore_is_canceled_and_its_copy_deleted(warren: Run, manager: InMemoryManager) -> None:
    warren("volume", "backup", "data")
    manager.hosts.backups.finishes = False
    warren("volume", "restore", "data", "--detach")

    second, removed = warren("volume", "restore", "data"), warren("volume", "release", "data")
    canceled = warren("volume", "restore", "data", "--cancel")

    assert "is being restored" in second.err
    assert "is being restored" in removed.err
    assert canceled == CliResult(0, "volume data: restore canceled\n", "")
    manager.wait_until(lambda state: not state.volumes["data"].leftovers)
    assert manager.hosts.transfers.deleted == [("m1", "incoming copy")]


def test_a_backup_follows_the_one_in_progress(
    warren: Run, manager: InMemoryManager, monkeypatch: pytest.MonkeyPatch
) -> None:
    manager.hosts.backups.finishes = False
    warren("volume", "backup", "data", "--detach")

    detached = warren("volume", "backup", "data", "--detach")
    planned = warren("volume", "backup", "data", "--test", "--dry-run")
    finish = lambda _: setattr(manager.hosts.backups, "finishes", True)  # noqa: E731
    monkeypatch.setattr("warren.cli.common.print_stderr", finish)
    followed = warren("volume", "backup", "data")

    assert detached == CliResult(1, "", "warren: volume data: another backup is in progress\n")
    assert planned.out == "volume data: restore test starts (dry run)\n"
    assert "backup succeeded with snapshot 22222222" in followed.out


def test_a_backup_follows_a_run_that_began_after_it_was_planned(
    warren: Run, manager: InMemoryManager, monkeypatch: pytest.MonkeyPatch
) -> None:
    commit = writes._commit

    async def commit_second(context, caller, command, attempt):
        monkeypatch.setattr(writes, "_commit", commit)
        (begin,) = command.commands
        await context.store.commit(replace(begin, run=replace(begin.run, id="scheduled")))
        return await commit(context, caller, command, attempt)

    monkeypatch.setattr(writes, "_commit", commit_second)
    manager.hosts.backups.finishes = False
    finish = lambda _: setattr(manager.hosts.backups, "finishes", True)  # noqa: E731
    monkeypatch.setattr("warren.cli.common.print_stderr", finish)

    followed = warren("volume", "backup", "data")

    assert followed.code == 0
    assert "backup succeeded with snapshot 22222222" in followed.out


def test_no_service_or_peer_gets_a_target(warren: Run, tmp_path) -> None:
    (tmp_path / "plain.yml").write_text("secrets: {s3: {backup_target: false}}")
    (tmp_path / "shared.yml").write_text("secrets: {s3: {export_to: [north]}}")

    refusals = [
        warren("service", "create", "thief", "a:1", "--secret", "s3"),
        warren("service", "create", "thief", "a:1", "--registry-secret", "s3"),
        *(warren("apply", "-f", str(tmp_path / f"{name}.yml")) for name in ("plain", "shared")),
    ]

    assert [(each.code, "backup target" in each.err) for each in refusals] == [(1, True)] * 4
    assert "is used by volume data" in warren("secret", "rm", "s3").err
    shown = (warren(*words.split()) for words in ("secret inspect s3", "volume inspect data"))
    assert not any(PASSWORD in each.out for each in shown)


def test_the_settings_are_changed_and_cleared_with_an_option(warren: Run) -> None:
    def stored():
        return json.loads(warren("volume", "inspect", "data", "-o", "json").out)

    warren("volume", "update", "data", "--backup", "{target: s3, live: yes, keep: {daily: 30}}")
    assert stored()["backup"]["keep"]["daily"] == 30
    warren("volume", "update", "data", "--backup", "{}")

    assert stored()["backups"] is None


def test_a_copy_takes_over_once(warren: Run, manager: InMemoryManager) -> None:
    manager.state = replace(manager.state, cluster=replace(manager.state.cluster, restored_at=NOON))
    assert "backups are paused" in warren("volume", "backup", "data").err

    outputs = [warren("cluster", "take-over").out for _ in range(2)]

    assert outputs == ["this cluster now replaces the original\n", "this cluster is not a copy\n"]
    assert warren("volume", "backup", "data").code == 0


def test_older_managers_refuse_the_settings(warren: Run, manager: InMemoryManager) -> None:
    manager.downgrade_managers(6)

    refused = warren("volume", "create", "more", "--backup", "{target: s3, live: true}")

    assert (refused.code, "upgrade" in refused.err) == (1, True)
