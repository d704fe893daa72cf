"""`warren compose stop`, `start` and `restart`, which change no service's configuration."""

import argparse

from warren.cli import common
from warren.cli.commands import service_stops
from warren.cli.commands.compose import selection
from warren.cli.common import Options, Subparsers
from warren.cli.options import wait_options


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers `stop`, `start` and `restart`."""
    shared = _without_timeout(shared)
    summaries = {
        stop: "stop services, and keep their data and configuration",
        start: "start stopped services and their dependencies",
        restart: "replace the tasks of services, without applying changes to the files",
    }
    for command, summary in summaries.items():
        parser = common.add_command(commands, shared, command.__name__, summary, command)
        selection.add_services_argument(parser, command.__name__)
        common.add_dry_run_option(parser)
        wait_options.add_wait_options(parser)
        if command is not start:
            service_stops.add_timeout_option(parser, "--timeout")
    more = "do not restart the services whose depends_on has restart: true"
    parser.add_argument("--no-deps", action="store_true", help=more)


def _without_timeout(shared: argparse.ArgumentParser) -> argparse.ArgumentParser:
    """Frees `--timeout` for Docker's meaning. The global option still works before `compose`."""
    parser = argparse.ArgumentParser(add_help=False)
    group = parser.add_argument_group("global options")
    for action in shared._actions:
        if action.dest != "timeout":
            group._add_action(action)
    return parser


def stop(options: Options) -> int:
    """Stops the named services, but not those that depend on them."""
    from warren.client import stops
    from warren.compose import members

    with common.client(options) as client:
        views = members.to_stop(selection.stack(options, client), options.compose_service)
        return service_stops.act(options, client, stops.stop, views)


def start(options: Options) -> int:
    """Starts the named services, after those that they depend on."""
    from warren.client import stops
    from warren.compose import members

    with common.client(options) as client:
        views = members.to_start(selection.stack(options, client), options.compose_service)
        return service_stops.act(options, client, stops.start, views)


def restart(options: Options) -> int:
    """Restarts the named services, and those that the file wants restarted with them."""
    from warren.client import stops
    from warren.compose import members

    has_file = options.compose_file or not options.project_name
    project = selection.project(options) if has_file and not options.no_deps else None
    with common.client(options) as client:
        stack = selection.stack(options, client)
        views = members.to_restart(stack, options.compose_service, project)
        for each in members.select(stack, options.compose_service):
            if each.container and options.compose_service:
                common.print_stderr(f"{each.key} is a sidecar, so all of {each.service} restarts")
        return service_stops.act(options, client, stops.restart, views)
