"""`warren stack`: manages stacks, which group the services of one application."""

import argparse
from typing import TYPE_CHECKING, Any

from warren.cli import common
from warren.cli.commands import service, stack_settings
from warren.cli.common import Options, Subparsers
from warren.cli.options import wait_options
from warren.cli.output import listing
from warren.model.provenance import ObjectKind

if TYPE_CHECKING:
    from warren.model.declarations import PrunedObject
    from warren.reports.stack_reports import Stack

HEADERS = ("NAME", "SERVICES", "TASKS", "STATUS")


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `stack` commands."""
    commands = common.add_group(subparsers, "stack", "manage stacks (groups of services)")
    parser = common.add_command(commands, shared, "ls", "list stacks", ls)
    listing.add_options(parser)
    common.add_stale_option(parser)
    parser = common.add_command(
        commands, shared, "services", "list the services of a stack", list_services
    )
    parser.add_argument("stack", metavar="STACK")
    listing.add_options(parser)
    common.add_stale_option(parser)
    parser = common.add_command(commands, shared, "ps", "list the tasks of a stack", ps)
    parser.add_argument("stack", metavar="STACK")
    listing.add_options(parser, key="id")
    common.add_stale_option(parser)
    stack_settings.register(commands, shared)
    summary = "remove a stack with its services, routes, secrets and configs"
    parser = common.add_command(commands, shared, "rm", summary, rm)
    parser.add_argument("stack", metavar="STACK")
    parser.add_argument(
        "--volumes", action="store_true", help="also remove its volumes and their data"
    )
    parser.add_argument(
        "--dry-run", action="store_true", help="show what would be removed without removing it"
    )
    common.add_fail_on_option(parser)
    wait_options.add_wait_options(parser)


def ls(options: Options, *, with_stopped: bool = True) -> int:
    """Lists stacks, with the reason for each stack that is not running."""
    from warren.reports import stack_reports

    with common.client(options) as client:
        found = stack_reports.of_services(client.list_services(stale=options.stale, summary=True))
    found = tuple(stack for stack in found if with_stopped or not _is_stopped(stack))
    data = [_data(stack) for stack in found]
    rows = [
        (
            each["name"],
            str(len(each["services"])),
            f"{each['status']['running']}/{each['status']['desired']}",
            service.truncate(each["status"]["reason"] or _state(stack)),
        )
        for stack, each in zip(found, data, strict=True)
    ]
    return listing.show(options, data, HEADERS, rows)


def _is_stopped(stack: "Stack") -> bool:
    return all(view.service.stopped for view in stack.services)


def _state(stack: "Stack") -> str:
    if _is_stopped(stack):
        return "stopped"
    count = sum(view.service.stopped for view in stack.services)
    return _failed_jobs(stack) or (f"running, {count} stopped" if count else "running")


def _failed_jobs(stack: "Stack") -> str:
    from warren.reports import job_results

    failures = ((v.service.spec.name, job_results.last_failure(v.service)) for v in stack.services)
    return "; ".join(f"{name}: {failure}" for name, failure in failures if failure)


def _data(stack: "Stack") -> dict[str, Any]:
    status = {view.service.spec.name: view.status for view in stack.services}
    stopped = [view.service.spec.name for view in stack.services if view.service.stopped]
    waiting = {name: each.reason for name, each in status.items() if not each.converged}
    return {
        "name": stack.name,
        "services": list(status),
        "status": {
            "desired": sum(each.desired for each in status.values()),
            "running": sum(each.running for each in status.values()),
            "converged": not waiting,
            "reason": "; ".join(f"{name}: {reason}" for name, reason in waiting.items()),
            **({"stopped": stopped} if stopped else {}),
        },
    }


def list_services(options: Options) -> int:
    """Lists the services of a stack."""
    from warren.reports import stack_reports

    with common.client(options) as client:
        views = client.list_services(stale=options.stale, summary=True)
    return service.show(options, stack_reports.named(views, options.stack).services)


def ps(options: Options) -> int:
    """Lists the tasks of a stack."""
    from warren.client import stacks

    with common.client(options) as client:
        stack = stacks.read(client, options.stack, stale=options.stale)
    return service.show_tasks(options, stack.services)


def rm(options: Options) -> int:
    """Removes a stack and waits until its tasks have stopped."""
    from warren.client import declarations, stacks

    with common.client(options) as client:
        removed = stacks.remove(
            client, options.stack, volumes=options.volumes, dry_run=options.dry_run
        )
        if not options.dry_run and not options.detach:
            removed = declarations.remove_late(client, removed, options.wait_timeout)
    if options.output != "table":
        data = [
            {"removed": str(each.key), "stays": _retention_reason(each, options)}
            | ({"removing": True} if each.removing else {})
            for each in removed
        ]
        return common.show_data(options, data)
    for each in removed:
        print(_line(each, options))
    return 0


def _retention_reason(each: "PrunedObject", options: Options) -> str:
    """Returns the reason that an object is retained, or an empty string if it is removed."""
    if each.key.kind is ObjectKind.VOLUME and not options.volumes:
        return "use --volumes to remove it with its data"
    return each.stays


def _line(each: "PrunedObject", options: Options) -> str:
    from warren.client import declarations

    if each.removing:
        return declarations.pruned_line(each, dry_run=options.dry_run)
    if each.stays:
        return f"{each.key}: retained: {_retention_reason(each, options)}"
    if each.later and not options.dry_run:
        return f"{each.key}: still in use; run the command again once it is unused"
    done = declarations.removal_word(each, waited=not options.detach)
    return f"{each.key}: {'will be removed' if options.dry_run else done}"
