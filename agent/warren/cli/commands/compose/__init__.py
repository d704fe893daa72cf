"""`warren compose`: deploys and manages applications from Compose files.

As with `docker compose`, the options that select the application come before the subcommand. Each
module in `_COMMANDS` registers its own commands. They share these modules:

- `selection`: loads the project, and finds its services in the cluster by their short names
- `conversion`: converts the project and prints the notes
- `alternatives`: the tables of Docker's commands and options that no module implements
"""

import argparse
from functools import partial

from warren.cli.commands.compose import (
    alternatives,
    build,
    config,
    cp,
    down,
    execute,
    lifecycle,
    logs,
    ps,
    pull,
    run,
    selection,
    up,
)
from warren.cli.common import Command, Options, Subparsers
from warren.cli.parser import Parser

_COMMANDS = (
    config,
    up,
    pull,
    build,
    lifecycle,
    down,
    execute,
    run,
    ps,
    logs,
    cp,
)
"""The modules that register commands, in the order of `--help`."""


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `compose` commands."""
    summary = "deploy and manage applications from Compose files"
    noun = subparsers.add_parser("compose", help=summary, description=summary)
    selection.add_project_options(noun)
    more = "same as the command's --dry-run"
    noun.add_argument("--dry-run", dest="compose_dry_run", action="store_true", help=more)
    noun.alternatives = alternatives.COMMANDS
    commands = noun.add_subparsers(metavar="COMMAND", required=True)
    for module in _COMMANDS:
        module.register(commands, shared)
    alternatives.register(noun)
    for parser in commands.choices.values():
        alternatives.register(parser)
        parser.set_defaults(run=partial(_run, parser, parser.get_default("run")))


def _run(parser: Parser, command: Command, options: Options) -> int:
    """Runs the command. As in Docker, `--dry-run` can also come before it."""
    if options.compose_dry_run:
        action = parser._option_string_actions.get("--dry-run")
        if action is None:
            parser.refuse("--dry-run is not supported: use warren compose up --dry-run")
        action(parser, options, None, "--dry-run")
    return command(options)
