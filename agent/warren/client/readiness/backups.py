"""Waits for a backup, a restore test or a restore, for the CLI and the Ansible modules.

The cluster carries out the run, so it continues when the client is gone.
"""

import time
from collections.abc import Callable
from datetime import timedelta
from typing import TYPE_CHECKING

from warren.model.backups import BackupPhase, BackupPlan, BackupRun
from warren.model.errors import DeadlineExceeded, Unavailable, WaitFailed
from warren.model.units import format_duration
from warren.model.volume_moves import milestone

if TYPE_CHECKING:
    from warren.client import Client

_POLL_INTERVAL = 0.2


def subject(plan: BackupPlan) -> str:
    """Returns what a plan is about, as it starts a message."""
    return f"volume {plan.name}" if plan.name else "state"


def wait(
    client: "Client",
    plan: BackupPlan,
    *,
    timeout: timedelta | None = None,
    on_progress: Callable[[str], None] = lambda _: None,
) -> BackupRun:
    """Returns the run when it has succeeded. Raises WaitFailed otherwise, and after `timeout`."""
    started, reported = time.monotonic(), ""
    while True:
        try:
            run = _find(client, plan)
        except (Unavailable, DeadlineExceeded) as error:
            progress = f"cannot be inspected: {error.message}"
        else:
            if run.phase is BackupPhase.SUCCEEDED:
                return run
            if not run.live:
                raise WaitFailed(f"{subject(plan)}: {run.summary}")
            progress = run.summary
        if milestone(progress) != milestone(reported):
            reported = progress
            on_progress(f"{subject(plan)}: {progress}")
        if timeout is not None and time.monotonic() > started + timeout.total_seconds():
            after = format_duration(timeout)
            raise WaitFailed(f"{subject(plan)}: the run continues after {after}: {progress}")
        time.sleep(_POLL_INTERVAL)


def _find(client: "Client", plan: BackupPlan) -> BackupRun:
    if plan.name:
        status = client.get_volume(plan.name, usage=False).volume.backups
    else:
        view = client.get_cluster().state_backup
        status = view.status if view is not None else None
    for run in status.runs if status is not None else ():
        if plan.run is not None and run.id == plan.run.id:
            return run
    raise WaitFailed(f"{subject(plan)}: the cluster no longer has the run")
