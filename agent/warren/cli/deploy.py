"""Applies service specs, waits for them, and formats plans. Several commands share this."""

from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from warren.cli import common
from warren.cli.common import Options
from warren.cli.output import rollout_text, terminal
from warren.cli.output.progress import ProgressLine
from warren.model import builds, manifest, redaction
from warren.model.admission import ADMISSION_PREFIX
from warren.model.errors import InvalidInput, WarrenError
from warren.model.image_names import with_short_digests
from warren.model.kinds import Kind
from warren.model.route_views import RouteApplied
from warren.model.services import HIDDEN, ServiceSpec
from warren.model.views import Change, ConfigApplied, SecretApplied, ServiceApplied, ServiceView

if TYPE_CHECKING:
    from warren.client import Client

Specs = Sequence[tuple[ServiceSpec, tuple[str, ...]]]
MoreKeys = Callable[[Sequence[ServiceView]], Sequence[dict[str, Any]]]
"""A function that gets the final views, and returns what to add to the report of each."""


def read_manifests(path: str) -> list[Any]:
    """Reads service manifests from a YAML file, or from stdin for `-`.

    The manifests can be at the top level, or under `service` or `services`.
    """
    from warren.client import declaration_files
    from warren.model import manifest_text

    return manifest_text.manifests_in(declaration_files.read(path), path)


def parse(manifests: Sequence[Any]) -> list[tuple[ServiceSpec, tuple[str, ...]]]:
    """Parses all manifests, so that errors surface before anything is applied."""
    for each in manifests:
        for build in builds.split(each)[1]:
            raise InvalidInput(
                "this command does not build images; use warren apply", path=build.path
            )
    return [manifest.parse_service(each, partial=True) for each in manifests]


def deploy(options: Options, client: "Client", specs: Specs) -> int:
    """Applies all specs, then waits for them.

    Several specs are checked with a dry run first, so that a rejected spec leaves all services
    unchanged.
    """
    from warren.client.dry_run import dry_runs

    if options.dry_run:
        return dry_run(options, *dry_runs(client.apply_service, specs))
    if len(specs) > 1:
        dry_runs(client.apply_service, specs)
    return wait_and_report(
        options, client, [client.apply_service(spec, fields) for spec, fields in specs]
    )


def result_status(response: Any) -> str:
    """Returns `created`, `changed` or `unchanged` for an applied object."""
    return "created" if response.before is None else "changed" if response.changed else "unchanged"


def wait_and_report(
    options: Options,
    client: "Client",
    applied: Sequence[ServiceApplied],
    more_keys: MoreKeys | None = None,
) -> int:
    """Waits for the applied services, unless `--detach` is set, and prints the results."""
    from warren.reports import service_reports

    for each in applied:
        _print_warnings(each.warnings)  # First, so that they appear with any format or outcome.
    if options.detach:
        views = [client.get_service(each.after.name) for each in applied]
    else:
        views = _wait_running(options, client, applied)
    print_route_problems(options, client, applied)
    more = more_keys(views) if more_keys else [{}] * len(views)
    if options.output != "table":
        data = [service_reports.report(view) | keys for view, keys in zip(views, more, strict=True)]
        return common.show_data(options, data)
    for each, view in zip(applied, views, strict=True):
        result = result_status(each)
        live = view.rollout if view.rollout and view.rollout.rollout.live else None
        running = live.served if live is not None else view.status.running
        status, schedule = view.status, service_reports.schedule_of(each.after)
        counts = service_reports.task_summary(
            running, status.desired, status.complete, schedule=schedule
        )
        print(f"{each.after.name}: {result}, revision {view.service.revision}, {counts}")
        if live is not None:
            common.print_stderr(rollout_text.line(live))
        print_status_warnings(view)
    return 0


def _wait_running(
    options: Options, client: "Client", applied: Sequence[ServiceApplied]
) -> list[ServiceView]:
    from warren.client import rollouts

    with ProgressLine() as progress:
        try:
            results = rollouts.wait_all_applied(
                client,
                applied,
                timeout=options.wait_timeout,
                timeout_is_per_service=True,
                on_service=progress.report,
                on_rollout=progress.report_rollout,
            )
        except rollouts.RolloutWaitFailed as error:
            for each in applied:
                if error.view is not None and each.after.name == error.view.service:
                    _print_rollback_warnings(client, each)
            raise rollouts.explained(client, error) from None
    return [view for view, _ in results]


def print_route_problems(
    options: Options, client: "Client", applied: Sequence[ServiceApplied | RouteApplied]
) -> None:
    """Waits until edge nodes have applied the changed routes, and prints any route problems."""
    from warren.client.readiness import route_waits

    _print_admission_warnings([each for each in applied if isinstance(each, RouteApplied)])
    ids = frozenset() if options.detach else route_waits.changed(applied)
    services = (each for each in applied if isinstance(each, ServiceApplied))
    printed_with_services = {warning for each in services for warning in each.warnings}
    for view in route_waits.wait_applied(client, ids):
        for line in (f"route {view.spec.name or view.id}: {each}" for each in view.problems):
            if line not in printed_with_services:
                common.print_stderr(line)


