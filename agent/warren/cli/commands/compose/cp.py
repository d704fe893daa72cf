"""`warren compose cp`: copies files into and out of the tasks of a service."""

import argparse

from warren.cli import common
from warren.cli.commands import cp
from warren.cli.commands.compose import selection
from warren.cli.common import Options, Subparsers
from warren.model import containers
from warren.model.errors import InvalidInput

_FORMS = "a local path, SERVICE:PATH, or - for a tar archive"


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers `cp`."""
    summary = "copy files to or from the tasks of a service"
    parser = common.add_command(commands, shared, "cp", summary, copy)
    parser.add_argument("source", metavar="SOURCE", help=_FORMS)
    parser.add_argument("destination", metavar="DESTINATION", help="same forms as SOURCE")
    cp.add_options(parser)
    selection.add_index_option(parser, "copy to all of them, and from the first")
    parser.set_defaults(node="")


def copy(options: Options) -> int:
    """Copies from one task of a service, or to each of them."""
    from warren.compose import members

    origin, target = cp.TASK.fullmatch(options.source), cp.TASK.fullmatch(options.destination)
    remote = origin or target
    if remote is None or (origin and target):
        raise InvalidInput("exactly one of the source and the destination must be SERVICE:PATH")
    with common.client(options) as client:
        (member,) = selection.deployed(options, client, [remote[1]])
    tasks = members.running_tasks(member, options.index)[: 1 if origin else None]
    if options.source == cp.ARCHIVE and len(tasks) > 1:
        raise InvalidInput("is required to copy standard input to one of the tasks", path="--index")
    for name in tasks:
        task, options.container = containers.split(name)
        setattr(options, "source" if origin else "destination", f"{task}:{remote[2]}")
        cp.copy(options)
    return 0
