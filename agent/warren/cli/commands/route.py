"""`warren route`: manages the hosts and paths that the ingress proxy serves.

Routes that are defined in a service are listed too, but can be changed only through that service.
"""

import argparse
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

from warren.cli import common, deploy
from warren.cli.common import Options, Subparsers
from warren.cli.options import field_options
from warren.cli.output import listing
from warren.model.errors import AlreadyExists, NotFound
from warren.model.manifest import parse_route
from warren.model.route_views import RouteApplied, RouteView
from warren.model.routes import NamedRoute

if TYPE_CHECKING:
    from warren.client import Client

HEADERS = ("NAME", "HOST", "PATH", "SERVICE", "TLS", "EXPIRES", "PROBLEM")


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `route` commands."""
    commands = common.add_group(subparsers, "route", "manage ingress routes")
    parser = common.add_command(
        commands, shared, "ls", "list routes, including those defined in services", ls
    )
    listing.add_options(parser)
    common.add_stale_option(parser)
    parser = common.add_command(commands, shared, "inspect", "show details of routes", inspect)
    parser.add_argument("route", nargs="+", metavar="ROUTE")
    common.add_stale_option(parser)
    parser = common.add_command(commands, shared, "create", "create a standalone route", create)
    parser.add_argument("route_name", metavar="ROUTE")
    _add_spec_options(parser)
    parser = common.add_command(commands, shared, "update", "update a standalone route", update)
    parser.add_argument("route_name", metavar="ROUTE")
    _add_spec_options(parser)
    parser = common.add_command(commands, shared, "rm", "remove standalone routes", rm)
    parser.add_argument("route_name", nargs="+", metavar="ROUTE")


def _add_spec_options(parser: argparse.ArgumentParser) -> None:
    field_options.add_options(parser, NamedRoute, "route options")
    parser.add_argument(
        "-l",
        "--label",
        action="append",
        default=[],
        metavar="KEY=VALUE",
        help="set a label (repeatable)",
    )
    parser.add_argument(
        "-d",
        "--detach",
        action="store_true",
        help="do not wait for the ingress nodes to apply the route",
    )
    common.add_dry_run_option(parser)


def ls(options: Options) -> int:
    """Lists routes."""
    from warren.reports import route_reports

    with common.client(options) as client:
        views = client.list_routes(stale=options.stale)
    return listing.show(
        options, [route_reports.report(view) for view in views], HEADERS, rows(views)
    )


def rows(views: Iterable[RouteView]) -> list[tuple[str, ...]]:
    """Returns one table row per route, matching `HEADERS`."""
    return [
        (
            view.spec.name or view.id,
            view.spec.host,
            view.spec.path,
            view.spec.service or f"-> {view.spec.redirect}",
            _certificate_state(view),
            f"{view.expires_at:%Y-%m-%d}" if view.expires_at is not None else "-",
            "; ".join(view.problems),
        )
        for view in views
    ]


def _certificate_state(view: RouteView) -> str:
    if view.certificate is None:
        return "off"
    return f"imported from {view.spec.tls_from}" if view.spec.tls_from else view.certificate.value


def inspect(options: Options) -> int:
    """Prints the details of routes."""
    from warren.reports import route_reports

    with common.client(options) as client:
        views = [client.get_route(name, stale=options.stale) for name in options.route]
    data = [route_reports.report(view) for view in views]
    return common.show_data(options, data if len(data) > 1 else data[0])


def create(options: Options) -> int:
    """Creates a route."""
    name = options.route_name
    spec, fields = parse_route(_manifest(options))
    with common.client(options) as client:
        if any(view.spec.name == name for view in client.list_routes()):
            raise AlreadyExists(f"route {name} already exists")
        return _print_result(
            options, client, client.apply_route(spec, fields, dry_run=options.dry_run)
        )


def update(options: Options) -> int:
    """Updates the fields of a route that the options specify."""
    name = options.route_name
    with common.client(options) as client:
        before = client.get_route(name)
        given = {"host": before.spec.host, **_manifest(options)}
        spec, fields = parse_route(given)
        applied = client.apply_route(
            spec, fields, expected_version=before.version, dry_run=options.dry_run
        )
        return _print_result(options, client, applied)


def rm(options: Options) -> int:
    """Removes routes."""
    with common.client(options) as client:
        for name in options.route_name:
            if not client.delete_route(name):
                raise NotFound(f"route {name} not found")
            print(f"{name}: removed")
    return 0


def _manifest(options: Options) -> dict[str, Any]:
    given = field_options.manifest(options, NamedRoute)
    given["labels"] = common.parse_pairs(options.label, "--label")
    return {"name": options.route_name, **field_options.given_only(given, NamedRoute)}


def _print_result(options: Options, client: "Client", applied: RouteApplied) -> int:
    print(f"{deploy.route_line(applied)}{' (dry run)' if options.dry_run else ''}")
    if options.dry_run:
        for change in applied.changes:
            print(f"  {change.path}  {deploy.change_text(change)}")
        for warning in applied.warnings:
            common.print_stderr(warning)
    else:
        deploy.print_route_problems(options, client, [applied])
    return 0
