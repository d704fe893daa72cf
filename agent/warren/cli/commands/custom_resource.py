"""`warren custom-resource`: manages the objects of user-defined kinds."""

import argparse
from datetime import timedelta
from typing import Any

from warren.cli import common
from warren.cli.commands.custom_resource_definition import (
    read_mapping,
    show_applied,
)
from warren.cli.common import Options, Subparsers
from warren.cli.options import wait_options
from warren.cli.output import listing
from warren.model.custom_resources import split_key
from warren.model.errors import NotFound
from warren.model.manifest import parse_custom_resource

HEADERS = ("KIND/NAME", "STATE", "AGE", "OWNER", "MESSAGE")


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `custom-resource` commands."""
    commands = common.add_group(subparsers, "custom-resource", "manage custom resources")
    parser = common.add_command(commands, shared, "ls", "list custom resources", ls)
    more = "kind to list (default: all kinds)"
    parser.add_argument("custom_kind", nargs="?", default="", metavar="KIND", help=more)
    listing.add_options(parser, key="key")
    common.add_stale_option(parser)
    summary = "show the spec and status of custom resources"
    parser = common.add_command(commands, shared, "inspect", summary, inspect)
    parser.add_argument("custom_resource", nargs="+", metavar="KIND/NAME")
    common.add_stale_option(parser)
    summary = "create a custom resource, or replace its spec"
    parser = common.add_command(commands, shared, "apply", summary, apply)
    parser.add_argument("custom_resource", metavar="KIND/NAME")
    parser.add_argument(
        "--spec", metavar="FILE", help="YAML or JSON file with the spec, or - for stdin"
    )
    common.add_dry_run_option(parser)
    summary = "wait until the controller reports that custom resources are ready"
    parser = common.add_command(commands, shared, "wait", summary, wait)
    parser.add_argument("custom_resource", nargs="+", metavar="KIND/NAME")
    parser.add_argument(
        "--wait-timeout",
        type=common.duration,
        default=timedelta(minutes=5),
        metavar="DURATION",
        help="how long to wait for each (default: 5m)",
    )
    parser = common.add_command(commands, shared, "rm", "remove custom resources", rm)
    parser.add_argument("custom_resource", nargs="+", metavar="KIND/NAME")
    more = "do not wait for the controller; whatever it created for the object remains"
    parser.add_argument("--force", action="store_true", help=more)
    wait_options.add_wait_options(parser)
    common.add_dry_run_option(parser)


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


def inspect(options: Options) -> int:
    """Prints the details of custom resources."""
    from warren.reports import custom_resource_reports

    keys = list(map(split_key, options.custom_resource))
    with common.client(options) as client:
        found = [client.get_custom_resource(*key, stale=options.stale) for key in keys]
    data = list(map(custom_resource_reports.report, found))
    return common.show_data(options, data if len(data) > 1 else data[0])


def apply(options: Options) -> int:
    """Creates a custom resource, or replaces its spec."""
    kind, name = split_key(options.custom_resource)
    manifest: dict[str, Any] = {"kind": kind, "name": name}
    if options.spec is not None:
        manifest["spec"] = read_mapping(options.spec)
    spec, fields = parse_custom_resource(manifest)
    with common.client(options) as client:
        applied = client.apply_custom_resource(spec, fields, dry_run=options.dry_run)
    return show_applied(options, "custom-resource", spec.key, applied)


def wait(options: Options) -> int:
    """Waits until custom resources are ready."""
    from warren.client.readiness import custom_resource_waits

    keys = list(map(split_key, options.custom_resource))
    with common.client(options) as client:
        for key in keys:
            found = custom_resource_waits.wait_ready(client, *key, timeout=options.wait_timeout)
            print(f"{found.spec.key}: ready")
    return 0


def rm(options: Options) -> int:
    """Removes custom resources, and waits for the controllers of controlled kinds."""
    from warren.client import declarations
    from warren.client.readiness import custom_resource_waits

    keys = {text: split_key(text) for text in options.custom_resource}
    removing = []
    with common.client(options) as client:
        for text, key in keys.items():
            deleted = client.delete_custom_resource(
                *key, force=options.force, dry_run=options.dry_run
            )
            if deleted.removing:
                removing.append(text)
                print(f"{text}: {declarations.deletion_start(dry_run=options.dry_run)}", flush=True)
            elif deleted.changed:
                print(f"{text}: {'would be removed' if options.dry_run else 'removed'}")
            else:
                raise NotFound(f"there is no custom resource {text}")
        for text in () if options.dry_run or options.detach else removing:
            custom_resource_waits.wait_gone(client, *keys[text], timeout=options.wait_timeout)
            print(f"{text}: removed")
    return 0
