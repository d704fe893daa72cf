# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Starts, cancels and waits for job runs, and builds the module results."""

from __future__ import annotations

from datetime import timedelta
from typing import TYPE_CHECKING, Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, fail

try:
    from warren.client import runs
    from warren.model import manifest
    from warren.model.errors import WaitFailed
    from warren.model.views import RunActed
    from warren.reports import run_reports
except ImportError as error:
    imports.failed(error)

if TYPE_CHECKING:
    from warren.client import Client
    from warren.model.views import RunView


def execute(module: WarrenModule) -> dict[str, Any]:
    """Starts, attaches to or cancels a run. With `wait`, an unsuccessful run fails the module."""
    params = module.params
    with module.client() as client:
        if params["state"] == "cancelled":
            return _cancel(module, client)
        acted = _start(module, client)
        for warning in acted.warnings:
            module.warn(warning)
        view = acted.view
        if params["wait"] and not module.check_mode:
            timeout = timedelta(seconds=params["wait_timeout"])
            try:
                view = runs.wait_run(client, view.service, view.run.number, timeout=timeout)
            except runs.RunWaitFailed as error:
                now = _run_result(client, error.view or view)
                fail(module, error, changed=acted.changed, **now)
        result = {"changed": acted.changed, **_run_result(client, view)}
        reason = runs.failure(view)
        if reason and params["wait"]:
            lines = "".join(f"\n  {line}" for line in result["logs"])
            fail(module, WaitFailed(f"{reason}{lines}"), **result)
        return result


def _start(module: WarrenModule, client: Client) -> RunActed:
    """Starts a run, or only reads an existing one if the state is `attached`."""
    params = module.params
    if params["state"] == "attached":
        return RunActed(changed=False, view=client.get_run(params["name"], params["run"] or 0))
    given = {"name": params["name"], "env": params["env"] or {}, "args": params["args"] or []}
    spec, _fields = manifest.parse_service(given, partial=True)
    return client.run_job(
        params["name"],
        env=spec.env,
        args=spec.args,
        key=params["key"] or "",
        dry_run=module.check_mode,
    )


def _cancel(module: WarrenModule, client: Client) -> dict[str, Any]:
    """Cancels a run. Reports no change if the job has never run."""
    params = module.params
    if not params["run"] and not client.list_runs(params["name"]):
        return {"changed": False, "run": {}, "run_number": 0, "exit_code": None, "logs": []}
    acted = client.cancel_run(
        params["name"],
        params["run"] or 0,
        reason=params["reason"] or "",
        dry_run=module.check_mode,
    )
    return {"changed": acted.changed, **_run_result(client, acted.view)}


def _run_result(client: Client, view: RunView) -> dict[str, Any]:
    return {
        "run": run_reports.report(view),
        "run_number": view.run.number,
        "exit_code": view.run.exit_code,
        "logs": list(runs.last_lines(client, view)),
    }
