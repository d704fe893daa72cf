"""`warren compose logs`: shows the logs of an application's tasks."""

import argparse

from warren.cli import common
from warren.cli.commands import logs
from warren.cli.commands.compose import selection
from warren.cli.common import Options, Subparsers


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers `logs`."""
    summary = "show the logs of the application's tasks"
    parser = common.add_command(commands, shared, "logs", summary, show_logs)
    selection.add_services_argument(parser, "show")
    logs.add_options(parser)


def show_logs(options: Options) -> int:
    """Prints the logs of the application's services, like `warren logs`."""
    with common.client(options) as client:
        found = selection.deployed(options, client, options.compose_service)
    options.service = list(dict.fromkeys(each.service for each in found))
    return logs.logs(options)
