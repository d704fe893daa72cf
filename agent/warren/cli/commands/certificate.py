"""`warren certificate`: lists and renews the TLS certificates of routes."""

import argparse
from datetime import datetime, timedelta

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.cli.output import listing
from warren.model.certificates import summarize_names
from warren.model.errors import InvalidInput


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `certificate` commands."""
    commands = common.add_group(subparsers, "certificate", "manage the TLS certificates of routes")
    parser = common.add_command(
        commands, shared, "ls", "list certificates and their problems", list_certificates
    )
    listing.add_options(parser, key="secret")
    common.add_stale_option(parser)
    parser = common.add_command(
        commands, shared, "renew", "renew certificates before they are due", renew
    )
    parser.add_argument("host", nargs="*", metavar="HOST")
    parser.add_argument("--all", action="store_true", help="renew the certificates of all hosts")
    parser.add_argument(
        "--older-than",
        type=common.duration,
        default=timedelta(),
        metavar="DURATION",
        help="only renew certificates that are at least this old (default: 0s)",
    )
    parser.add_argument(
        "--wait-timeout",
        type=common.duration,
        default=timedelta(minutes=5),
        metavar="DURATION",
        help="how long to wait for the certificates, or 0s to not wait (default: 5m)",
    )
    common.add_dry_run_option(parser)


def list_certificates(options: Options) -> int:
    """Lists certificates."""
    from warren.reports import route_reports

    with common.client(options) as client:
        found = client.list_certificates(stale=options.stale)
    rows = [
        (
            view.secret,
            summarize_names(view.hosts),
            f"imported from {view.from_}" if view.from_ else view.state.value,
            _format_date(view.expires_at),
            _format_date(view.renews_at),
            summarize_names(view.routes),
            view.challenge or "-",
            view.reason,
        )
        for view in found
    ]
    headers = ("SECRET", "HOSTS", "STATE", "EXPIRES", "RENEWS", "ROUTES", "CHALLENGE", "PROBLEM")
    return listing.show(options, [route_reports.certificate(view) for view in found], headers, rows)


def renew(options: Options) -> int:
    """Requests new certificates and waits until they are issued."""
    if bool(options.host) == options.all:
        raise InvalidInput("specify either host names or --all", path="host")
    with common.client(options) as client:
        secrets = client.order_certificates(
            options.host, older_than=options.older_than, dry_run=options.dry_run
        )
        data = [{"name": secret, "changed": True} for secret in secrets]
        if options.dry_run or not options.wait_timeout:
            result = "would be renewed" if options.dry_run else "renewal requested"
            return common.show_result(options, data, *(f"{each}: {result}" for each in secrets))
        from warren.client import rotations

        rotations.wait_issued(
            client,
            secrets,
            timeout=options.wait_timeout,
            on_progress=lambda secret: common.print_text(options, f"{secret}: renewed"),
        )
    return common.show_result(options, data)


def _format_date(moment: datetime | None) -> str:
    return moment.date().isoformat() if moment is not None else "-"
