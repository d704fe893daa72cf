# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Builds the results of the modules that deploy services."""

from __future__ import annotations

from contextlib import suppress
from datetime import timedelta
from typing import TYPE_CHECKING, Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api import builds
from ansible_collections.warren.core.plugins.module_utils.api.diffs import changed_lines, to_yaml
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, fail

try:
    from warren.client import rollouts, waits
    from warren.client.readiness import route_waits
    from warren.model.errors import NotFound, WaitFailed, WarrenError
    from warren.model.manifest import service_to_dict
    from warren.reports import change_reports, rollout_reports, route_reports, service_reports
except ImportError as error:
    imports.failed(error)

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from warren.client import Client
    from warren.client.builds import BuildResult
    from warren.model.route_views import RouteApplied, RouteView
    from warren.model.services import ServiceSpec
    from warren.model.views import NodeView, ServiceApplied, ServiceView

EMPTY_RESULT: dict[str, Any] = {
    "service": {},
    "tasks": [],
    "rollout": {},
    "endpoints": [],
    "routes": [],
}
"""The equivalent of `current` for a service that does not exist."""


def deploy(
    module: WarrenModule,
    client: Client,
    spec: ServiceSpec,
    fields: tuple[str, ...],
    images: Sequence[BuildResult] = (),
) -> dict[str, Any]:
    """Applies a service spec, and waits for it if `wait` is set."""
    expected = module.params.get("expected_version") or 0
    check = module.check_mode
    applied = client.apply_service(
        spec, fields, expected_version=expected, dry_run=check, foresee=check
    )
    return results_of(module, client, [builds.readable(applied, images)])[0]


def results_of(
    module: WarrenModule, client: Client, applied: Sequence[ServiceApplied]
) -> list[dict[str, Any]]:
    """Returns a result for each service. With `wait`, first waits until all are running.

    A failed wait fails the module, with the last observed state of each service.
    """
    views: dict[str, ServiceView] = {}
    if module.params["wait"] and not module.check_mode:
        wait_routes(module, client, applied)
        try:
            _wait_running(module, client, applied, views)
        except (waits.ServiceWaitFailed, rollouts.RolloutWaitFailed) as error:
            _fail_waiting(module, client, applied, views, error)
    _read_missing(module, client, applied, views)
    return _results(module, client, applied, views)


def wait_routes(
    module: WarrenModule, client: Client, applied: Sequence[ServiceApplied | RouteApplied]
) -> None:
    """Waits until the edge nodes have applied the changed routes, and warns if they have not."""
    for view in route_waits.wait_applied(client, route_waits.changed(applied)):
        if view.pending:
            module.warn(f"route {view.spec.name or view.id}: {view.problems[-1]}")


def difference(module: WarrenModule, applied: ServiceApplied) -> dict[str, str]:
    """Returns a diff with the changed fields, and the plan for the tasks in `prepared`."""
    name = applied.after.name
    if applied.before is None:
        before, after = "", to_yaml(module.redacted(service_to_dict(applied.after)))
    else:
        before, after = changed_lines(applied.changes, module)
    plan, old, new = applied.rollout_plan, "", ""
    if plan is not None:
        old = f", revision {plan.from_revision}"
        new = f", revision {plan.to_revision} ({plan.strategy.value})"
    diff = {
        "before_header": f"service {name}{old}",
        "after_header": f"service {name}{new}",
        "before": before,
        "after": after,
    }
    if applied.changed and applied.plan:
        diff["prepared"] = "".join(f"{line}\n" for line in (*applied.warnings, *applied.plan))
    return diff


def current(client: Client, view: ServiceView) -> dict[str, Any]:
    """Returns the full state of a service, with its tasks, latest rollout, endpoints and routes."""
    return current_of_all(client, [view])[0]


def current_of_all(client: Client, views: Sequence[ServiceView]) -> list[dict[str, Any]]:
    """Returns the result of `current` for each service, and reads nodes and routes at most once."""
    specs = [view.service.spec for view in views]
    routes = client.list_routes() if any(spec.routes for spec in specs) else ()
    published = any(port.published for spec in specs for port in spec.ports)
    nodes = client.list_nodes() if published else ()
    inline: dict[str, list[RouteView]] = {}
    for route in routes:
        if not route.spec.name:  # Only a standalone route has a name.
            inline.setdefault(route.spec.service, []).append(route)
    return [_current(view, nodes, inline.get(view.service.spec.name, ())) for view in views]


def _current(
    view: ServiceView, nodes: tuple[NodeView, ...], routes: Sequence[RouteView]
) -> dict[str, Any]:
    return {
        "service": service_reports.report(view),
        "tasks": service_reports.tasks(view),
        "rollout": rollout_reports.rollout(view.rollout) if view.rollout is not None else {},
        "endpoints": service_reports.endpoints(view, nodes),
        "routes": [route_reports.report(each) for each in routes],
    }


