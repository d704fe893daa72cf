"""Follows the scheduled backups of the state and of the uploads, and restores the latter."""

from collections import Counter
from collections.abc import Sequence

from warren.client.client import Client
from warren.model.backups import BackupAction, BackupPhase, BackupRun

from tests.faults.soak import team, verdicts
from tests.faults.soak.cluster import BACKUP_TARGET, CLUSTER
from tests.faults.soak.verdicts import Write
from tests.harness import backup_storage, stacks

STATE, UPLOADS = "the state", "shop-uploads"
UPLOADS_TASK = f"{UPLOADS}.1"
GAP_SECONDS = 420
"""The longest time without a backup. Their schedules have one every two minutes."""
ACTIVITY = (f"restore tests of {UPLOADS} succeeded",)


class Backups:
    def __init__(self, bucket: str) -> None:
        self._bucket = bucket
        self._runs: dict[str, dict[str, BackupRun]] = {STATE: {}, UPLOADS: {}}
        self._earlier: set[str] = set()

    @property
    def activity(self) -> Counter[str]:
        return Counter(
            f"{run.action.noun}s of {name} {run.phase.value}"
            for name in self._runs
            for run in self._ended(name)
        )

    def set_up(self, client: Client) -> None:
        """Declares both targets, and clears the failures from when kept hosts had no storage."""
        target = {"env": backup_storage.S3_KEYS}
        if client.get_cluster().spec.state_backup is None:
            state = {
                "repository": f"{self._bucket}/state",
                "password": "password-of-the-state",
                "schedule": "1-59/2 * * * *",
            }
            CLUSTER.play("site.yml", "--tags=agent,cluster", warren_state_backup=target | state)
        CLUSTER.warren("cluster", "snapshot")
        CLUSTER.warren("cluster", "snapshot", "--test")
        self._earlier = {run.id for run in _of_state(client)}
        volumes = {
            "name": BACKUP_TARGET,
            "repository": f"{self._bucket}/volumes",
            "password": "password-of-the-uploads",
        }
        stacks.apply(client, backup_targets=[target | volumes])

    def observe(self, client: Client) -> None:
        """Records the runs, of which the cluster keeps only the last few."""
        self._runs[STATE] |= {run.id: run for run in _of_state(client)}
        status = client.get_volume(UPLOADS, usage=False).volume.backups
        self._runs[UPLOADS] |= {run.id: run for run in (status.runs if status else ())}

    def failures(self, began: float, ended: float) -> list[str]:
        found = []
        for name in self._runs:
            found += verdicts.failed_runs(name, self._ended(name))
            times = [run.ended_at.timestamp() for run in self._backups(name) if run.ended_at]
            found += verdicts.gaps(f"backup of {name}", times, (began, ended), GAP_SECONDS)
        return found

    def restore(self, writes: Sequence[Write]) -> list[str]:
        """Restores the last backup that was made while the writer ran, and compares its records."""
        for run in reversed(self._backups(UPLOADS)):
            if run.snapshot and run.ended_at and run.ended_at.timestamp() < writes[-1].sent_at:
                team.CLUSTER.warren("volume", "restore", UPLOADS, "--snapshot", run.snapshot.id)
                team.SHOP.wait_ready()
                copied = (run.started_at.timestamp(), run.ended_at.timestamp())
                return verdicts.wrong_restore(writes, team.SHOP.read()[UPLOADS_TASK], copied)
        return ["no backup was made while the writer ran"]

    def _ended(self, name: str) -> list[BackupRun]:
        runs = list(self._runs[name].values())
        return [run for run in runs if not run.live and run.id not in self._earlier]

    def _backups(self, name: str) -> list[BackupRun]:
        wanted = (BackupAction.BACKUP, BackupPhase.SUCCEEDED)
        return [run for run in self._ended(name) if (run.action, run.phase) == wanted]


def _of_state(client: Client) -> tuple[BackupRun, ...]:
    view = client.get_cluster().state_backup
    return view.status.runs if view else ()
