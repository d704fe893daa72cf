"""`warren import`: manages the local names of the services that peered clusters export."""

import argparse
from datetime import timedelta
from typing import TYPE_CHECKING, Any

from warren.cli import common, deploy, resources
from warren.cli.common import Options, Subparsers
from warren.model import kinds
from warren.model.imports import ImportApplied, ImportView
from warren.model.manifest import parse_import

if TYPE_CHECKING:
    from warren.client import Client

HEADERS = ("NAME", "FROM", "SERVICE", "VIP", "SERVED BY", "PROBLEM")


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `import` commands."""
    summary = "use the services of peered clusters"
    group = resources.add_group(subparsers, shared, kinds.IMPORT, summary)
    group.add_ls(resources.table(kinds.IMPORT, HEADERS, _row), about=" and who serves them")
    group.add_inspect()
    group.add_writes(write, _add_spec_options, create="import a peer's service")
    group.add_rm()


def _add_spec_options(parser: argparse.ArgumentParser) -> None:
    more = "peering to import from; repeat it for failover, in order of preference"
    parser.add_argument(
        "--from", dest="from_peering", action="append", metavar="PEERING", help=more
    )
    more = "name of the service in the peer (default: the import's name)"
    parser.add_argument("--service", dest="remote_name", metavar="NAME", help=more)
    more = "service or network that may connect (repeatable); '' clears the list"
    parser.add_argument("--allow-from", action="append", metavar="CALLER", help=more)
    more = "percentage of connections that go to the peer although local tasks are ready"
    parser.add_argument("--share", metavar="PERCENT", help=more)
    more = "stack whose tasks also resolve the import by its short name and its aliases"
    parser.add_argument("--stack", metavar="STACK", help=more)
    more = "additional name in that stack (repeatable); '' clears the list"
    parser.add_argument("--alias", action="append", metavar="NAME", help=more)
    more = "wait until a peer serves the import, and fail with the reason if none does"
    parser.add_argument("--wait", action="store_true", help=more)
    parser.add_argument(
        "--wait-timeout",
        type=common.duration,
        default=timedelta(minutes=1),
        metavar="DURATION",
        help="with --wait, the maximum time to wait (default: 1m)",
    )


def _row(view: ImportView) -> tuple[str, ...]:
    from warren.reports import import_reports

    return (
        view.spec.name,
        ",".join(view.spec.from_),
        view.spec.remote_name,
        view.vip,
        import_reports.served_by(view),
        import_reports.problems(view),
    )


def write(options: Options) -> int:
    """Creates an import, or changes the fields that the options specify."""
    spec, fields = parse_import(_manifest(options, options.name))
    with common.client(options) as client:
        version = resources.expected_version(options, client, kinds.IMPORT, spec.name)
        applied = client.apply_import(
            spec, fields, expected_version=version, dry_run=options.dry_run
        )
        return _report(options, client, applied)


def _manifest(options: Options, name: str) -> dict[str, Any]:
    given = {
        "from": common.split_names(options.from_peering),
        "service": options.remote_name,
        "allow_from": common.split_names(options.allow_from),
        "share": options.share,
        "stack": options.stack,
        "aliases": common.split_names(options.alias),
    }
    return {"name": name, **{key: value for key, value in given.items() if value is not None}}


def _report(options: Options, client: "Client", applied: ImportApplied) -> int:
    from warren.client.readiness import import_waits
    from warren.reports import import_reports

    name, view = applied.after.name, applied.view
    if options.wait and not options.dry_run:
        view = import_waits.wait_served(client, name, options.wait_timeout)
    if options.output != "table":
        planned = {"import": name, **deploy.change_data(applied), **deploy.notes_data(applied)}
        return common.show_data(
            options, planned if options.dry_run else import_reports.report(view)
        )
    if options.dry_run:
        print("\n".join(deploy.object_lines(f"import {name}", applied)))
    else:
        served = f"served by {import_reports.served_by(view)}"
        print(f"{name}: {deploy.result_status(applied)}, {view.vip}, {served}")
    for warning in import_reports.warnings(applied, view):
        common.print_stderr(warning)
    return 0
