"""`warren cluster lease`: manages leases, which let one holder at a time take hosts down."""

import argparse
import os
import signal
import subprocess
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Any

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.cli.output import listing
from warren.model.errors import FailedPrecondition, InvalidInput, WarrenError
from warren.model.leases import MAINTENANCE, Lease, LeaseClaim, LeaseView, parse_claim

if TYPE_CHECKING:
    from warren.client import Client

LEASE_VARIABLE = "WARREN_LEASE"
"""The environment variable in which `run` passes the claim to its child processes."""
_GRACE_SECONDS = 10.0
"""The seconds that a command has to exit after its lease is lost."""


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `lease` commands under `warren cluster`."""
    leases = common.add_group(
        commands,
        "lease",
        "manage maintenance leases, which let one holder at a time take hosts down",
    )
    parser = common.add_command(leases, shared, "ls show", "list leases and their holders", show)
    listing.add_options(parser)

    parser = common.add_command(leases, shared, "take", "acquire a lease and print its claim", take)
    _add_options(parser)
    parser = common.add_command(leases, shared, "renew", "extend a lease", renew)
    _add_claim(parser)
    parser = common.add_command(leases, shared, "release", "release a lease", release)
    _add_claim(parser)

    parser = common.add_command(leases, shared, "run", "run a command while holding a lease", run)
    _add_options(parser)
    parser.add_argument("command", nargs=argparse.REMAINDER, metavar="-- COMMAND …")


def add_lease_option(parser: argparse.ArgumentParser, *, inherit: bool = True) -> None:
    """Adds the `--lease` option. With `inherit`, it defaults to the claim of `lease run`."""
    default = f" (default: ${LEASE_VARIABLE})" if inherit else ""
    parser.add_argument(
        "--lease",
        type=_claim,
        default=(os.environ.get(LEASE_VARIABLE) or None) if inherit else None,
        metavar="CLAIM",
        help=f"only proceed if this lease is still held{default}",
    )


def show(options: Options) -> int:
    """Lists the leases that are not free."""
    from warren.reports import cluster_reports

    with common.client(options) as client:
        found = client.list_leases()
    headers = ("LEASE", "HOLDER", "REASON", "EXPIRES", "JOB", "UNFINISHED NODES")
    data = [cluster_reports.lease(view) for view in found]
    return listing.show(options, data, headers, [_row(view) for view in found])


def take(options: Options) -> int:
    """Acquires a lease, waiting up to `--wait-timeout`, and prints its claim."""
    with common.client(options) as client:
        lease = _take(client, options)
    return _show_held(options, lease, str(lease.claim))


def renew(options: Options) -> int:
    """Extends a lease by its original duration, starting now."""
    with common.client(options) as client:
        lease = client.renew_lease(options.claim).lease
    return _show_held(options, lease, f"{lease.name}: valid until {_format_time(lease.expires_at)}")


def _show_held(options: Options, lease: Lease, line: str) -> int:
    from warren.reports import cluster_reports

    return common.show_result(options, cluster_reports.lease(LeaseView(lease=lease)), line)


def release(options: Options) -> int:
    """Releases a lease. Others cannot acquire it while its holder has unfinished nodes."""
    with common.client(options) as client:
        changed = _release(client, options.claim)
    return common.show_result(options, {"name": options.claim.name, "changed": changed})


def run(options: Options) -> int:
    """Acquires a lease, renews it while the command runs, and releases it.

    The command is stopped if the lease is lost.
    """
    words = options.command[1:] if options.command[:1] == ["--"] else options.command
    if not words:
        raise InvalidInput("specify the command after --", path="command")
    with common.client(options) as client:
        lease = _take(client, options)
        try:
            return _run(client, lease, words)
        finally:
            _release(client, lease.claim)


def _run(client: "Client", lease: Lease, words: Sequence[str]) -> int:
    environment = {**os.environ, LEASE_VARIABLE: str(lease.claim)}
    try:
        process = subprocess.Popen(words, env=environment)
    except OSError as error:
        raise InvalidInput(f"{words[0]}: {error.strerror}", path="command") from None
    valid = lease.valid.total_seconds()
    ends = time.monotonic() + valid
    with _terminate_on_exit(process):
        while True:
            try:
                code = process.wait(valid / 3)
                return code if code >= 0 else 128 - code
            except subprocess.TimeoutExpired:
                pass
            try:
                client.renew_lease(lease.claim)
                ends = time.monotonic() + valid
            except FailedPrecondition:
                raise
            except WarrenError as error:
                common.print_stderr(f"failed to renew lease {lease.name}: {error}")
                if time.monotonic() + valid / 3 > ends:
                    raise


@contextmanager
def _terminate_on_exit(process: subprocess.Popen[bytes]) -> Iterator[None]:
    """Ensures that the command does not outlive this context, even on SIGTERM."""
    before = signal.signal(signal.SIGTERM, lambda *_: process.terminate())
    try:
        yield
    except KeyboardInterrupt:  # The terminal has sent SIGINT to the command as well.
        with suppress(subprocess.TimeoutExpired):
            process.wait(_GRACE_SECONDS)
        raise
    finally:
        if process.poll() is None:
            process.terminate()
            try:
                process.wait(_GRACE_SECONDS)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()
        signal.signal(signal.SIGTERM, before)


def _take(client: "Client", options: Options) -> Lease:
    from warren.client import lease_holding
    from warren.state import leases

    return lease_holding.take(
        client,
        options.name,
        valid=options.valid,
        reason=options.reason,
        job=options.job or lease_holding.job_of(os.environ),
        break_because=options.break_because,
        timeout=options.wait_timeout,
        on_wait=lambda seen: common.print_stderr(f"waiting: {leases.explain(seen)}"),
    )


def _release(client: "Client", claim: LeaseClaim) -> bool:
    response = client.release_lease(claim)
    if not response.changed:
        common.print_stderr(f"lease {claim.name} was no longer held")
    if response.unfinished:
        left = ", ".join(response.unfinished)
        common.print_stderr(
            f"lease {claim.name} stays blocked until these nodes are back in service: {left}"
        )
    return response.changed


def _add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--name",
        default=MAINTENANCE,
        metavar="LEASE",
        help=f"name of the lease (default: {MAINTENANCE})",
    )
    parser.add_argument("--reason", default="", metavar="TEXT", help="reason for holding the lease")
    parser.add_argument(
        "--job",
        default="",
        metavar="URL",
        help="URL of the CI job (default: detected from GitLab, GitHub or Jenkins)",
    )
    parser.add_argument(
        "--valid",
        type=common.duration,
        default=timedelta(minutes=30),
        metavar="DURATION",
        help="time until the lease expires unless it is renewed (default: 30m)",
    )
    parser.add_argument(
        "--wait-timeout",
        type=common.duration,
        default=timedelta(),
        metavar="DURATION",
        help="how long to wait if someone else holds the lease (default: 0s)",
    )
    parser.add_argument(
        "--break-because",
        default="",
        metavar="TEXT",
        help="take the lease from its current holder, and record this reason",
    )


def _add_claim(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "claim", type=_claim, metavar="CLAIM", help="claim printed by warren cluster lease take"
    )


def _claim(text: str) -> Any:
    try:
        return parse_claim(text)
    except ValueError as error:
        raise argparse.ArgumentTypeError(str(error)) from None


def _row(view: LeaseView) -> tuple[str, ...]:
    lease = view.lease
    return (
        lease.name,
        lease.holder,
        lease.reason,
        "expired" if view.expired else _format_time(lease.expires_at),
        lease.job,
        ", ".join(view.unfinished),
    )


def _format_time(moment: datetime) -> str:
    return moment.isoformat(" ", "minutes")
