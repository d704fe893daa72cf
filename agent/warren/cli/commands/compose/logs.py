"""`warren compose logs`: shows the logs of an application's tasks."""

import argparse
from datetime import UTC, datetime

from warren.cli import common
from warren.cli.commands import logs
from warren.cli.commands.compose import selection
from warren.cli.common import Options, Subparsers
from warren.cli.output.log_streams import LogSource
from warren.model import containers


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers `logs`."""
    summary = "show the logs of the application's tasks"
    parser = common.add_command(commands, shared, "logs", summary, show_logs)
    selection.add_services_argument(parser, "show")
    logs.add_options(parser, has_tail=False)
    more = "only show the last N lines of each task (default: all)"
    parser.add_argument("-n", "--tail", type=_count, metavar="N", help=more)
    selection.add_index_option(parser, "all")


def _count(text: str) -> int | None:
    if text in ("all", "-1"):
        return None
    if not text.isdecimal():
        raise argparse.ArgumentTypeError(f"{text!r} is neither a number nor all")
    return int(text)


def show_logs(options: Options) -> int:
    """Prints the logs of the application's services, like `warren logs`."""
    from warren.compose import members

    if options.tail == 0:  # For the cluster, 0 means all lines.
        options.since = datetime.now(UTC)
    options.tail = options.tail or 0
    names, sources = {}, []
    with common.client(options) as client:
        found = selection.deployed(options, client, options.compose_service)
        for each in found:
            if each.container and options.container:
                continue
            tasks = members.tasks_of(each, options.index)
            for task in tasks:
                key = containers.qualified(task.id, each.container)
                names[key] = containers.qualified(task.name, each.container)
            service, task_id = ("", tasks[0].id) if options.index else (each.service, "")
            sources.append(LogSource(service=service, task=task_id, container=each.container))
        views = () if options.index else members.views_of(found)
        logs.show(options, client, names, *sources, revisions=any(map(logs.is_mixed, views)))
    return 0
