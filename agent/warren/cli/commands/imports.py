"""`warren import`: manages the local names of the services that peered clusters export."""

import argparse
from collections.abc import Iterable
from contextlib import suppress
from datetime import timedelta
from typing import TYPE_CHECKING, Any

from warren.cli import common, deploy
from warren.cli.common import Options, Subparsers
from warren.cli.output import listing
from warren.model.errors import AlreadyExists, NotFound
from warren.model.imports import ImportApplied, ImportView
from warren.model.manifest import parse_import

if TYPE_CHECKING:
    from warren.client import Client

HEADERS = ("NAME", "FROM", "SERVICE", "VIP", "SERVED BY", "PROBLEM")


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `import` commands."""
    commands = common.add_group(subparsers, "import", "use the services of peered clusters")
    parser = common.add_command(commands, shared, "ls", "list imports and who serves them", ls)
    listing.add_options(parser)
    common.add_stale_option(parser)
    parser = common.add_command(commands, shared, "inspect", "show details of imports", inspect)
    parser.add_argument("import_name", nargs="+", metavar="IMPORT")
    common.add_stale_option(parser)
    parser = common.add_command(commands, shared, "create", "import a peer's service", create)
    parser.add_argument("name", metavar="IMPORT")
    _add_spec_options(parser)
    parser = common.add_command(commands, shared, "update", "update an import", update)
    parser.add_argument("import_name", metavar="IMPORT")
    _add_spec_options(parser)
    parser = common.add_command(commands, shared, "rm", "remove imports", rm)
    parser.add_argument("import_name", nargs="+", metavar="IMPORT")
    common.add_dry_run_option(parser)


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
    common.add_dry_run_option(parser)


def ls(options: Options) -> int:
    """Lists imports."""
    from warren.reports import import_reports

    with common.client(options) as client:
        views = client.list_imports(stale=options.stale)
    return listing.show(options, list(map(import_reports.report, views)), HEADERS, rows(views))


def rows(views: Iterable[ImportView]) -> list[tuple[str, ...]]:
    """Returns one table row per import, matching `HEADERS`."""
    from warren.reports import import_reports

    return [
        (
            view.spec.name,
            ",".join(view.spec.from_),
            view.spec.remote_name,
            view.vip,
            import_reports.served_by(view),
            import_reports.problems(view),
        )
        for view in views
    ]


def inspect(options: Options) -> int:
    """Prints the details of imports."""
    from warren.reports import import_reports

    with common.client(options) as client:
        views = [client.get_import(name, stale=options.stale) for name in options.import_name]
    data = list(map(import_reports.report, views))
    return common.show_data(options, data if len(data) > 1 else data[0])


def create(options: Options) -> int:
    """Creates an import."""
    spec, fields = parse_import(_manifest(options, options.name))
    with common.client(options) as client:
        with suppress(NotFound):
            client.get_import(spec.name)
            raise AlreadyExists(f"import {spec.name} already exists")
        return _report(options, client, client.apply_import(spec, fields, dry_run=options.dry_run))


def update(options: Options) -> int:
    """Updates the fields of an import that the options specify."""
    spec, fields = parse_import(_manifest(options, options.import_name))
    with common.client(options) as client:
        version = client.get_import(spec.name).version
        applied = client.apply_import(
            spec, fields, expected_version=version, dry_run=options.dry_run
        )
        return _report(options, client, applied)


def rm(options: Options) -> int:
    """Removes imports."""
    with common.client(options) as client:
        for name in options.import_name:
            deleted = client.delete_import(name, dry_run=options.dry_run)
            if not deleted.changed:
                raise NotFound(f"there is no import {name}")
            if options.dry_run:
                print(f"import {name}: would be removed", *deleted.plan, sep="\n  ")
            else:
                print(f"{name}: removed")
    return 0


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
