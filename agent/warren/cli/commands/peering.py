"""`warren peering`: connects this cluster with others, to share services, secrets and configs."""

import argparse
import codecs
import getpass
import sys
from datetime import timedelta
from pathlib import Path
from typing import TYPE_CHECKING

from warren.cli import common, resources
from warren.cli.common import Options, Subparsers
from warren.cli.options.wait_options import add_wait_options
from warren.cli.parser import Parser
from warren.model import kinds
from warren.model.errors import InvalidInput
from warren.model.peerings import PeeringChange, PeeringView

if TYPE_CHECKING:
    from warren.client import Client

HEADERS = ("NAME", "STATE", "ROLE", "LINKS", "EXPORTS", "AVAILABLE", "CONTACT", "PROBLEM")
_TOKEN_BYTES_MAX = 16 * 2**10


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `peering` commands."""
    summary = "connect this cluster with other clusters"
    group = resources.add_group(subparsers, shared, kinds.PEERING, summary, metavar="PEER")

    def add_change(name: str, summary: str, run: common.Command) -> Parser:
        parser = common.add_command(group.commands, shared, name, summary, run)
        parser.add_argument(
            "peering",
            metavar="PEER",
            help="name that this cluster uses for the other cluster",
        )
        parser.add_argument(
            "--dry-run", action="store_true", help="check the change without applying it"
        )
        common.add_fail_on_option(parser)
        return parser

    _add_invite_options(add_change("invite", "create an invitation for another cluster", invite))
    _add_accept_options(add_change("accept", "accept another cluster's invitation", accept))
    group.add_ls(resources.table(kinds.PEERING, HEADERS, _row))
    group.add_inspect(about=", with their links and catalogs")
    add_change("pause", "stop all traffic and exchange with a peer", pause)
    add_change("resume", "resume a paused peering", resume)
    group.add_rm()
    add_change("forget", "let another cluster take a removed peer's name and exports", forget)


def _add_invite_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--expires-in",
        type=common.duration,
        default=timedelta(hours=1),
        metavar="DURATION",
        help="how long the invitation is valid (default: 1h)",
    )
    addresses = parser.add_mutually_exclusive_group()
    addresses.add_argument(
        "--manager-address",
        action="append",
        metavar="ADDRESS",
        help="address at which the peer reaches a manager, if not at its own (repeatable)",
    )
    addresses.add_argument(
        "--reset-manager-addresses",
        action="store_const",
        const=[],
        dest="manager_address",
        help="let the peer use the managers' own addresses again",
    )


def _add_accept_options(parser: Parser) -> None:
    parser.add_argument(
        "token", nargs="*", metavar="TOKEN", help="the invitation token (default: read from stdin)"
    )
    parser.add_argument(
        "--token-file", type=Path, metavar="FILE", help="read the token from a file"
    )
    parser.arguments = "token"
    add_wait_options(parser, "1m")
    parser.set_defaults(wait_timeout=timedelta(minutes=1))


def invite(options: Options) -> int:
    """Creates an invitation. Only the token goes to stdout, so that it can be piped."""
    from warren.reports import peering_reports

    name = options.peering
    with common.client(options) as client:
        change = client.invite_peer(
            name,
            expires_in=options.expires_in,
            manager_addresses=options.manager_address,
            dry_run=options.dry_run,
        )
    assert change.after is not None
    if options.dry_run:
        return _print_change(options, name, change, "invited")
    if options.output != "table":
        report = peering_reports.report(change.after)
        return common.show_data(options, {**report, "token": str(change.token)})
    print(change.token)
    common.print_stderr(
        f"The token can be used once, until {change.after.invitation_expires_at:%Y-%m-%d %H:%M} "
        f"UTC. Send it privately.\nIn {name}, choose a name for this cluster and run `warren "
        "peering accept NAME`."
    )
    return 0


def accept(options: Options) -> int:
    """Accepts an invitation, and waits for a link."""
    name, token = options.peering, _token(options)
    with common.client(options) as client:
        change = client.accept_peering(name, token, dry_run=options.dry_run)
        if options.dry_run or options.detach or options.output == "table":
            _print_change(options, name, change, "accepted")
        if not (options.dry_run or options.detach):
            _wait_linked(options, client, name)
    return 0


def _token(options: Options) -> str:
    if options.peering.lower().startswith("warren-1-"):
        raise InvalidInput("is missing; run `warren peering accept PEER TOKEN`", path="PEER")
    if options.token_file is not None and options.token:
        raise InvalidInput("cannot be combined with a TOKEN argument", path="--token-file")
    if options.token not in ([], ["-"]):
        return "".join(options.token).encode(errors="replace").decode()
    if options.token_file is not None:
        try:
            with options.token_file.open("rb") as file:
                data: bytes = file.read(_TOKEN_BYTES_MAX)
        except OSError as error:
            message = f"cannot read {options.token_file}: {error.strerror}"
            raise InvalidInput(message, path="--token-file") from error
    elif sys.stdin.isatty():
        return getpass.getpass("Invitation token: ")
    else:
        data = sys.stdin.buffer.read(_TOKEN_BYTES_MAX)
    # Windows PowerShell redirects output as UTF-16.
    is_wide = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    return data.decode("utf-16" if is_wide else "utf-8", errors="replace")


def _wait_linked(options: Options, client: "Client", name: str) -> None:
    from warren.client.readiness import peering_waits
    from warren.reports import peering_reports

    view = peering_waits.wait_linked(
        client,
        name,
        timeout=options.wait_timeout.total_seconds(),
        progress=lambda reason: common.print_stderr(f"{name}: {reason}"),
    )
    if options.output == "table":
        print(f"{name}: connected, {_links(view)} links up")
    else:
        common.show_data(options, peering_reports.report(view))


def _row(view: PeeringView) -> tuple[str, ...]:
    return (
        view.spec.name,
        view.state.value,
        view.role.value,
        _links(view),
        str(len(view.exports)),
        str(len(view.catalog.services)) if view.catalog is not None else "",
        common.age(view.heard_at) if view.heard_at is not None else "",
        "; ".join(view.problems),
    )


def _links(view: PeeringView) -> str:
    return f"{sum(link.up for link in view.links)}/{len(view.links)}"


def pause(options: Options) -> int:
    """Pauses a peering."""
    with common.client(options) as client:
        change = client.pause_peering(options.peering, dry_run=options.dry_run)
    return _print_change(options, options.peering, change, "paused")


def resume(options: Options) -> int:
    """Resumes a peering."""
    with common.client(options) as client:
        change = client.resume_peering(options.peering, dry_run=options.dry_run)
    return _print_change(options, options.peering, change, "resumed")


def forget(options: Options) -> int:
    """Forgets which cluster had the name of a removed peering."""
    name = options.peering
    with common.client(options) as client:
        changed = client.forget_peer(name, dry_run=options.dry_run).changed
    if options.output != "table":
        return common.show_data(options, {"name": name, "changed": changed})
    result = "forgotten" if changed else "no removed peering has this name"
    print(f"{name}: {result}{common.dry_run_mark(options)}")
    return 0


def _print_change(options: Options, name: str, change: PeeringChange, verb: str) -> int:
    from warren.reports import peering_reports

    assert change.after is not None
    if options.output != "table":
        return common.show_data(options, peering_reports.report(change.after))
    result = verb if change.changed else f"already {'active' if verb == 'resumed' else verb}"
    print(f"{name}: {result}{common.dry_run_mark(options)}", flush=True)
    return 0
