"""`warren custom-resource`: manages the objects of user-defined kinds."""

import argparse
from datetime import timedelta
from typing import Any

from warren.cli import common, resources
from warren.cli.commands.custom_resource_definition import (
    read_mapping,
    show_applied,
)
from warren.cli.common import Options, Subparsers
from warren.cli.options import wait_options
from warren.cli.output import listing
from warren.model import kinds
from warren.model.custom_resources import split_key
from warren.model.manifest import parse_custom_resource

HEADERS = ("KIND/NAME", "STATE", "AGE", "OWNER", "MESSAGE")


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `custom-resource` commands."""
    kind, summary = kinds.CUSTOM_RESOURCE, "manage custom resources"
    group = resources.add_group(subparsers, shared, kind, summary, metavar="KIND/NAME")
    parser = common.add_command(group.commands, shared, "ls", "list custom resources", ls)
    more = "kind to list (default: all kinds)"
    parser.add_argument("custom_kind", nargs="?", default="", metavar="KIND", help=more)
    listing.add_options(parser, key="key")
    common.add_stale_option(parser)
    group.add_inspect()
    group.add_writes(
        write, _add_spec_options, apply="create a custom resource, or replace its spec"
    )
    summary = "wait until the controller reports that custom resources are ready"
    parser = group.add("wait", summary, wait, many=True)
    parser.add_argument(
        "--wait-timeout",
        type=common.duration,
        default=timedelta(minutes=5),
        metavar="DURATION",
        help="how long to wait for each (default: 5m)",
    )
    parser = group.add_rm(rm)
    more = "do not wait for the controller; whatever it created for the object remains"
    parser.add_argument("--force", action="store_true", help=more)
    wait_options.add_wait_options(parser)


def _add_spec_options(parser: argparse.ArgumentParser) -> None:
    more = "YAML or JSON file with the spec, or - for stdin"
    parser.add_argument("--spec", metavar="FILE", help=more)


def ls(options: Options) -> int:
    """Lists custom resources."""
    from warren.reports import custom_resource_reports as reports

    with common.client(options) as client:
        found = client.list_custom_resources(options.custom_kind, stale=options.stale)
    data = list(map(reports.report, found))
    rows = [
        (
            each.spec.key,
            reports.state_of(each),
            common.age(each.created_at),
            report["owner"],
            each.status.message if each.is_observed else "",
        )
        for each, report in zip(found, data, strict=True)
    ]
    return listing.show(options, data, HEADERS, rows)


def write(options: Options) -> int:
    """Creates a custom resource, or replaces its spec."""
    kind, name = split_key(options.name)
    manifest: dict[str, Any] = {"kind": kind, "name": name}
    if options.spec is not None:
        manifest["spec"] = read_mapping(options.spec)
    spec, fields = parse_custom_resource(manifest)
    with common.client(options) as client:
        version = resources.expected_version(options, client, kinds.CUSTOM_RESOURCE, spec.key)
        applied = client.apply_custom_resource(
            spec, fields, expected_version=version, dry_run=options.dry_run
        )
    return show_applied(options, kinds.CUSTOM_RESOURCE, spec.key, applied)


def wait(options: Options) -> int:
    """Waits until custom resources are ready."""
    from warren.client.readiness import custom_resource_waits
    from warren.reports import custom_resource_reports

    keys = list(map(split_key, options.names))
    with common.client(options) as client, common.results(options) as report:
        for key in keys:
            found = custom_resource_waits.wait_ready(client, *key, timeout=options.wait_timeout)
            report(custom_resource_reports.report(found), f"{found.spec.key}: ready")
    return 0


def rm(options: Options) -> int:
    """Removes custom resources, and waits for the controllers of controlled kinds."""
    from warren.client.readiness import custom_resource_waits

    def wait_gone(name: str) -> None:
        custom_resource_waits.wait_gone(client, *split_key(name), timeout=options.wait_timeout)

    with common.client(options) as client:
        delete = resources.deleter(client, kinds.CUSTOM_RESOURCE, force=options.force)
        return resources.remove(
            options, options.names, delete, wait=None if options.detach else wait_gone
        )
