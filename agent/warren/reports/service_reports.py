"""Converts services and tasks to plain data."""

from typing import Any

from warren.model import hardening, manifest, units
from warren.model.autoscaling import AutoscaleStatus
from warren.model.nodes import NodeState
from warren.model.services import NetworkMode, PortMode, ServiceSpec
from warren.model.tasks import Task
from warren.model.views import (
    LogLine,
    NodeView,
    ServiceView,
)
from warren.reports import job_results, stack_reports
from warren.reports.node_reports import public_address


def report(view: ServiceView, *, share_defaults: bool = False) -> dict[str, Any]:
    """Returns a service's full spec, version, revision and status, and what `hardened` adds.

    `share_defaults` is faster, with the restrictions of `manifest.to_shared_dict`.
    """
    status = view.status
    return {
        **spec(view.service.spec, share_defaults=share_defaults),
        **_hardening(view.service.spec),
        "version": view.service.version,
        "expected_version": view.service.version,
        "revision": view.service.revision,
        "created_at": units.format_time(view.service.created_at),
        "updated_at": units.format_time(view.service.updated_at),
        "removing": view.service.removing,
        "owner": stack_reports.owner_of(view),
        "vip": view.service.vip,
        **({"fails_over_to": list(view.fails_over_to)} if view.fails_over_to else {}),
        "status": {
            "desired": status.desired,
            "running": status.running,
            "up_to_date": status.up_to_date,
            "failing": status.failing,
            "complete": status.complete,
            "converged": status.converged,
            "reason": status.reason,
            "warnings": list(status.warnings),
            **({"stopped": True} if view.service.stopped else {}),
            **job_results.fields(view.service),
            **_autoscale(view),
        },
    }


def _autoscale(view: ServiceView) -> dict[str, Any]:
    """Returns the autoscaler's status. Only the leader knows the current values."""
    if view.service.spec.autoscale is None:
        return {}
    status, step = view.autoscale or AutoscaleStatus(), view.service.last_scaling
    found = {
        "recommended": status.recommended or None,
        "message": status.message,
        "problem": view.service.autoscale_problem,
        "metrics": [manifest.to_dict(each) for each in status.metrics],
        "last_step": manifest.to_dict(step) if step is not None else None,
    }
    return {"autoscale": found}


def _hardening(value: ServiceSpec) -> dict[str, Any]:
    additions = hardening.additions(value)
    return {"hardening": dict(additions)} if additions else {}


def task_summary(running: int, desired: int, complete: int, *, schedule: str | None = None) -> str:
    """Summarizes task counts, as in `2 of 3 tasks running, 1 complete` or `3 tasks complete`.

    For a job, pass its `schedule` (which may be empty) to describe when it runs instead.
    """
    if schedule is not None:
        return f"runs at {schedule}" if schedule else "runs on demand"
    if complete and complete == desired:
        return f"{complete} {'task' if complete == 1 else 'tasks'} complete"
    return f"{running} of {desired} tasks running{f', {complete} complete' if complete else ''}"


def schedule_of(value: ServiceSpec) -> str | None:
    """Returns a job's schedule, which may be empty, or None if the service is not a job."""
    if not value.is_job:
        return None
    return value.job.schedule if value.job is not None else ""


def spec(value: ServiceSpec, *, share_defaults: bool = False) -> dict[str, Any]:
    """Returns a service's spec in manifest format, including defaults."""
    write = manifest.to_shared_dict if share_defaults else manifest.to_dict
    written = {"name": value.name, **write(value)}
    if value.is_global:
        del written["replicas"]
    return written


def tasks(view: ServiceView) -> list[dict[str, Any]]:
    """Returns the service's tasks, in the order of the view."""
    return [task(each, node) for each, node in zip(view.tasks, view.node_names, strict=True)]


def task(value: Task, node: str) -> dict[str, Any]:
    """Returns a task, without the template that it shares with its service."""
    status = value.status
    return {
        "name": value.name,
        "id": value.id,
        "slot": value.slot,
        "revision": value.revision,
        "node": node,
        "desired": value.desired.value,
        "state": status.state.value,
        "since": units.format_time(status.since),
        "message": status.message,
        "exit_code": status.exit_code,
        "failures": status.failures,
        "last_log": status.last_log,
        "address": status.address,
        "health": value.health.value,
        "health_output": status.health_output,
        "image_digest": status.image_digest,
        **({"proxy": True} if value.template.proxy is not None else {}),
    }


def log_line(line: LogLine, task: str) -> dict[str, Any]:
    """Returns one log line. `task` is the task's name."""
    return {
        "at": units.format_time(line.time),
        "task": task,
        "id": line.task_id,
        "revision": line.revision,
        "stream": "stderr" if line.stderr else "stdout",
        "line": line.line.decode(errors="replace"),
    }


def endpoints(view: ServiceView, nodes: tuple[NodeView, ...]) -> list[str]:
    """Returns `address:port` for each published port on each ready node that serves it.

    A range is listed by its first port, and a port on one address is listed once.
    """
    running = {task.node_id for task in view.tasks if task.ready}
    is_on_host = view.service.spec.network_mode is NetworkMode.HOST
    found: list[str] = []
    for port in view.service.spec.ports:
        number = port.target if is_on_host else port.published
        is_everywhere = port.mode is PortMode.MESH and not is_on_host
        ready = (each for each in nodes if each.node.status.state is NodeState.READY)
        serving = (each for each in ready if number and (is_everywhere or each.node.id in running))
        found += dict.fromkeys(
            f"{port.address or public_address(each)}:{number}" for each in serving
        )
    return found
