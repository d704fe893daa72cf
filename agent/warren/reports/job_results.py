"""Reports a job's last result for service listings."""

from typing import Any

from warren.model.jobs import RunState
from warren.model.services import Service


def fields(service: Service) -> dict[str, Any]:
    """Returns the keys that only the status of a job has."""
    return {"last_run": last_run(service)} if service.spec.is_job else {}


def last_run(job: Service) -> dict[str, Any] | None:
    """Describes the latest run that succeeded or failed. Returns None if there is none."""
    run = job.last_finished_run
    if run is None:
        return None
    return {"number": run.number, "state": run.state.value, "reason": run.reason}


def last_failure(job: Service) -> str:
    """Describes the last finished run in one line if it failed, and returns "" otherwise."""
    run = job.last_finished_run
    if run is None or run.state is not RunState.FAILED:
        return ""
    return f"run {run.number} failed: {run.reason}"
