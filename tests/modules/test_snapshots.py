"""Tests the modules for scheduled backups."""

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, task

TARGET = {
    "name": "s3",
    "repository": "s3:s3.example/bucket",
    "password": "password-of-the-target",
    "env": {"AWS_SECRET_ACCESS_KEY": "key-of-the-bucket"},
}
BACKUP = {"target": "s3", "before": {"job": "dump"}, "restore_test": {"schedule": "never"}}
DUMP = {
    "name": "dump",
    "image": "a:1",
    "mode": "job",
    "mounts": [{"source": "data", "target": "/d"}],
}


def test_check_mode_predicts_every_change(call: Call, manager: InMemoryManager) -> None:
    def checked(module, options):
        return task(module, options, check=True, diff=True), task(module, options, diff=True)

    played = call(
        *checked("warren_backup_target", TARGET),
        *checked("warren_volume", {"name": "data", "backup": BACKUP}),
        task("warren_service", DUMP),
        *checked("warren_snapshot", {"volume": "data"}),
        *checked("warren_snapshot", {"volume": "data", "state": "restored"}),
        task("warren_backup_target", TARGET),
        task("warren_apply", {"backup_targets": [TARGET], "volumes": {"data": {"backup": BACKUP}}}),
        task("warren_snapshot_info", {"volume": "data"}),
        task("warren_backup_target", {"name": "s3", "state": "absent"}),
    )

    *results, listed, removed = played.results
    assert [each["changed"] for each in results] == [True] * 9 + [False] * 2
    assert [each["run"]["phase"] for each in results[5:9]] == [
        "queued",
        "succeeded",
        "copying",
        "succeeded",
    ]
    assert [each["id"] for each in listed["snapshots"]] == ["1" * 64]
    assert removed["msg"] == "secret s3 is used by volume data"
    assert "-of-the-" not in str(played.results)
