"""`warren compose ps` and `ls`: list an application's tasks, and the applications."""

import argparse
from dataclasses import replace

from warren.cli import common
from warren.cli.commands import service, stack
from warren.cli.commands.compose import selection
from warren.cli.common import Options, Subparsers
from warren.cli.output import listing
from warren.model.errors import InvalidInput
from warren.model.tasks import Task, TaskState
from warren.model.views import ServiceView

_STATUSES = ("created", "running", "restarting", "removing", "exited", "paused", "dead")
"""The states of Docker's containers. No task is in the last two."""
_STATUS_FILTER = "status="


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers `ps` and `ls`."""
    parser = common.add_command(commands, shared, "ps", "list the application's tasks", ps)
    selection.add_services_argument(parser, "show")
    _add_options(parser, "id", "with --services, include the services that are not running")
    more = "only print the names of the services that have such tasks"
    parser.add_argument("--services", action="store_true", help=more)
    more = "only show the tasks that Docker would give this status (repeatable)"
    parser.add_argument("--status", action="append", default=[], choices=_STATUSES, help=more)

    parser = common.add_command(commands, shared, "ls", "list the deployed applications", ls)
    _add_options(parser, "name", "include the applications that are stopped")


def _add_options(parser: argparse.ArgumentParser, key: str, all_help: str) -> None:
    parser.add_argument("-a", "--all", action="store_true", help=all_help)
    selection.add_format_option(parser, "table", "json")
    listing.add_options(parser, key=key)
    common.add_stale_option(parser)


def ps(options: Options) -> int:
    """Lists the tasks of the application's services, like `warren ps`."""
    from warren.compose import members

    filters = [each for each in options.filter if not each.startswith(_STATUS_FILTER)]
    statuses = {e.removeprefix(_STATUS_FILTER) for e in options.filter if e not in filters}
    if unknown := statuses.difference(_STATUSES):
        raise InvalidInput(f"{min(unknown)} is not one of {', '.join(_STATUSES)}", path="status")
    if options.services and filters:
        raise InvalidInput("can only be status=STATUS with --services", path="--filter")
    statuses.update(options.status)
    if not statuses and options.services and not options.all:
        statuses = {"running", "restarting"}
    with common.client(options) as client:
        found = selection.deployed(options, client, options.compose_service)
    if statuses:
        found = [replace(each, view=_with_statuses(each.view, statuses)) for each in found]
    if options.services:
        names = sorted(each.key for each in found if each.view.tasks or not statuses)
        return common.show_result(options, names, *names)
    return service.show_tasks(
        Options(**vars(options) | {"filter": filters}), members.views_of(found)
    )


def _with_statuses(view: ServiceView, statuses: set[str]) -> ServiceView:
    """Keeps the tasks with these statuses. As in Docker, a task that was replaced has none."""
    taken = {task.slot for task in view.tasks if task.wanted}
    kept = []
    for task, node in zip(view.tasks, view.node_names, strict=True):
        is_replaced = task.status.state.terminal and task.slot in taken
        taken.add(task.slot)
        if not is_replaced and _status(task) in statuses:
            kept.append((task, node))
    return replace(view, tasks=tuple(t for t, _ in kept), node_names=tuple(n for _, n in kept))


def _status(task: Task) -> str:
    if task.status.state.terminal:
        return "exited"
    if not task.wanted:
        return "removing"
    if task.status.state is TaskState.RUNNING:
        return "running"
    return "restarting" if task.status.failures else "created"


def ls(options: Options) -> int:
    """Lists the stacks, like `warren stack ls`."""
    return stack.ls(options, with_stopped=options.all)
