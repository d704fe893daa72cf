"""`warren config`: manages versioned configuration files that are mounted into tasks."""

import argparse
import sys

from warren.cli import common, versioned_values
from warren.cli.common import Options, Subparsers
from warren.cli.output import listing
from warren.model.errors import NotFound
from warren.model.manifest import parse_config


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `config` commands."""
    commands = common.add_group(
        subparsers, "config", "manage configs (versioned files for services)"
    )
    parser = common.add_command(commands, shared, "ls", "list configs", ls)
    listing.add_options(parser)
    common.add_stale_option(parser)
    parser = common.add_command(commands, shared, "inspect", "show details of configs", inspect)
    parser.add_argument("config_name", nargs="+", metavar="CONFIG")
    common.add_stale_option(parser)
    parser = common.add_command(commands, shared, "cat", "print the content of a config", cat)
    parser.add_argument("config_name", metavar="CONFIG")
    parser.add_argument(
        "--version", type=int, default=0, metavar="N", help="version to print (default: the latest)"
    )
    common.add_stale_option(parser)
    parser = common.add_command(commands, shared, "create", "create a config", create)
    parser.add_argument("config_name", metavar="CONFIG")
    versioned_values.add_value_options(parser, creates=True)
    parser = common.add_command(
        commands, shared, "update", "update a config and roll it out", update
    )
    parser.add_argument("config_name", metavar="CONFIG")
    versioned_values.add_value_options(parser)
    parser = common.add_command(
        commands, shared, "share", "export a config to peer clusters, or import it from one", share
    )
    parser.add_argument("config_name", metavar="CONFIG")
    versioned_values.add_share_options(parser)
    parser = common.add_command(commands, shared, "rm", "remove configs that no service uses", rm)
    parser.add_argument("config_name", nargs="+", metavar="CONFIG")


def ls(options: Options) -> int:
    """Lists configs."""
    from warren.reports import config_reports

    with common.client(options) as client:
        views = client.list_configs(stale=options.stale)
    data = [{k: v for k, v in config_reports.report(view).items() if k != "data"} for view in views]
    return listing.show(options, data, *versioned_values.table(views))


def inspect(options: Options) -> int:
    """Prints the details of configs."""
    from warren.reports import config_reports

    with common.client(options) as client:
        views = [client.get_config(name, stale=options.stale) for name in options.config_name]
    data = [config_reports.report(view) for view in views]
    return common.show_data(options, data if len(data) > 1 else data[0])


def cat(options: Options) -> int:
    """Prints the content of a config version, without rendering its placeholders."""
    from warren.client.readiness import imported_files

    with common.client(options) as client:
        view = client.get_config(options.config_name, stale=options.stale)
    imported_files.require_arrived(view)
    number = options.version or view.versions[-1].number
    found = next((each for each in view.versions if each.number == number), None)
    if found is None:
        has = ", ".join(str(each.number) for each in view.versions)
        raise NotFound(
            f"config {options.config_name} has no version {number}; available versions: {has}"
        )
    if sys.stdout.isatty():
        sys.stdout.write(found.data.decode(errors="replace"))
    else:
        sys.stdout.buffer.write(found.data)
    return 0


def create(options: Options) -> int:
    """Creates a config."""
    name = options.config_name
    spec, fields = parse_config(versioned_values.manifest(options, name))
    with common.client(options) as client:
        instead = "use warren config update to change it"
        versioned_values.require_new(f"config {name}", lambda: client.get_config(name), instead)
        value = None if spec.from_ else versioned_values.read_value(options, f"content of {name}")
        applied = client.apply_config(spec, fields, value, dry_run=options.dry_run)
        return versioned_values.report(options, applied, client.get_config)


def update(options: Options) -> int:
    """Stores a new version and waits for the rollouts of the services that use it."""
    name = options.config_name
    spec, fields = parse_config(versioned_values.manifest(options, name))
    with common.client(options) as client:
        before = client.get_config(name)
        value = versioned_values.read_value(options, f"new content of {name}")
        applied = client.apply_config(
            spec, fields, value, expected_version=before.version, dry_run=options.dry_run
        )
        for warning in applied.warnings:
            common.print_stderr(warning)
        last = versioned_values.wait_for_rollouts(options, client, applied.rollouts)
    print(versioned_values.summary(name, applied, options, last))
    return 0


def share(options: Options) -> int:
    """Changes the peers that may import a config, or the peer that it is imported from."""
    spec, fields = parse_config(versioned_values.share_manifest(options, options.config_name))
    with common.client(options) as client:
        version = client.get_config(spec.name).version
        applied = client.apply_config(
            spec, fields, expected_version=version, dry_run=options.dry_run
        )
        return versioned_values.report(options, applied, client.get_config)


def rm(options: Options) -> int:
    """Removes configs."""
    with common.client(options) as client:
        versioned_values.remove("config", options.config_name, client.delete_config)
    return 0
