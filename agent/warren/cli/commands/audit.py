"""`warren audit`: shows the audit trail and verifies its integrity."""

import argparse
import json
from collections.abc import Iterable, Mapping
from datetime import timedelta
from typing import Any

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.cli.output import terminal
from warren.model.errors import InvalidInput

_DETAILS = ("issuer", "sub", "issued_with", "revoked_credentials")


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `audit` command."""
    parser = common.add_command(subparsers, shared, "audit", "show the audit trail", audit)
    parser.add_argument(
        "--since",
        type=common.duration,
        default=timedelta(),
        metavar="DURATION",
        help="only show entries newer than this, such as 2h (default: all retained entries)",
    )
    parser.add_argument(
        "--object",
        default="",
        metavar="OBJECT",
        help="only show changes to this object, such as web or 'service web*'",
    )
    parser.add_argument(
        "--by", default="", metavar="USER", help="only show changes made by this user"
    )
    parser.add_argument(
        "--check",
        action="store_true",
        help="verify that no entry is missing or modified, instead of showing entries",
    )


def audit(options: Options) -> int:
    """Prints one line per entry. With `-o json`, entries are printed as the managers store them."""
    if options.check and (options.since or options.object or options.by):
        raise InvalidInput("cannot be combined with --since, --object or --by", path="--check")
    with common.client(options) as client:
        if options.check:
            return _verify(options, client.audit())
        for line in client.audit(since=options.since, object=options.object, by=options.by):
            if options.output == "table":
                print(terminal.one_line(format_entry(json.loads(line))), flush=True)
            else:
                print(line, flush=True)
    return 0


def format_entry(line: Mapping[str, Any]) -> str:
    """Formats an audit entry as a human-readable line."""
    origin = f" ({line['origin']})" if line["origin"] else ""
    changes = ", ".join(map(_format_change, line["changes"]))
    return "; ".join(
        (f"{line['time']}  {line['by']}{origin}: {changes}", *line.get("warnings", ()))
    )


def _format_change(change: Mapping[str, Any]) -> str:
    fields = change.get("fields", ())
    image = f"; image {change['image']}" if "image" in fields else ""
    more = [f"{key.replace('_', ' ')} {change[key]}" for key in _DETAILS if key in change]
    names = f" ({', '.join((*fields, *more))}{image})" if fields or more else ""
    return f"{change['object']} {change['did']}{names}"


def _verify(options: Options, lines: Iterable[str]) -> int:
    from warren.model.audit import breaches

    count = 0

    def counted() -> Iterable[str]:
        nonlocal count
        for line in lines:
            count += 1
            yield line

    found = list(breaches(counted()))
    intact = f"verified {count} {'entry' if count == 1 else 'entries'}: none missing or modified"
    data = {"intact": not found, "entries": count, "problems": list(map(str, found))}
    common.show_result(options, data, *(map(str, found) if found else [intact]))
    return 1 if found else 0
