"""`warren service`: creates, updates, lists and removes services."""

import argparse
import re
from collections.abc import Sequence
from datetime import timedelta
from functools import partial
from typing import Any

from warren.cli import common, deploy, resources
from warren.cli.commands import execute, logs, service_stops, service_traffic
from warren.cli.common import Options, Subparsers
from warren.cli.options import service_options, wait_options
from warren.cli.output import listing
from warren.cli.output.progress import ProgressLine
from warren.model import kinds, manifest, port_spans
from warren.model.errors import InvalidInput
from warren.model.image_names import with_short_digests
from warren.model.proxies import AppProtocol
from warren.model.services import NetworkMode, Port, PortMode, ServiceSpec
from warren.model.tasks import Health, Task, TaskState
from warren.model.views import RevisionView, ServiceView

MESSAGE_WIDTH = 100
_WAITING = (TaskState.PENDING, TaskState.PREPARING, TaskState.STARTING)
"""The states whose message is shown in full, because it ends with what to do."""


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `service` commands."""
    group = resources.add_group(subparsers, shared, kinds.SERVICE, "manage services")
    commands = group.commands
    register_lists(commands, shared)
    group.add_inspect(report=_with_tasks)

    parser = common.add_command(
        commands, shared, "create", "create a service and wait until it is running", create
    )
    service_options.add_create_options(parser)
    parser.set_defaults(verb="create")
    common.add_plan_options(parser)
    wait_options.add_wait_options(parser)

    parser = common.add_command(
        commands, shared, "update", "update a service and wait for its rollout", update
    )
    service_options.add_update_options(parser)
    common.add_plan_options(parser)
    wait_options.add_wait_options(parser)

    parser = common.add_command(
        commands,
        shared,
        "history",
        "list the revisions that a service can be rolled back to",
        history,
    )
    parser.add_argument("service", metavar="SERVICE")
    common.add_stale_option(parser)

    parser = common.add_command(
        commands, shared, "scale", "set the number of replicas of services", scale
    )
    parser.add_argument("service", nargs="+", metavar="SERVICE=REPLICAS")
    common.add_dry_run_option(parser)
    wait_options.add_wait_options(parser)

    register_restart(commands, shared)
    service_stops.register(commands, shared)

    wait_options.add_wait_options(group.add_rm(rm))

    service_traffic.register(commands, shared)
    logs.register(commands, shared)
    execute.register(commands, shared)


def register_lists(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers `ls` and `ps`, which are also top-level commands."""
    resources.Group(kinds.SERVICE, commands, shared).add_ls(show, summary=True)
    parser = common.add_command(commands, shared, "ps", "list the tasks of services", ps)
    parser.add_argument(
        "service", nargs="*", metavar="SERVICE", help="services to show (default: all)"
    )
    listing.add_options(parser, key="id")
    common.add_stale_option(parser)


