"""Persists the progress of tasks, so that an agent restart does not affect them.

`worker/tasks.json` holds the progress of tasks that exited on their own or are waiting to restart.
A new agent therefore does not reset a backoff or repeat a finished task, even after a reboot. The
file also records that a job's task has started, so that a reboot does not start it a second time.

`worker/verdicts.json` holds the health of running tasks, so that a new agent does not take a
healthy task out of the load balancer, and the final status of stopped tasks. A reboot ends the
running tasks, and the assignment keeps the others stopped. This file is therefore not fsynced,
which would delay other starts and health checks. The remaining state of a running task comes from
its container.
"""

import json
import logging
from collections.abc import Mapping
from datetime import datetime
from pathlib import Path
from typing import Any

from warren.core.tasks import health, lifecycle, restart
from warren.core.tasks.lifecycle import SidecarProgress, TaskProgress
from warren.files import write_atomic
from warren.model.tasks import Health, TaskState, TaskStatus

log = logging.getLogger(__name__)

_DURABLE_STATES = (TaskState.RESTARTING, TaskState.COMPLETE, TaskState.FAILED)
"""The states that only this host's disk can restore after a reboot."""


class ProgressFile:
    """Stores TaskProgress by task ID. It is loaded once and written after each essential change."""

    def __init__(self, path: Path) -> None:
        self.directory = path.parent
        self._outcomes = _EntryFile(path, durable=True)
        self._health = _EntryFile(path.with_name("verdicts.json"), durable=False)

    def get(self, task_id: str) -> TaskProgress | None:
        """Returns the stored progress of a task, from whichever file has the later record."""
        outcome, health_state = (
            self._outcomes.entries.get(task_id),
            self._health.entries.get(task_id),
        )
        if outcome is None or health_state is None:
            return outcome or health_state
        stopped = health_state.status.state.terminal
        outcome_wins = outcome.status.state.terminal or (
            (outcome.attempt, outcome.started) > (health_state.attempt, health_state.started)
            and not stopped
        )
        return outcome if outcome_wins else health_state

    def task_ids(self) -> frozenset[str]:
        """Returns the IDs of the tasks that have stored progress."""
        return frozenset(self._outcomes.entries) | frozenset(self._health.entries)

    def keep(self, task_id: str, progress: TaskProgress) -> None:
        """Stores the part of the progress that must survive a restart."""
        stored = lifecycle.to_persist(progress)
        if stored is None:
            return
        durable = stored.started or stored.status.state in _DURABLE_STATES
        (self._outcomes if durable else self._health).put(task_id, stored)

    def forget(self, task_id: str) -> None:
        """Deletes the stored progress of a task."""
        self._outcomes.drop(task_id)
        self._health.drop(task_id)


class _EntryFile:
    """A progress file. Entries are cached as JSON text, so a change serializes only one of them."""

    def __init__(self, path: Path, *, durable: bool) -> None:
        self._path = path
        self._durable = durable
        self.entries = self._load()
        self._texts = {task_id: _text(progress) for task_id, progress in self.entries.items()}

    def put(self, task_id: str, progress: TaskProgress) -> None:
        if self.entries.get(task_id) != progress:
            self.entries[task_id] = progress
            self._texts[task_id] = _text(progress)
            self._save()

    def drop(self, task_id: str) -> None:
        if self.entries.pop(task_id, None) is not None:
            del self._texts[task_id]
            self._save()

    def _load(self) -> dict[str, TaskProgress]:
        try:
            entries = json.loads(self._path.read_text())
            return {task_id: _progress(entry) for task_id, entry in entries.items()}
        except FileNotFoundError:
            return {}
        except (OSError, ValueError, KeyError, TypeError, AttributeError) as error:
            log.warning("cannot read %s, the progress of its tasks is reset: %s", self._path, error)
            return {}

    def _save(self) -> None:
        entries = (f"{json.dumps(task_id)}: {text}" for task_id, text in self._texts.items())
        text = "{" + ",\n".join(entries) + "}\n"
        try:
            self._path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            write_atomic(self._path, text.encode(), durable=self._durable)
        except OSError as error:
            log.warning("cannot save task progress: %s", error)


def _text(progress: TaskProgress) -> str:
    return json.dumps(_entry(progress))


def _entry(progress: TaskProgress) -> Mapping[str, Any]:
    status, killed_at = progress.status, progress.out_of_memory_at
    return {
        "attempt": progress.attempt,
        "retry_at": progress.retry_at.isoformat() if progress.retry_at else None,
        "failures": progress.history.failures,
        "restarts": [at.isoformat() for at in progress.history.restarts],
        "state": status.state.value,
        "since": status.since.isoformat(),
        "message": status.message,
        "exit_code": status.exit_code,
        "last_log": status.last_log,
        "image_digest": status.image_digest,
        "health_output": status.health_output,
        "checks": _checks_entry(progress.checks),
        "started": progress.started,
        "out_of_memory_at": killed_at.isoformat() if killed_at else None,
        "sidecars": {name: _sidecar_entry(each) for name, each in progress.sidecars.items()},
    }


def _sidecar_entry(progress: SidecarProgress) -> Mapping[str, Any]:
    return {
        "attempt": progress.attempt,
        "failures": progress.failures,
        "retry_at": progress.retry_at.isoformat() if progress.retry_at else None,
        "checks": _checks_entry(progress.checks),
        "message": progress.message,
        "last_log": progress.last_log,
    }


def _checks_entry(checks: health.HealthRecord) -> Mapping[str, Any] | None:
    """Returns the health record as JSON, or None while the health is still undetermined."""
    if checks.since is None:
        return None
    return {
        "health": checks.health.value,
        "since": checks.since.isoformat(),
        "bad": checks.bad,
        "output": checks.output,
    }


def _progress(entry: Mapping[str, Any]) -> TaskProgress:
    killed_at = entry.get("out_of_memory_at")
    return TaskProgress(
        attempt=entry["attempt"],
        retry_at=datetime.fromisoformat(entry["retry_at"]) if entry["retry_at"] else None,
        history=restart.RestartHistory(
            failures=entry["failures"],
            restarts=tuple(datetime.fromisoformat(at) for at in entry["restarts"]),
        ),
        status=TaskStatus(
            state=TaskState(entry["state"]),
            since=datetime.fromisoformat(entry["since"]),
            message=entry["message"],
            exit_code=entry["exit_code"],
            failures=entry["failures"],
            last_log=entry["last_log"],
            image_digest=entry["image_digest"],
            health_output=entry.get("health_output", ""),
        ),
        checks=_checks(entry.get("checks")),
        started=entry.get("started", False),
        out_of_memory_at=datetime.fromisoformat(killed_at) if killed_at else None,
        sidecars={name: _sidecar(each) for name, each in entry.get("sidecars", {}).items()},
    )


def _sidecar(entry: Mapping[str, Any]) -> SidecarProgress:
    return SidecarProgress(
        attempt=entry["attempt"],
        failures=entry["failures"],
        retry_at=datetime.fromisoformat(entry["retry_at"]) if entry["retry_at"] else None,
        checks=_checks(entry["checks"]),
        message=entry["message"],
        last_log=entry["last_log"],
    )


def _checks(entry: Mapping[str, Any] | None) -> health.HealthRecord:
    if entry is None:
        return health.HealthRecord()
    health_state = Health(entry["health"])
    return health.HealthRecord(
        health=health_state,
        since=datetime.fromisoformat(entry["since"]),
        been_good=health_state is Health.HEALTHY,
        bad=entry["bad"],
        output=entry["output"],
    )
