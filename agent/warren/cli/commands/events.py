"""`warren events`: shows the cluster events that one manager has recorded."""

import argparse
import json
from datetime import timedelta

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.cli.output import listing, terminal
from warren.model.image_names import with_short_digests

FIELDS = ("at", "kind", "message", "service", "task", "node")
"""The fields of an event in `-o json` output."""


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `events` command."""
    parser = common.add_command(subparsers, shared, "events", "show cluster events", events)
    parser.add_argument("-f", "--follow", action="store_true", help="stream new events")
    parser.add_argument(
        "--service", default="", metavar="SERVICE", help="only show events for this service"
    )
    listing.add_filter(parser)
    parser.add_argument(
        "--since",
        type=common.duration,
        default=timedelta(),
        metavar="DURATION",
        help="only show events newer than this, such as 10m (default: all retained events)",
    )


def events(options: Options) -> int:
    """Prints events as they arrive, one line or JSON object each."""
    from warren.reports import change_reports

    criteria = listing.filters(options, FIELDS)
    with common.client(options) as client:
        for event in client.events(
            service=options.service, since=options.since, follow=options.follow
        ):
            data = change_reports.event(event)
            if not listing.matches(data, criteria):
                continue
            if options.output == "table":
                message = terminal.one_line(with_short_digests(event.message))
                print(f"{data['at']}  {message}", flush=True)
            else:
                print(json.dumps(data, ensure_ascii=False), flush=True)
    return 0
