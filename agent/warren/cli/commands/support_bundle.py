"""`warren support-bundle`: writes a diagnostic archive for support."""

import argparse
from datetime import UTC, datetime, timedelta
from pathlib import Path

from warren.cli import common
from warren.cli.commands import cluster_backup
from warren.cli.common import Options, Subparsers


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `support-bundle` command."""
    summary = "write a diagnostic archive with state, logs and versions, but no secrets"
    parser = common.add_command(subparsers, shared, "support-bundle", summary, write)
    parser.add_argument(
        "file",
        nargs="?",
        default="",
        metavar="FILE",
        help="archive to write (default: warren-support-TIME.tar.gz)",
    )
    parser.add_argument(
        "--list", action="store_true", help="list the archive's contents without writing it"
    )
    parser.add_argument(
        "--since",
        type=common.duration,
        default=timedelta(days=1),
        metavar="DURATION",
        help="how far back to collect logs, events and audit entries (default: 1d)",
    )


def write(options: Options) -> int:
    """Writes the archive, and prints its contents and path."""
    from warren import config
    from warren.client import support

    rows = [(part.name, part.about) for part in support.PARTS]
    if options.list:
        data = [{"name": name, "about": about} for name, about in rows]
        return common.show(options, data, ("FILE", "CONTENTS"), rows)
    now = datetime.now(UTC)
    path = Path(options.file or f"warren-support-{now:%Y%m%d-%H%M%S}.tar.gz")
    if options.output == "table":
        common.print_table(("FILE", "CONTENTS"), rows)
    with common.client(options) as client:
        source = support.Source(client=client, since=options.since, config=config.load())
        created = support.write(path, source, now)
    return common.show_result(
        options,
        {
            "file": str(created.path),
            "size_bytes": created.size_bytes,
            "missing": dict(created.missing),
        },
        "",
        *(f"not included: {name}: {reason}" for name, reason in created.missing.items()),
        f"{created.path}, {cluster_backup.format_size(created.size_bytes)}: review its contents "
        "before you share it",
    )
