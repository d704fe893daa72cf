"""`warren certificate …`: certificates that routes are served with."""

import argparse
from datetime import datetime, timedelta

from warren.cli import common, listing
from warren.cli.common import Nouns, Options
from warren.model.certificates import shortened
from warren.model.errors import InvalidInput


def register(nouns: Nouns, shared: argparse.ArgumentParser) -> None:
    """Add the noun with its verbs."""
    verbs = common.add_noun(nouns, "certificate", "certificates that routes are served with")
    verb = common.add_verb(verbs, shared, "ls", "list them, with what is wrong", list_certificates)
    listing.add_options(verb, key="secret")
    common.add_stale(verb)
    verb = common.add_verb(verbs, shared, "renew", "order new ones before their time", renew)
    verb.add_argument("host", nargs="*", metavar="HOST")
    verb.add_argument("--all", action="store_true", help="those of every host")
    verb.add_argument(
        "--older-than",
        type=common.duration,
        default=timedelta(),
        metavar="DURATION",
        help="only certificates of that age (0s)",
    )
    verb.add_argument(
        "--wait-timeout",
        type=common.duration,
        default=timedelta(minutes=5),
        metavar="DURATION",
        help="until all are there (5m); 0s: do not wait",
    )


def list_certificates(options: Options) -> int:
    """List certificates."""
    from warren.client import reports

    with common.client(options) as client:
        found = client.list_certificates(stale=options.stale)
    rows = [
        (
            view.secret,
            shortened(view.hosts),
            view.state.value,
            _day(view.expires_at),
            _day(view.renews_at),
            shortened(view.routes),
            view.reason,
        )
        for view in found
    ]
    headers = ("SECRET", "HOSTS", "STATE", "EXPIRES", "RENEWS", "ROUTES", "PROBLEM")
    return listing.show(options, [reports.certificate(view) for view in found], headers, rows)


def renew(options: Options) -> int:
    """Have the cluster order certificates, and wait for them."""
    if bool(options.host) == options.all:
        raise InvalidInput("name hosts, or say --all", path="host")
    with common.client(options) as client:
        secrets = client.order_certificates(options.host, older_than=options.older_than)
        if not options.wait_timeout:
            for secret in secrets:
                print(f"{secret}: is ordered")
            return 0
        from warren.client import rotations

        rotations.wait_issued(
            client,
            secrets,
            timeout=options.wait_timeout,
            on_progress=lambda secret: print(f"{secret}: renewed", flush=True),
        )
    return 0


def _day(moment: datetime | None) -> str:
    return moment.date().isoformat() if moment is not None else "-"
