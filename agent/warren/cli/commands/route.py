"""`warren route`: manages the hosts and paths that the ingress proxy serves.

Routes that are defined in a service are listed too, but can be changed only through that service.
"""

import argparse
from dataclasses import replace
from typing import Any

from warren.cli import common, deploy, resources
from warren.cli.common import Options, Subparsers
from warren.cli.options import field_options
from warren.model import kinds
from warren.model.manifest import parse_route
from warren.model.route_views import RouteView
from warren.model.routes import NamedRoute

HEADERS = ("NAME", "HOST", "PATH", "SERVICE", "TLS", "EXPIRES", "PROBLEM")


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `route` commands."""
    group = resources.add_group(subparsers, shared, kinds.ROUTE, "manage ingress routes")
    group.add_ls(resources.table(kinds.ROUTE, HEADERS, _row), about=", including those of services")
    group.add_inspect()
    group.add_writes(write, _add_spec_options)
    group.add_rm(about=" that are not part of a service")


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


def _row(view: RouteView) -> tuple[str, ...]:
    return (
        view.spec.name or view.id,
        view.spec.host,
        view.spec.path,
        view.spec.service or f"-> {view.spec.redirect}",
        _certificate_state(view),
        f"{view.expires_at:%Y-%m-%d}" if view.expires_at is not None else "-",
        "; ".join(view.problems),
    )


def _certificate_state(view: RouteView) -> str:
    if view.certificate is None:
        return "off"
    return f"imported from {view.spec.tls_from}" if view.spec.tls_from else view.certificate.value


def write(options: Options) -> int:
    """Creates a route, or changes the fields that the options specify."""
    name = options.name
    spec, fields = parse_route(_manifest(options), partial=options.verb == "update")
    with common.client(options) as client:
        version = resources.expected_version(options, client, kinds.ROUTE, name)
        applied = client.apply_route(
            spec, fields, expected_version=version, dry_run=options.dry_run
        )
        lines = [f"{name}: {deploy.result_status(applied)}{common.dry_run_mark(options)}"]
        if options.dry_run:
            lines += (
                f"  {each.path}  {deploy.change_text(each, show_values=options.show_values)}"
                for each in applied.changes
            )
        else:
            deploy.print_route_problems(options, client, [applied])
            applied = replace(applied, warnings=())  # They are superseded by those problems.
    return resources.show_change(options, name, applied, *lines)


def _manifest(options: Options) -> dict[str, Any]:
    given = field_options.manifest(options, NamedRoute)
    given["labels"] = common.parse_pairs(options.label, "--label")
    return {"name": options.name, **field_options.given_only(given, NamedRoute)}
