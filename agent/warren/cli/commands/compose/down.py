"""`warren compose down`: removes an application."""

import argparse

from warren.cli import common
from warren.cli.commands import service_stops, stack
from warren.cli.commands.compose import selection
from warren.cli.common import Options, Subparsers
from warren.cli.options import wait_options


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers `down`."""
    parser = common.add_command(commands, shared, "down", "remove the application", down)
    more = "also remove its volumes and their data"
    parser.add_argument("-v", "--volumes", action="store_true", help=more)
    parser.add_argument(
        "--dry-run", action="store_true", help="show what would be removed without removing it"
    )
    common.add_fail_on_option(parser)
    wait_options.add_wait_options(parser)
    service_stops.add_timeout_option(parser)


def down(options: Options) -> int:
    """Removes the application, like `warren stack rm`."""
    from warren.client import stops

    options.stack = selection.stack_name(options)
    if options.stop_timeout is None:
        return stack.rm(options)
    settings = stops.Settings(
        dry_run=options.dry_run, stop_timeout=options.stop_timeout, on_warning=common.print_stderr
    )
    with (
        service_stops.allow_cleanup(options),
        common.client(options) as client,
        stops.stack_timeouts(client, options.stack, settings),
    ):
        return stack.rm(options)
