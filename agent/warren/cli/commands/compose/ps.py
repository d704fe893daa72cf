"""`warren compose ps`: lists an application's tasks."""

import argparse

from warren.cli import common
from warren.cli.commands import service
from warren.cli.commands.compose import selection
from warren.cli.common import Options, Subparsers
from warren.cli.output import listing


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers `ps`."""
    parser = common.add_command(commands, shared, "ps", "list the application's tasks", ps)
    selection.add_services_argument(parser, "show")
    listing.add_options(parser, key="id")
    common.add_stale_option(parser)


def ps(options: Options) -> int:
    """Lists the tasks of the application's services, like `warren ps`."""
    from warren.compose import members

    with common.client(options) as client:
        found = selection.deployed(options, client, options.compose_service)
    return service.show_tasks(options, members.views_of(found))
