"""Waits for a backup, a restore test or a restore, for the CLI and the Ansible modules.

The cluster carries out the run, so it continues when the client is gone.
"""

from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta
from typing import TYPE_CHECKING

from warren.client.readiness.progress import follow
from warren.model.backups import BackupAction, BackupPhase, BackupPlan, BackupRun
from warren.model.errors import FailedPrecondition, WaitFailed

if TYPE_CHECKING:
    from warren.client import Client


def subject(plan: BackupPlan) -> str:
    """Returns what a plan is about, as it starts a message."""
    return f"volume {plan.name}" if plan.name else "state"


def start(
    client: "Client",
    name: str,
    *,
    test: bool,
    create: bool,
    dry_run: bool,
    waits: bool,
    timeout: timedelta | None = None,
    on_progress: Callable[[str], None] = lambda _: None,
) -> BackupPlan:
    """Starts a backup or a test after any run in progress, which would lack the latest data."""
    while not (plan := client.run_backup(name, test=test, create=create, dry_run=dry_run)).changed:
        assert plan.run is not None
        problem = f"{subject(plan)}: another {plan.run.action.noun} is in progress"
        if not waits:
            raise FailedPrecondition(problem)
        on_progress(f"{problem}; this one follows it")
        if dry_run:
            action = BackupAction.TEST if test else BackupAction.BACKUP
            run = BackupRun(id="", action=action, started_at=plan.run.started_at)
            return replace(plan, changed=True, run=run)
        _wait_ended(client, plan, timeout, lambda _: None)
    return plan


def wait(
    client: "Client",
    plan: BackupPlan,
    *,
    timeout: timedelta | None = None,
    on_progress: Callable[[str], None] = lambda _: None,
) -> BackupRun:
    """Returns the run when it has succeeded. Raises WaitFailed otherwise, and after `timeout`."""
    run = _wait_ended(client, plan, timeout, on_progress)
    if run.phase is not BackupPhase.SUCCEEDED:
        raise WaitFailed(f"{subject(plan)}: {run.summary}")
    return run


def _wait_ended(
    client: "Client",
    plan: BackupPlan,
    timeout: timedelta | None,
    on_progress: Callable[[str], None],
) -> BackupRun:
    def inspect() -> BackupRun | str:
        run = _find(client, plan)
        return run.summary if run.live else run

    prefix = f"{subject(plan)}:"
    return follow(inspect, noun="run", prefix=prefix, timeout=timeout, on_progress=on_progress)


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
