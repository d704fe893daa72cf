"""`warren cp`: copies files and directories into and out of tasks and volumes.

The arguments and the rules for the destination are those of `docker cp`. A volume is written as
`volume:NAME/PATH`, and `-` is a tar archive on standard input or output.
"""

import argparse
import re
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import TYPE_CHECKING

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.cli.output.progress import ProgressLine
from warren.model import containers
from warren.model.copies import CONTENTS, CopyOrder
from warren.model.errors import InvalidInput
from warren.model.units import format_bytes_short

if TYPE_CHECKING:
    from warren.client import Client
    from warren.client.copies import Progress, Remote

ARCHIVE = "-"
_VOLUME = re.compile(r"volume:([^/:]+):?(.*)", re.DOTALL)
TASK = re.compile(r"([^/:.][^/:]*):(.*)", re.DOTALL)
_FORMS = "TASK:PATH or volume:NAME/PATH"


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `cp` command."""
    summary = "copy files to or from a task or volume"
    parser = common.add_command(subparsers, shared, "cp", summary, copy)
    help_text = (
        f"a local path, {_FORMS}, or - for a tar archive; DIRECTORY/. copies the directory's "
        "contents"
    )
    parser.add_argument("source", metavar="SOURCE", help=help_text)
    parser.add_argument("destination", metavar="DESTINATION", help="same forms as SOURCE")
    add_options(parser)
    help_text = "node on which to create a volume that has no node yet"
    parser.add_argument("--node", default="", metavar="NODE", help=help_text)
    help_text = "copy to or from this sidecar of the task"
    parser.add_argument("--container", default="", metavar="NAME", help=help_text)


def add_options(parser: argparse.ArgumentParser) -> None:
    """Adds the options that `compose cp` has too."""
    help_text = "preserve the numeric user and group IDs of the source"
    parser.add_argument("-a", "--archive", action="store_true", help=help_text)
    help_text = "owner of the copied files, by name or ID (default: the task's user)"
    parser.add_argument("--chown", default="", metavar="USER[:GROUP]", help=help_text)
    help_text = "if SOURCE is a symbolic link, copy its target"
    parser.add_argument("-L", "--follow-link", action="store_true", help=help_text)
    help_text = "create missing parent directories of DESTINATION"
    parser.add_argument("--parents", action="store_true", help=help_text)
    parser.add_argument("--dry-run", action="store_true", help="list the changes without copying")
    parser.add_argument("-q", "--quiet", action="store_true", help="do not show progress")


def copy(options: Options) -> int:
    """Copies files. Exactly one of the source and the destination must be in the cluster."""
    from warren.client import copies
    from warren.copying import packing

    origin, source = _parse(options.source, options.node)
    target, destination = _parse(options.destination, options.node)
    remote = _require_one_remote(origin, target)
    if options.container:
        if not remote.task:
            raise InvalidInput("is only valid for a task, not for a volume", path="container")
        remote = replace(remote, task=containers.qualified(remote.task, options.container))
    order = CopyOrder(
        path=destination,
        name=packing.name_of(source) if options.source != ARCHIVE else CONTENTS,
        follow_link=options.follow_link,
        owner=options.chown,
        keep_owners=options.archive,
        parents=options.parents,
        dry_run=options.dry_run,
        report=options.dry_run,
    )
    with common.client(options) as client, _progress(options) as progress:
        if options.destination == ARCHIVE:
            return _print_archive(client, remote, source, order)
        if origin is not None:
            copied = copies.download(client, remote, source, order, progress=progress)
        elif options.source == ARCHIVE:
            _require_no_terminal(sys.stdin.isatty(), "input")
            pieces = iter(lambda: sys.stdin.buffer.read(packing.CHUNK_SIZE), b"")
            copied = copies.send(client, pieces, remote, order, progress=progress)
        else:
            copied = copies.upload(client, source, remote, order, progress=progress)
    if not options.dry_run:
        return 0
    data = [{"path": each.path, "change": each.kind.value} for each in copied.changes]
    rows = [(each["change"], each["path"]) for each in data]
    return common.show(options, data, ("CHANGE", "PATH"), rows)


def _parse(argument: str, node: str) -> tuple["Remote | None", str]:
    """Parses a path argument.

    A colon is part of a local name if a slash precedes it, or if the name begins with a dot.
    """
    from warren.client.copies import Remote

    if not argument:
        raise InvalidInput("a path must not be empty")
    if found := _VOLUME.fullmatch(argument):
        return Remote(volume=found[1], node=node), "/" + found[2].lstrip("/")
    if found := TASK.fullmatch(argument):
        return Remote(task=found[1]), "/" + found[2].lstrip("/")
    return None, argument


def _require_one_remote(origin: "Remote | None", target: "Remote | None") -> "Remote":
    remote = origin or target
    if remote is None:
        raise InvalidInput(f"the source or the destination must be {_FORMS}")
    if origin is not None and target is not None:
        raise InvalidInput(
            "the source or the destination must be local. Write ./NAME for a local name with a "
            "colon; to copy within the cluster, use warren cp SOURCE - | warren cp - DESTINATION"
        )
    return remote


def _print_archive(client: "Client", remote: "Remote", source: str, order: CopyOrder) -> int:
    from warren.client import copies

    _require_no_terminal(sys.stdout.isatty(), "output")
    theirs = CopyOrder(path=source, name=order.name, follow_link=order.follow_link)
    sys.stdout.buffer.writelines(copies.receive(client, remote, theirs))
    return 0


def _require_no_terminal(is_terminal: bool, stream: str) -> None:
    if is_terminal:
        raise InvalidInput(f"- means a tar archive, but standard {stream} is a terminal")


@contextmanager
def _progress(options: Options) -> Iterator["Progress"]:
    if options.quiet or options.dry_run or not sys.stderr.isatty():
        yield lambda _: None
        return
    total = 0

    def report(size: int) -> None:
        nonlocal total
        total = size
        line.report_bytes("copying", size)

    with ProgressLine() as line:
        yield report
    if total:
        common.print_stderr(f"copied {format_bytes_short(total)} to {options.destination}")
