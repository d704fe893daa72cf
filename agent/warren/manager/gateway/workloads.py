"""Serves jobs, stacks, single tasks, the differences between revisions, and the used features.

No API method returns these, so they are computed from this manager's own state, for callers that
may read a service's history.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import datetime
from functools import partial
from typing import Any

from starlette.requests import Request
from starlette.responses import Response

from warren.api import methods
from warren.core.base import names, redaction
from warren.core.rollouts import views as rollout_views
from warren.core.specs import merging
from warren.manager import time_slices
from warren.manager.gateway import job_reports, lists, requests, stack_reports, used_features
from warren.manager.gateway.error_responses import json_response
from warren.manager.gateway.rest import RestHandlers
from warren.model import manifest, units
from warren.model.errors import InvalidInput, NotFound
from warren.model.services import Service, TaskTemplate
from warren.model.views import Change
from warren.reports import change_reports
from warren.reports.stack_reports import Stack
from warren.state.cluster import ClusterState


@dataclass(frozen=True, slots=True, kw_only=True)
class Read:
    """A GET endpoint. `find` returns one object of the type `kind`, or a sequence for a list."""

    path: str
    operation: str
    summary: str
    find: Callable[[ClusterState, Mapping[str, str], datetime], Any]
    """Receives the parameters of the path and of the query, and the current time."""
    kind: type
    report: Callable[[Any], dict[str, Any]]
    is_list: bool = False
    numbers: tuple[str, ...] = ()
    """The required integer parameters of the query."""

    @property
    def pattern(self) -> str:
        """The path in the router's syntax. The name of an owner can contain slashes."""
        return self.path.replace("{stack}", "{stack:path}")


@dataclass(frozen=True, slots=True)
class RevisionDiff:
    """The differences between the task templates of two revisions."""

    changes: tuple[Change, ...]


async def handle(calls: RestHandlers, read: Read, request: Request) -> Response:
    """Handles a request. Raises WarrenError if the caller or a parameter is rejected."""
    caller, stale = await calls.callers.of(request), requests.flag(request, "stale")
    query = lists.parse_query(request.query_params, ("stale",))
    state = await calls.router.read(methods.control("GetHistory"), caller, stale=stale)
    state, given = time_slices.detached(state), {**request.query_params, **request.path_params}
    find = partial(read.find, state, given, calls.context.now())
    found = await calls.context.plan_executor.run(find, len(state.tasks))
    if read.is_list:
        return json_response(await lists.page_of(found, query, read.report))
    return json_response(read.report(found))


def _jobs(state: ClusterState, *_: object) -> list[Service]:
    return [each for _, each in sorted(state.services.items()) if each.spec.is_job]


def _job(state: ClusterState, given: Mapping[str, str], _: datetime) -> job_reports.JobSchedule:
    job = state.services.get(given["name"])
    if job is None or not job.spec.is_job:
        raise NotFound(f"job {given['name']} not found")
    return job_reports.schedule_of(job)


def _task(state: ClusterState, given: Mapping[str, str], _: datetime) -> lists.TaskRow:
    task = state.tasks.get(given["task"])
    if task is None:
        raise NotFound(f"task {given['task']} not found, or it is no longer retained")
    return lists.TaskRow(task, names.node_name(state, task))


def _task_report(found: lists.TaskRow) -> dict[str, Any]:
    task = found.task
    return {
        **lists.task(found),
        "run": task.run,
        "created_at": units.format_time(task.created_at),
        "template": manifest.to_dict(redaction.redact(task.template)),
    }


def _diff(state: ClusterState, given: Mapping[str, str], _: datetime) -> RevisionDiff:
    service = state.require_service(given["service"])
    before, after = (_template(service, key, given.get(key, "")) for key in ("from", "to"))
    return RevisionDiff(merging.changes(before, after))


def _template(service: Service, parameter: str, number: str) -> TaskTemplate:
    if not (number.isascii() and number.isdecimal()):
        raise InvalidInput("must be the number of a revision", path=parameter)
    for each in rollout_views.history(service, ()).revisions:
        if str(each.revision.number) == number:
            return each.revision.template
    raise NotFound(f"revision {number} of {service.spec.name} is not in the revision history")


READS = (
    Read(
        path="/jobs",
        operation="getJobs",
        summary="list the jobs with their schedules and their last results",
        find=_jobs,
        kind=Service,
        report=job_reports.summary,
        is_list=True,
    ),
    Read(
        path="/jobs/{name}",
        operation="getJob",
        summary="get a job's schedule, its next times and its last result",
        find=_job,
        kind=job_reports.JobSchedule,
        report=job_reports.details,
    ),
    Read(
        path="/stacks",
        operation="getStacks",
        summary="list the stacks with their health",
        find=lambda state, *_: stack_reports.every(state),
        kind=Stack,
        report=stack_reports.summary,
        is_list=True,
    ),
    Read(
        path="/stacks/{stack}",
        operation="getStack",
        summary="get the health of a stack",
        find=lambda state, given, _: stack_reports.named(state, given["stack"]),
        kind=Stack,
        report=stack_reports.summary,
    ),
    Read(
        path="/stack-objects/{stack}",
        operation="getStackObjects",
        summary="list the objects of a stack",
        find=lambda state, given, _: stack_reports.objects(state, given["stack"]),
        kind=stack_reports.StackObject,
        report=stack_reports.object_report,
        is_list=True,
    ),
    Read(
        path="/stack-urls/{stack}",
        operation="getStackUrls",
        summary="get the URLs of a stack's routes and published ports",
        find=lambda state, given, now: stack_reports.urls(state, given["stack"], now),
        kind=stack_reports.StackUrls,
        report=stack_reports.urls_report,
    ),
    Read(
        path="/tasks/{task}",
        operation="getTask",
        summary="get a task by its ID, with its template",
        find=_task,
        kind=lists.TaskRow,
        report=_task_report,
    ),
    Read(
        path="/services/{service}/diff",
        operation="getServiceDiff",
        summary="compare the task templates of two revisions",
        find=_diff,
        kind=RevisionDiff,
        report=lambda diff: {"changes": change_reports.changes(diff.changes)},
        numbers=("from", "to"),
    ),
    Read(
        path="/used-features",
        operation="getUsedFeatures",
        summary="get the optional features that the cluster uses",
        find=lambda state, *_: used_features.of(state),
        kind=used_features.UsedFeatures,
        report=used_features.report,
    ),
)