def summary_line(result: dict[str, Any]) -> str:
    """Summarizes the result of `current`, to which `changed` has been added."""
    service = result["service"]
    status = service["status"]
    outcome = "changed" if result["changed"] else "unchanged"
    at = f", at {', '.join(result['endpoints'])}" if result["endpoints"] else ""
    rollout = result["rollout"]
    in_progress = bool(rollout) and not rollout["ended"]
    running = rollout["served"] if in_progress else status["running"]
    policy = service.get("job") or {}
    schedule = policy.get("schedule", "") if service["mode"] == "job" else None
    tasks = service_reports.task_summary(
        running, status["desired"], status["complete"], schedule=schedule
    )
    return (
        f"{service['name']}: {outcome}, "
        f"{tasks}{_rollout_suffix(rollout) if in_progress else ''}{at}"
    )


def _rollout_suffix(rollout: dict[str, Any]) -> str:
    """Formats an active rollout, such as `, rollout waiting (10 % to revision 5)`."""
    share = f" ({rollout['weight']} % to revision {rollout['to_revision']})"
    state = rollout["state"].replace("_", " ")
    return f", rollout {state}{share if rollout['weight'] is not None else ''}"


def logs(error: rollouts.RolloutWaitFailed) -> list[dict[str, Any]]:
    """Returns the last log lines of the tasks that caused a rollout to fail."""
    return [
        {"name": each.name, "node": each.node, "lines": list(each.lines)} for each in error.lines
    ]


def _wait_running(
    module: WarrenModule,
    client: Client,
    applied: Sequence[ServiceApplied],
    views: dict[str, ServiceView],
) -> None:
    """Waits for the services, and keeps the last view of each in `views`."""

    def keep(view: ServiceView) -> None:
        views[view.service.spec.name] = view

    timeout = timedelta(seconds=module.params["wait_timeout"])
    rollouts.wait_all_applied(client, applied, timeout=timeout, on_service=keep)


def _read_missing(
    module: WarrenModule,
    client: Client,
    applied: Sequence[ServiceApplied],
    views: dict[str, ServiceView],
) -> None:
    """Adds the services that `views` lacks. After a dry run, some do not exist."""
    for each in applied:
        if each.after.name not in views:
            try:
                views[each.after.name] = client.get_service(each.after.name)
            except NotFound:
                if not module.check_mode:
                    raise


def _results(
    module: WarrenModule,
    client: Client,
    applied: Sequence[ServiceApplied],
    views: Mapping[str, ServiceView],
) -> list[dict[str, Any]]:
    by_name = dict(zip(views, current_of_all(client, list(views.values())), strict=True))
    return [
        _result(module, each, views.get(each.after.name), by_name.get(each.after.name))
        for each in applied
    ]


def _result(
    module: WarrenModule,
    applied: ServiceApplied,
    view: ServiceView | None,
    state: dict[str, Any] | None,
) -> dict[str, Any]:
    """Builds a service's result, which has the same keys on success, on failure and in check
    mode.
    """
    for warning in view.status.warnings if view else ():
        module.warn(f"service {applied.after.name}: {warning}")
    for warning in applied.warnings:
        module.warn(f"service {warning}")
    now = state or dict(EMPTY_RESULT)
    for route in now["routes"] if applied.changed else ():
        for problem in route["problems"]:
            module.warn(f"route {route['id']}: {problem}")
    if view is None or module.check_mode:
        now["service"] = {**now["service"], **service_reports.spec(applied.after)}
    plan = applied.rollout_plan
    exists = not module.check_mode or now["rollout"].get("id") == applied.rollout
    return {
        **now,
        "changed": applied.changed,
        "changes": change_reports.changes(applied.changes),
        "plan": list(applied.plan),
        "rollout_id": applied.rollout if exists else "",
        "rollout_plan": rollout_reports.rollout_plan(plan) if plan is not None else {},
        "diff": difference(module, applied),
    }


def _fail_waiting(
    module: WarrenModule,
    client: Client,
    applied: Sequence[ServiceApplied],
    views: dict[str, ServiceView],
    error: WaitFailed,
) -> None:
    """Fails the module. A single service's result is top-level, and several go under `services`."""
    with suppress(WarrenError):  # The wait may have failed because no manager responds.
        _read_missing(module, client, applied, views)
    results = _results(module, client, applied, views)
    more = {}
    if isinstance(error, rollouts.RolloutWaitFailed):
        error = rollouts.explained(client, error)
        more["logs"] = logs(error)
    diff = [result.pop("diff") for result in results]
    changed = any(result["changed"] for result in results)
    if "services" in module.params:
        fail(module, error, changed=changed, diff=diff, services=results, **more)
    fail(module, error, diff=diff, **results[0], **more)