def register_restart(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers `restart`, which is also a top-level command."""
    summary = "restart services by replacing their tasks one after another"
    parser = common.add_command(commands, shared, "restart", summary, restart)
    parser.add_argument("service", nargs="+", metavar="SERVICE")
    common.add_dry_run_option(parser)
    parser.add_argument(
        "--wait-timeout",
        type=common.duration,
        default=timedelta(minutes=5),
        metavar="DURATION",
        help="how long to wait for each service (default: 5m)",
    )


def show(options: Options, views: Sequence[ServiceView]) -> int:
    """Prints a list of services."""
    from warren.reports import service_reports

    rows = [
        (
            view.service.spec.name,
            str(view.service.revision),
            _tasks(view),
            view.service.spec.image,
            _ports(view.service.spec),
            _state(view) if view.status.converged else truncate(view.status.reason),
        )
        for view in views
    ]
    data = [service_reports.report(view) if listing.needs_data(options) else {} for view in views]
    headers = ("NAME", "REVISION", "TASKS", "IMAGE", "PORTS", "STATUS")
    return listing.show(options, data, headers, rows)


def _tasks(view: ServiceView) -> str:
    policy = view.service.spec.autoscale
    bounds = f" ({policy.min}-{policy.max})" if policy is not None else ""
    return f"{view.status.running}/{view.status.desired}{bounds}"


def _state(view: ServiceView) -> str:
    from warren.reports import job_results

    service, status = view.service, view.status
    if service.stopped:
        return "stopped"
    if service.spec.is_job:
        return truncate(job_results.last_failure(service)) or (
            "running" if service.live_runs else "idle"
        )
    if view.autoscale is not None:
        return truncate(view.autoscale.message)
    return "complete" if status.complete and not status.running else "running"


def ps(options: Options) -> int:
    """Lists tasks, desired ones first, with the reason for each task that is not running."""
    with common.client(options) as client:
        views = (
            [client.get_service(name, stale=options.stale) for name in options.service]
            if options.service
            else list(client.list_services(stale=options.stale))
        )
    return show_tasks(options, views)


def show_tasks(options: Options, views: Sequence[ServiceView]) -> int:
    """Prints the tasks of the given services, with an MTLS column if any of them has a proxy."""
    from warren.reports import service_reports

    proxies = any(task.template.proxy is not None for view in views for task in view.tasks)
    rows = [
        (
            task.name,
            task.id,
            node,
            str(task.revision),
            "complete" if task.done else task.desired.value,
            f"{task.status.state.value} {common.age(task.status.since)}",
            "-" if task.health is Health.NONE else task.health.value,
            *([view.service.spec.mtls.value if task.template.proxy else ""] if proxies else ()),
            " ".join(_message(task).split())
            if task.status.state in _WAITING
            else truncate(_message(task)),
        )
        for view in views
        for task, node in zip(view.tasks, view.node_names, strict=True)
    ]
    data = [task for view in views for task in service_reports.tasks(view)]
    mtls = ["MTLS"] if proxies else []
    headers = ("NAME", "ID", "NODE", "REVISION", "DESIRED", "STATE", "HEALTH", *mtls, "MESSAGE")
    for view in views:
        deploy.print_status_warnings(view)
    return listing.show(options, data, headers, rows)


def _with_tasks(view: ServiceView) -> dict[str, Any]:
    from warren.reports import service_reports

    return {**service_reports.report(view), "tasks": service_reports.tasks(view)}


def create(options: Options) -> int:
    """Creates services, and fails if one already exists."""
    manifests = service_options.manifests(options)
    with common.client(options) as client:
        specs = deploy.parse(manifests)
        for spec, _ in specs:
            resources.expected_version(options, client, kinds.SERVICE, spec.name)
        return deploy.deploy(options, client, specs)


def update(options: Options) -> int:
    """Updates only the fields that the options specify."""
    with common.client(options) as client:
        before = client.get_service(options.service).service
        changed = service_options.changed_manifest(options, before.spec)
        if set(changed) == {"name"}:
            raise InvalidInput("no changes specified; see warren service update --help")
        spec, fields = manifest.parse_service(changed, partial=True)
        if options.dry_run:
            return deploy.dry_run(options, client.apply_service(spec, fields, dry_run=True))
        applied = client.apply_service(spec, fields, expected_version=before.version)
        return deploy.wait_and_report(options, client, [applied])


def history(options: Options) -> int:
    """Lists revisions and their status, newest first."""
    from warren.reports import rollout_reports

    with common.client(options) as client:
        found = client.get_history(options.service, stale=options.stale)
    rows = [
        (
            str(each.revision.number),
            each.revision.template.image,
            common.age(each.revision.created_at),
            str(each.tasks),
            _revision_status(each),
            truncate(each.revision.reason),
        )
        for each in found.revisions
    ]
    headers = ("REVISION", "IMAGE", "AGE", "TASKS", "STATUS", "REASON")
    return common.show(options, rollout_reports.history(found), headers, rows)


def _revision_status(view: RevisionView) -> str:
    if view.current:
        return "current"
    if view.revision.reason:
        return "rolled back"
    return "retained"


def scale(options: Options) -> int:
    """Changes only the replica count of services."""
    requested = common.parse_pairs(
        options.service, "service", form="SERVICE=REPLICAS, such as web=3"
    )
    specs = []
    for name, replicas in requested.items():
        if not re.fullmatch(r"\d+", replicas):
            raise InvalidInput(
                f"{replicas!r} is not a valid number of replicas", path=f"{name}.replicas"
            )
        specs.append((ServiceSpec(name=name, image="", replicas=int(replicas)), ("replicas",)))
    with common.client(options) as client:
        for name in requested:
            client.get_service(name)  # Fail on an unknown name before changing anything.
        return deploy.deploy(options, client, specs)


def restart(options: Options) -> int:
    """Restarts services one at a time, waiting for each to finish."""
    from warren.client import restarts
    from warren.reports import service_reports

    with common.client(options) as client, common.results(options) as report:
        for name in options.service:
            client.get_service(name)  # Fail on an unknown name before restarting anything.
        for name in options.service:
            if options.dry_run or _has_no_tasks(client.get_service(name)):
                planned = restarts.request(client, name, dry_run=True)
                result = "would be restarted" if planned.changed else "unchanged, it has no tasks"
                data = {"name": name, "changed": planned.changed, "plan": list(planned.plan)}
                report(data, *common.plan_lines(f"{name}: {result}", planned.plan))
                continue
            with ProgressLine() as progress:
                view = restarts.restart(
                    client,
                    name,
                    timeout=options.wait_timeout,
                    on_progress=progress.report,
                    on_warning=common.print_stderr,
                )
            status = view.status
            counts = service_reports.task_summary(status.running, status.desired, status.complete)
            report({"name": name, "changed": True, "plan": []}, f"{name}: restarted, {counts}")
    return 0


def _has_no_tasks(view: ServiceView) -> bool:
    return not view.status.desired and not any(task.wanted for task in view.tasks)


def rm(options: Options) -> int:
    """Removes services and waits until their tasks have stopped."""
    from warren.client import waits

    with common.client(options) as client:
        delete = resources.deleter(client, kinds.SERVICE)
        wait = partial(waits.wait_service_gone, client, timeout=options.wait_timeout)
        return resources.remove(
            options, options.names, delete, wait=None if options.detach else wait, done="{name}"
        )


def _message(task: Task) -> str:
    status = task.status
    has_sidecars = task.template.sidecars or task.template.proxy is not None
    if status.state is TaskState.RUNNING and not (status.message and has_sidecars):
        return status.message or status.health_output
    text = status.message
    if not text and status.exit_code is not None:
        text = f"exit code {status.exit_code}"
    if status.last_log and status.last_log not in text:
        text = f"{text}; last log line: {status.last_log}" if text else status.last_log
    return text


def _ports(spec: ServiceSpec) -> str:
    notes = ["open"] if spec.open_ports else []
    notes += ["(host network)"] if spec.network_mode is NetworkMode.HOST else []
    return " ".join((*map(_port, spec.ports), *notes))


def _port(port: Port) -> str:
    is_plain = port.app_protocol is AppProtocol.TCP
    target = str(port_spans.bound(port)) if is_plain else f"{port.target}/{port.app_protocol.value}"
    if not port.published:
        return target
    mode = " (host)" if port.mode is PortMode.HOST else ""
    address = f"{port.address}:" if port.address else ""
    return f"{address}{port_spans.format_published(port)}->{target}{mode}"


def truncate(text: str) -> str:
    """Collapses text to one line of at most `MESSAGE_WIDTH`. `inspect` shows the full text."""
    text = " ".join(with_short_digests(text).split())
    return text if len(text) <= MESSAGE_WIDTH else f"{text[: MESSAGE_WIDTH - 1]}…"
