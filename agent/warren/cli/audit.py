"""`warren audit`: who has changed what, and whether the trail of that is whole."""

import argparse
import json
from collections.abc import Iterable, Mapping
from datetime import timedelta
from typing import Any

from warren.cli import common, terminal
from warren.cli.common import Nouns, Options
from warren.model.errors import InvalidInput


def register(nouns: Nouns, shared: argparse.ArgumentParser) -> None:
    """Add the command."""
    verb = common.add_verb(nouns, shared, "audit", "show who has changed what", audit)
    verb.add_argument(
        "--since",
        type=common.duration,
        default=timedelta(),
        metavar="DURATION",
        help="only of the last while, such as 2h (all that is kept)",
    )
    verb.add_argument(
        "--object",
        default="",
        metavar="OBJECT",
        help="only changes of this one, such as web or 'service web*'",
    )
    verb.add_argument("--by", default="", metavar="USER", help="only changes by this one")
    verb.add_argument(
        "--check",
        action="store_true",
        help="say whether any line is missing or was changed, instead of showing them",
    )


def audit(options: Options) -> int:
    """One line for each change; with `-o json` as the managers have it."""
    if options.check and (options.since or options.object or options.by):
        raise InvalidInput("takes all lines: leave out --since, --object and --by", path="--check")
    with common.client(options) as client:
        if options.check:
            return _check(client.audit())
        for line in client.audit(since=options.since, object=options.object, by=options.by):
            if options.output == "table":
                print(terminal.one_line(told(json.loads(line))), flush=True)
            else:
                print(line, flush=True)
    return 0


def told(line: Mapping[str, Any]) -> str:
    """For people."""
    origin = f" ({line['origin']})" if line["origin"] else ""
    return f"{line['time']}  {line['by']}{origin}: {', '.join(map(_change, line['changes']))}"


def _change(change: Mapping[str, Any]) -> str:
    fields = change.get("fields", ())
    image = f"; image {change['image']}" if "image" in fields else ""
    names = f" ({', '.join(fields)}{image})" if fields else ""
    return f"{change['object']} {change['did']}{names}"


def _check(lines: Iterable[str]) -> int:
    from warren.model.audit import breaches

    count = 0

    def counted() -> Iterable[str]:
        nonlocal count
        for line in lines:
            count += 1
            yield line

    found = list(breaches(counted()))
    for breach in found:
        print(breach)
    if not found:
        print(f"{count} {'line' if count == 1 else 'lines'}: none is missing, none was changed")
    return 1 if found else 0