def print_status_warnings(view: ServiceView) -> None:
    """Prints the warnings in a service's status."""
    for warning in view.status.warnings:
        common.print_stderr(f"{view.service.spec.name}: {warning}")


def _print_admission_warnings(applied: Sequence[ServiceApplied | RouteApplied]) -> None:
    """Prints these warnings first, so that they appear with any output format or outcome."""
    for each in applied:
        _print_warnings([line for line in each.warnings if line.startswith(ADMISSION_PREFIX)])


def _print_rollback_warnings(client: "Client", applied: ServiceApplied) -> None:
    """Prints what a failed rollout leaves behind if its rollback adds or removes the proxy."""
    before = applied.before
    if before is not None and (before.proxy is None) != (applied.after.proxy is None):
        with suppress(WarrenError):
            print_status_warnings(client.get_service(before.name))


def _print_warnings(warnings: Sequence[str]) -> None:
    """Prints the warnings from an apply call, which already name their service."""
    for warning in warnings:
        common.print_stderr(warning)


def dry_run(options: Options, *responses: ServiceApplied) -> int:
    """Prints the plans that the cluster computed for services."""
    if options.output != "table":
        return common.show_data(options, list(map(plan_data, responses)))
    for each in responses:
        print("\n".join(plan_lines(each, show_values=options.show_values)))
        _print_warnings(each.warnings)
    return 0


def plan_data(response: ServiceApplied) -> dict[str, Any]:
    """Returns the plan for a service as plain data."""
    from warren.reports import rollout_reports

    rollout = response.rollout_plan
    return {
        "name": response.after.name,
        **change_data(response),
        "plan": list(response.plan),
        "rollout_plan": rollout_reports.rollout_plan(rollout) if rollout is not None else None,
        **({"warnings": list(response.warnings)} if response.warnings else {}),
    }


def change_data(response: Any) -> dict[str, Any]:
    """Returns the changes to any applied object as plain data."""
    from warren.reports import change_reports

    return {"changed": response.changed, "changes": change_reports.changes(response.changes)}


def notes_data(response: Any) -> dict[str, Any]:
    """Returns the plan and the warnings of an applied object as plain data."""
    return {"plan": list(response.plan), "warnings": list(response.warnings)}


def result_lines(options: Options, kind: Kind, name: str, response: Any) -> list[str]:
    """Formats the result of applying an object, or its plan in a dry run."""
    if options.dry_run:
        return object_lines(f"{kind.name} {name}", response, show_values=options.show_values)
    return [f"{name}: {result_status(response)}"]


def object_lines(what: str, response: Any, *, show_values: bool = False) -> list[str]:
    """Formats the plan for an object, where `what` is its kind and name.

    For a service, the plan includes the effect on its tasks.
    """
    if isinstance(response, ServiceApplied):
        return plan_lines(response, show_values=show_values)
    plan = [f"  {line}" for line in getattr(response, "plan", ())]
    if isinstance(response, SecretApplied | ConfigApplied) and response.rollouts:
        plan = [f"  starts a rollout of {', '.join(sorted(response.rollouts))}"]
    if not response.changed:
        return [f"{what}: no changes", *plan]
    title = f"{what}: {'will be created' if response.before is None else 'will be changed'}"
    return [title, *_change_lines(response.changes, show_values=show_values), *plan]


def plan_lines(response: ServiceApplied, *, show_values: bool = False) -> list[str]:
    """Formats the plan for a service: the changed fields, then the effect on its tasks."""
    name = response.after.name
    if not response.changed:
        return [f"service {name}: no changes"]
    if response.before is None:
        title = f"service {name}: will be created"
    elif (plan := response.rollout_plan) is not None:
        way = f"revision {plan.from_revision} -> {plan.to_revision}"
        title = f"service {name}: {way} ({plan.strategy.value})"
    else:
        title = f"service {name}: will be changed (resulting revision: {response.revision})"
    changes = _change_lines(response.changes, show_values=show_values)
    return [title, *changes, *(f"  {with_short_digests(line)}" for line in response.plan)]


def _change_lines(changes: Sequence[Change], *, show_values: bool) -> list[str]:
    width = max((len(change.path) for change in changes), default=0)
    return [
        f"  {change.path.ljust(width)}  {change_text(change, show_values=show_values)}"
        for change in changes
    ]


def change_text(change: Change, *, show_values: bool = False) -> str:
    """Formats the old and the new value of a field, or only what happens to a sensitive one."""
    if redaction.is_sensitive(change) and not show_values:
        verb = "added" if not change.before else "changed" if change.after else "removed"
        return f"{HIDDEN} ({verb})"
    before, after = terminal.one_line(change.before), terminal.one_line(change.after)
    short = with_short_digests(before), with_short_digests(after)
    if short[0] != short[1] or before == after:
        before, after = short
    if change.before == change.after:
        return f"{after} (changed)"
    return f"{before} -> {after}" if before else after
