"""`warren-dns-hook`: the DNS-01 hook that comes with Warren.

It is a program of its own, so that the manager loads no provider's code and holds no credential.
Its libraries are the optional extra `dns`. Any failure is one line on stderr.
"""

import argparse
import logging
import os
import signal
import socket
import sys
from collections.abc import Sequence
from pathlib import Path

from warren.drivers.acme import dns_zones
from warren.model.certificates import DNS_HOOK_SETTINGS
from warren.model.errors import DriverError, WarrenError

WAIT_SECONDS = 240
"""How long the name servers may take to return a record."""
_LIMIT_SECONDS = 290
"""The limit for one record, since lexicon's requests have none. The manager waits 5 minutes."""


def main(arguments: Sequence[str] | None = None) -> int:
    """Runs the command, and returns the exit code."""
    logging.disable()  # lexicon's providers log requests, with their credentials.
    signal.signal(signal.SIGALRM, _give_up)
    try:
        _run(_parser().parse_args(arguments))
    except WarrenError as error:
        print(" ".join(str(error).split()), file=sys.stderr)
        return 1
    except ModuleNotFoundError as error:
        print(
            f"{socket.gethostname()} lacks the Python module {error.name}: run site.yml on it, and "
            "with a bundle, list the wheels of dns-lexicon in warren_agent_packages",
            file=sys.stderr,
        )
        return os.EX_UNAVAILABLE
    return 0


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description="Sets the TXT records of DNS-01 challenges.")
    parser.add_argument("--settings", type=Path, default=Path(DNS_HOOK_SETTINGS), metavar="FILE")
    parser.add_argument("--wait", type=int, default=WAIT_SECONDS, metavar="SECONDS")
    verbs = parser.add_subparsers(dest="verb", required=True)
    for verb, summary in (
        ("set", "add a TXT value, and wait until the name servers return it"),
        ("unset", "remove a TXT value"),
        ("check", "verify the zones and their credentials without changing anything"),
        ("test", "verify the zones by setting and removing a record"),
    ):
        command = verbs.add_parser(verb, help=summary)
        if verb in ("set", "unset"):
            command.add_argument("name")
            # A challenge's value can start with a hyphen.
            command.add_argument("value", nargs=argparse.REMAINDER)
        else:
            command.add_argument("--stdin", action="store_true", help="read the settings from it")
    return parser


def _run(options: argparse.Namespace) -> None:
    zones = dns_zones.parse(
        sys.stdin.read() if vars(options).get("stdin") else _read(options.settings)
    )
    from warren.drivers.acme.dns_records import ChallengeRecords

    records = ChallengeRecords(
        zones=zones, lock_directory=options.settings.parent, wait_seconds=options.wait
    )
    if options.verb in ("check", "test"):
        for zone in zones.values():
            signal.alarm(_LIMIT_SECONDS)
            records.check(zone, writes=options.verb == "test")
        return
    if len(options.value) != 1:
        raise DriverError(f"{options.verb} takes a name and one value")
    signal.alarm(_LIMIT_SECONDS)
    change = records.set if options.verb == "set" else records.unset
    change(options.name.lower().removesuffix("."), options.value[0])


def _read(path: Path) -> str:
    try:
        return path.read_text(encoding="utf-8", errors="replace")
    except OSError as error:
        raise DriverError(
            f"{socket.gethostname()} cannot read {path} ({error.strerror}): set warren_acme_dns, "
            "and run site.yml on all managers"
        ) from error


def _give_up(*_: object) -> None:
    raise DriverError(f"no response within {_LIMIT_SECONDS} s")
