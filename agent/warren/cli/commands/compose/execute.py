"""`warren compose exec`: runs a command in a running task of a service."""

import argparse
from datetime import timedelta

from warren.cli import common
from warren.cli.commands import execute
from warren.cli.commands.compose import selection
from warren.cli.common import Options, Subparsers
from warren.model.errors import InvalidInput


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers `exec`."""
    summary = "run a command in a running task of a service"
    parser = common.add_command(commands, shared, "exec", summary, run)
    parser.add_argument("service", metavar="SERVICE")
    parser.add_argument("command", nargs=argparse.REMAINDER, metavar="COMMAND …")
    execute.add_options(parser, "none")
    selection.add_index_option(parser, "the first that runs")
    parser.set_defaults(exec_timeout=timedelta())


def run(options: Options) -> int:
    """Runs the command and returns its exit code."""
    from warren.compose import members

    if not execute.command_of(options):
        raise InvalidInput("is required; usage: warren compose exec SERVICE sh", path="command")
    with common.client(options) as client:
        (member,) = selection.deployed(options, client, [options.service])
        return execute.run_in(options, client, members.running_tasks(member, options.index)[0])
