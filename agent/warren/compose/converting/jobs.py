"""Rewrites the entries of the top-level `jobs` as services with a job under `x-warren`."""

from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any

from warren.compose.converting.diagnostics import Diagnostics
from warren.compose.converting.scopes import Manifest
from warren.compose.converting.services import EXTENSION_KEY, overlay
from warren.compose.project import TRIGGERS, Note, Project, job_path

_ON_TIME = "1m"
"""The delay after which a scheduled run counts as missed."""


def convert(project: Project, diagnostics: Diagnostics) -> Project:
    """Returns the project with the triggers of each job as Warren's fields."""
    services = dict(project.services)
    for key, service in project.services.items():
        own = service.get(EXTENSION_KEY) or {}
        if TRIGGERS in service and isinstance(own, Mapping):
            job = _policy(service[TRIGGERS], f"services.{key}.triggers", diagnostics)
            services[key] = {**service, EXTENSION_KEY: overlay({"mode": "job", "job": job}, own)}
    return replace(project, services=services)


def with_written_paths(project: Project, notes: Iterable[Note]) -> tuple[Note, ...]:
    """Returns the notes with `jobs.NAME` in place of `services.NAME` for each top-level job."""
    keys = {key for key, service in project.services.items() if TRIGGERS in service}
    return tuple(replace(note, path=job_path(note.path, keys.__contains__)) for note in notes)


def _policy(triggers: Mapping[str, Any], path: str, diagnostics: Diagnostics) -> Manifest:
    found: Manifest = {"backoff_limit": 0}  # Compose does not repeat a job that fails.
    if str(triggers.get("manual")).lower() == "false":
        diagnostics.ignored(f"{path}.manual", "warren job run can start every job")
    schedules = triggers.get("schedule") or ()
    if not schedules:
        return found
    path = f"{path}.schedule"
    if len(schedules) > 1:
        diagnostics.rejected(path, "a job has one schedule: define a job for each")
    schedule = schedules[0] if isinstance(schedules[0], Mapping) else {"cron": schedules[0]}
    if not schedule.get("cron"):
        diagnostics.rejected(path, "has no `cron`: add an expression such as 0 3 * * *")
        return found
    found |= {"schedule": schedule["cron"], "concurrency": "forbid"}
    if schedule.get("timezone"):
        found["time_zone"] = schedule["timezone"]
    else:
        diagnostics.converted(path, "is in UTC: set timezone for local time")
    if (concurrency := schedule.get("concurrency") or "forbid") != "forbid":
        text = "is not supported: use forbid, or set job.concurrency under x-warren"
        diagnostics.rejected(path, f"concurrency: {concurrency} {text}")
    if (missed := schedule.get("missed_fires") or "one") == "skip":
        found["starting_deadline"] = _ON_TIME
    elif missed != "one":
        diagnostics.rejected(path, f"missed_fires is {missed}: use one or skip")
    return found
