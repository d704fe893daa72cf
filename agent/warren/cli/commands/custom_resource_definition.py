"""`warren custom-resource-definition`, or `warren crd`: manages user-defined kinds."""

import argparse
from typing import Any

from warren.cli import common, deploy, resources
from warren.cli.common import Options, Subparsers
from warren.model import kinds
from warren.model.custom_resources import CustomResourceDefinitionView
from warren.model.kinds import Kind
from warren.model.manifest import parse_custom_resource_definition

HEADERS = ("NAME", "CONTROLLED", "OBJECTS", "OWNER")


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `crd` commands."""
    kind, summary = kinds.CUSTOM_RESOURCE_DEFINITION, "manage custom resource definitions"
    group = resources.add_group(subparsers, shared, kind, summary, alias="crd", metavar="KIND")
    group.add_ls(resources.table(kind, HEADERS, _row))
    group.add_inspect()
    group.add_writes(write, _add_spec_options, apply="create or update a definition")
    group.add_rm(about=" that have no objects")


def _add_spec_options(parser: argparse.ArgumentParser) -> None:
    more = "YAML or JSON file with the JSON Schema of the kind's specs, or - for stdin"
    parser.add_argument("--schema", metavar="FILE", help=more)
    more = "keep a deleted object until its controller has finished the deletion"
    parser.add_argument("--controlled", action=argparse.BooleanOptionalAction, help=more)


def _row(view: CustomResourceDefinitionView) -> tuple[str, ...]:
    owner = view.provenance.owner if view.provenance else ""
    return view.spec.name, "yes" if view.spec.controlled else "no", str(view.resources), owner


def write(options: Options) -> int:
    """Creates a definition, or updates the fields that the options specify."""
    manifest: dict[str, Any] = {"name": options.name}
    if options.schema is not None:
        manifest["schema"] = read_mapping(options.schema)
    if options.controlled is not None:
        manifest["controlled"] = options.controlled
    spec, fields = parse_custom_resource_definition(manifest)
    kind = kinds.CUSTOM_RESOURCE_DEFINITION
    with common.client(options) as client:
        version = resources.expected_version(options, client, kind, spec.name)
        applied = client.apply_custom_resource_definition(
            spec, fields, expected_version=version, dry_run=options.dry_run
        )
    return show_applied(options, kind, spec.name, applied)


def read_mapping(path: str) -> object:
    """Returns the document in a YAML or JSON file, or in stdin for `-`."""
    from warren.client import declaration_files
    from warren.model import manifest_text

    return manifest_text.document_in(declaration_files.read(path), path)


def show_applied(options: Options, kind: Kind, name: str, applied: Any) -> int:
    """Prints the result of applying a definition or an object, or the plan in a dry run."""
    lines = deploy.result_lines(options, kind, name, applied)
    more = {kind.name: name, "version": applied.version}
    return resources.show_change(options, name, applied, *lines, more=more)
