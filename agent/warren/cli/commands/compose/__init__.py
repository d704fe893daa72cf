"""`warren compose`: deploys and manages applications from Compose files.

As with `docker compose`, the options that select the application come before the subcommand. Each
module in `_COMMANDS` registers its own commands. They share these modules:

- `selection`: loads the project, and finds its services in the cluster by their short names
- `conversion`: converts the project and prints the notes
"""

import argparse

from warren.cli.commands.compose import build, config, down, logs, ps, pull, selection, up
from warren.cli.common import Subparsers

_COMMANDS = (
    config,
    up,
    pull,
    build,
    down,
    ps,
    logs,
)
"""The modules that register commands, in the order of `--help`."""


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `compose` commands."""
    summary = "deploy and manage applications from Compose files"
    noun = subparsers.add_parser("compose", help=summary, description=summary)
    selection.add_project_options(noun)
    commands = noun.add_subparsers(metavar="COMMAND", required=True)
    for module in _COMMANDS:
        module.register(commands, shared)
