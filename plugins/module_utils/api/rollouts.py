# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Performs actions on rollouts, waits for them, and builds the module results."""

from __future__ import annotations

from datetime import timedelta
from typing import TYPE_CHECKING, Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.diffs import to_yaml
from ansible_collections.warren.core.plugins.module_utils.api.services import (
    current,
    logs,
    summary_line,
)
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, fail

try:
    from warren.client import rollouts
    from warren.model.rollouts import RolloutState
    from warren.model.views import RolloutActed
    from warren.reports import rollout_reports
except ImportError as error:
    imports.failed(error)

if TYPE_CHECKING:
    from warren.client import Client
    from warren.model.views import RolloutView


def execute(module: WarrenModule) -> dict[str, Any]:
    """Brings the rollout to the requested state. A failed wait fails the module."""
    params = module.params
    with module.client() as client:
        before = client.get_rollout(params["service"], params["rollout_id"] or "")
        acted = _act(module, client, before)
        for warning in acted.warnings:
            module.warn(f"service {params['service']}: {warning}")
        result = {
            "changed": acted.changed,
            "plan": list(acted.plan),
            "diff": _diff(before, acted),
        }
        view = acted.view
        stays_paused = view.rollout.state is RolloutState.PAUSED and params["state"] == "paused"
        if params["wait"] and not module.check_mode and not stays_paused:
            try:
                view = _wait(module, client, view)
            except rollouts.RolloutWaitFailed as error:
                error = rollouts.explained(client, error)
                fail(
                    module, error, **result, **_rollout_result(error.view or view), logs=logs(error)
                )
        if not module.check_mode:
            now = current(client, client.get_service(view.service))
            result["summary"] = summary_line({**now, "changed": acted.changed})
        return {**result, **_rollout_result(view)}


def _act(module: WarrenModule, client: Client, before: RolloutView) -> RolloutActed:
    """Sends the request for the desired state. The cluster decides whether anything changes."""
    params = module.params
    service, rollout_id = params["service"], params["rollout_id"] or ""
    dry_run = module.check_mode
    match params["state"]:
        case "promoted":
            step, full = params["step"] or 0, params["full"]
            return client.promote_rollout(
                service, rollout_id, step=step, full=full, weight=params["weight"], dry_run=dry_run
            )
        case "paused":
            return client.pause_rollout(service, rollout_id, dry_run=dry_run)
        case "resumed":
            return client.resume_rollout(service, rollout_id, dry_run=dry_run)
        case "aborted":
            reason = params["reason"] or ""
            return client.abort_rollout(service, rollout_id, reason=reason, dry_run=dry_run)
        case "rolled_back":
            if not params["revision"] and _is_rolled_back(before):
                return RolloutActed(changed=False, view=before)
            return client.roll_back_service(
                service,
                params["revision"] or 0,
                rollout=rollout_id,
                reason=params["reason"] or "",
                dry_run=dry_run,
            )
        case _:
            return RolloutActed(changed=False, view=before)


def _is_rolled_back(view: RolloutView) -> bool:
    """Returns True if the latest rollout is rolling back or is a completed rollback.

    This makes a rollback without a revision idempotent.
    """
    rollout = view.rollout
    rolled_back = rollout.rollback and rollout.state is RolloutState.COMPLETE
    return rollout.backwards or rolled_back


def _wait(module: WarrenModule, client: Client, view: RolloutView) -> RolloutView:
    rolling_back = module.params["state"] in ("aborted", "rolled_back") and view.rollout.backwards
    return rollouts.wait_rollout(
        client,
        view.service,
        view.rollout.id,
        timeout=timedelta(seconds=module.params["wait_timeout"]),
        back=rolling_back,
        paused=module.params["weight"] is not None and view.rollout.state is RolloutState.PAUSED,
    )


def _rollout_result(view: RolloutView) -> dict[str, Any]:
    return {"rollout": rollout_reports.rollout(view), "rollout_id": view.rollout.id}


def _diff(before: RolloutView, acted: RolloutActed) -> dict[str, str]:
    """Returns a diff of the rollout's changed fields, followed by the plan for its tasks."""
    old, new = _summary(before), _summary(acted.view)
    diff = {
        "before_header": f"rollout of {before.service}",
        "after_header": f"rollout of {before.service}",
        "before": to_yaml({k: v for k, v in old.items() if v != new[k]}) if acted.changed else "",
        "after": to_yaml({k: v for k, v in new.items() if v != old[k]}) if acted.changed else "",
    }
    if acted.plan:
        diff["prepared"] = "".join(f"{line}\n" for line in acted.plan)
    return diff


def _summary(view: RolloutView) -> dict[str, Any]:
    rollout = view.rollout
    return {
        "id": rollout.id,
        "state": rollout.state.value,
        "phase": rollout.phase.value,
        "step": rollout.step,
        "held_weight": rollout.held_weight,
        "revision": rollout.target,
    }
