"""`warren config`: manages versioned configuration files that are mounted into tasks."""

import argparse
import sys

from warren.cli import common, resources, versioned_values
from warren.cli.common import Options, Subparsers
from warren.model import kinds
from warren.model.errors import NotFound


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `config` commands."""
    summary = "manage configs (versioned files for services)"
    group = resources.add_group(subparsers, shared, kinds.CONFIG, summary)
    versioned_values.register(group)
    parser = group.add("cat", "print the content of a config", cat)
    parser.add_argument(
        "--version", type=int, default=0, metavar="N", help="version to print (default: the latest)"
    )
    common.add_stale_option(parser)


def cat(options: Options) -> int:
    """Prints the content of a config version, without rendering its placeholders."""
    from warren.client.readiness import imported_files

    with common.client(options) as client:
        view = client.get_config(options.name, stale=options.stale)
    imported_files.require_arrived(view)
    number = options.version or view.versions[-1].number
    found = next((each for each in view.versions if each.number == number), None)
    if found is None:
        has = ", ".join(str(each.number) for each in view.versions)
        raise NotFound(f"config {options.name} has no version {number}; available versions: {has}")
    if sys.stdout.isatty():
        sys.stdout.write(found.data.decode(errors="replace"))
    else:
        sys.stdout.buffer.write(found.data)
    return 0
