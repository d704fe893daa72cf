"""`warren crd`: manages custom resource definitions."""

import argparse
from typing import Any

from warren.cli import common, deploy
from warren.cli.common import Options, Subparsers
from warren.cli.output import listing
from warren.model.errors import NotFound
from warren.model.manifest import parse_custom_resource_definition

HEADERS = ("NAME", "CONTROLLED", "OBJECTS", "OWNER")


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `crd` commands."""
    commands = common.add_group(subparsers, "crd", "manage custom resource definitions")
    parser = common.add_command(commands, shared, "ls", "list definitions", ls)
    listing.add_options(parser)
    common.add_stale_option(parser)
    parser = common.add_command(commands, shared, "inspect", "show details of definitions", inspect)
    parser.add_argument("custom_kind", nargs="+", metavar="KIND")
    common.add_stale_option(parser)
    parser = common.add_command(commands, shared, "apply", "create or update a definition", apply)
    parser.add_argument("custom_kind", metavar="KIND")
    more = "YAML or JSON file with the JSON Schema of the kind's specs, or - for stdin"
    parser.add_argument("--schema", metavar="FILE", help=more)
    more = "keep a deleted object until its controller has finished the deletion"
    parser.add_argument("--controlled", action=argparse.BooleanOptionalAction, help=more)
    common.add_dry_run_option(parser)
    summary = "remove definitions that have no objects"
    parser = common.add_command(commands, shared, "rm", summary, rm)
    parser.add_argument("custom_kind", nargs="+", metavar="KIND")
    common.add_dry_run_option(parser)


def ls(options: Options) -> int:
    """Lists definitions."""
    from warren.reports import custom_resource_definition_reports

    with common.client(options) as client:
        views = client.list_custom_resource_definitions(stale=options.stale)
    data = list(map(custom_resource_definition_reports.report, views))
    rows = [
        (each["name"], "yes" if each["controlled"] else "no", str(each["resources"]), each["owner"])
        for each in data
    ]
    return listing.show(options, data, HEADERS, rows)


def inspect(options: Options) -> int:
    """Prints the details of definitions."""
    from warren.reports import custom_resource_definition_reports

    with common.client(options) as client:
        views = [
            client.get_custom_resource_definition(kind, stale=options.stale)
            for kind in options.custom_kind
        ]
    data = list(map(custom_resource_definition_reports.report, views))
    return common.show_data(options, data if len(data) > 1 else data[0])


def apply(options: Options) -> int:
    """Creates a definition, or updates the fields that the options specify."""
    manifest: dict[str, Any] = {"name": options.custom_kind}
    if options.schema is not None:
        manifest["schema"] = read_mapping(options.schema)
    if options.controlled is not None:
        manifest["controlled"] = options.controlled
    spec, fields = parse_custom_resource_definition(manifest)
    with common.client(options) as client:
        applied = client.apply_custom_resource_definition(spec, fields, dry_run=options.dry_run)
    return show_applied(options, "custom-resource-definition", spec.name, applied)


def rm(options: Options) -> int:
    """Removes definitions."""
    with common.client(options) as client:
        for kind in options.custom_kind:
            if not client.delete_custom_resource_definition(kind, dry_run=options.dry_run):
                raise NotFound(f"there is no custom resource definition {kind}")
            print(f"{kind}: {'would be removed' if options.dry_run else 'removed'}")
    return 0


def read_mapping(path: str) -> object:
    """Returns the document in a YAML or JSON file, or in stdin for `-`."""
    from warren.client import declaration_files
    from warren.model import manifest_text

    return manifest_text.document_in(declaration_files.read(path), path)


def show_applied(options: Options, noun: str, name: str, applied: Any) -> int:
    """Prints the result of applying a definition or an object, or the plan in a dry run."""
    for warning in applied.warnings:
        common.print_stderr(warning)
    if options.output != "table":
        data = {noun: name, **deploy.change_data(applied), "version": applied.version}
        return common.show_data(options, data)
    if options.dry_run:
        print("\n".join(deploy.object_lines(f"{noun} {name}", applied)))
    else:
        print(f"{name}: {deploy.result_status(applied)}")
    return 0
