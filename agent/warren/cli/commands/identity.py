"""`warren identity`: lists the identities of tasks, and shows and rotates their CA."""

import argparse
from datetime import datetime, timedelta

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.cli.output import listing
from warren.model.errors import NotFound
from warren.model.units import format_duration

NO_CA = "there is no identity CA yet; it is created when a task first needs an identity or a proxy"


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `identity` commands."""
    commands = common.add_group(subparsers, "identity", "manage the identities of tasks")
    parser = common.add_command(
        commands, shared, "ls", "list the certificates that tasks are using", list_identities
    )
    parser.add_argument("service", nargs="?", default="", metavar="SERVICE")
    listing.add_options(parser, key="name")

    parser = common.add_command(commands, shared, "ca", "show the identity CA", show_ca)
    parser.add_argument(
        "--pem", action="store_true", help="print only the CA certificates that clients must trust"
    )

    parser = common.add_command(
        commands,
        shared,
        "rotate-ca",
        "replace the identity CA and the certificates of all tasks",
        rotate_ca,
    )
    parser.add_argument(
        "--overlap",
        type=common.duration,
        default=timedelta(),
        metavar="DURATION",
        help="time before the new CA starts signing, for clients outside the cluster to trust it "
        "(default: 0s)",
    )
    parser.add_argument(
        "--older-than",
        type=common.duration,
        default=timedelta(),
        metavar="DURATION",
        help="only rotate if the CA is at least this old (default: 0s)",
    )
    parser.add_argument(
        "--wait-timeout",
        type=common.duration,
        default=timedelta(minutes=15),
        metavar="DURATION",
        help="how long to wait for the rotation, or 0s to not wait (default: 15m)",
    )
    parser.add_argument(
        "--dry-run", action="store_true", help="show whether a rotation would start"
    )


def list_identities(options: Options) -> int:
    """Lists the identities of tasks."""
    from warren.reports import identity_reports

    with common.client(options) as client:
        found = client.list_identities(options.service)
    rows = [
        (v.task, v.node, v.spiffe_id, v.state.value, _format_time(v.expires_at), v.problem)
        for v in found
    ]
    headers = ("TASK", "NODE", "IDENTITY", "STATE", "EXPIRES", "PROBLEM")
    return listing.show(options, [identity_reports.report(view) for view in found], headers, rows)


def show_ca(options: Options) -> int:
    """Prints a summary of the identity CA, or its certificates."""
    from warren.reports import identity_reports

    with common.client(options) as client:
        view = client.get_identity_ca()
    if options.output != "table" and not options.pem:
        return common.show_data(options, identity_reports.ca_report(view))
    if not view.certificates:
        raise NotFound(NO_CA)
    if options.pem:
        print(view.certificates, end="")
        return 0
    status = identity_reports.rotation_status(view)
    common.print_fields(
        [
            ("Trust domain", view.trust_domain),
            ("Fingerprint", f"sha256:{view.fingerprint}"),
            ("Created", _format_time(view.created_at)),
            ("Expires", _format_time(view.expires_at)),
            ("Task certificates", f"valid for {format_duration(view.lifetime)}"),
            *([("Rotation", status)] if status else []),
        ]
    )
    for warning in view.warnings:
        common.print_stderr(f"warning: {warning}")
    return 0


def rotate_ca(options: Options) -> int:
    """Starts a rotation, and waits until it finishes or is only waiting for its overlap."""
    from warren.client.readiness import identity_waits
    from warren.reports import identity_reports

    is_table = options.output == "table"
    with common.client(options) as client:
        changed = client.rotate_identity_ca(
            overlap=options.overlap, older_than=options.older_than, dry_run=options.dry_run
        )
        before = view = client.get_identity_ca()
        if options.wait_timeout and not options.dry_run:
            view = identity_waits.wait_rotated(
                client,
                overlap=options.overlap,
                timeout=options.wait_timeout,
                on_progress=lambda line: print(line, flush=True) if is_table else None,
            )
    if not is_table:
        return common.show_data(
            options, {"changed": changed, "ca": identity_reports.ca_report(view)}
        )
    if not view.certificates:
        print(f"unchanged: {NO_CA}")
    elif options.dry_run:
        print(f"{'the identity CA would be rotated' if changed else 'unchanged'} (dry run)")
    elif status := identity_reports.rotation_status(view):
        print(f"{status}; run warren identity ca to follow the progress")
    else:
        print(
            "the identity CA was replaced"
            if changed or view.phase is not before.phase
            else "unchanged"
        )
    return 0


def _format_time(moment: datetime | None) -> str:
    return f"{moment:%Y-%m-%d %H:%M} UTC" if moment is not None else "-"
