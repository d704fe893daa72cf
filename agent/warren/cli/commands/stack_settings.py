"""`warren stack configure` and `warren stack quotas`: the grants and quotas of stacks."""

import argparse
from typing import Any

from warren.cli import common
from warren.cli.commands import cluster_update
from warren.cli.common import Options, Subparsers
from warren.cli.options import field_options
from warren.cli.output import listing
from warren.model.manifest import to_dict
from warren.model.stack_settings import StackSettings
from warren.model.units import format_bytes_short


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the commands under `warren stack`."""
    summary = "set the grants and the quota of a stack, so that credentials can be limited to it"
    parser = common.add_command(commands, shared, "configure", summary, configure)
    parser.add_argument("stack", metavar="STACK")
    parser.add_argument(
        "--remove",
        action="store_true",
        help="remove the settings, which ends the stack's credentials but keeps its objects",
    )
    field_options.add_options(parser, StackSettings, "settings ('' clears a list, and 0 a quota)")
    common.add_dry_run_option(parser)
    summary = "list the configured stacks with their usage and quotas"
    parser = common.add_command(commands, shared, "quotas", summary, quotas)
    listing.add_options(parser, key="stack")


def configure(options: Options) -> int:
    """Changes the settings that were given and keeps the others."""
    given = field_options.given_only(field_options.manifest(options, StackSettings), StackSettings)
    with common.client(options) as client:
        cluster = client.get_cluster()
        stacks = {name: to_dict(each) for name, each in cluster.spec.stacks.items()}
        own = stacks.pop(options.stack, {})
        if not options.remove:
            stacks[options.stack] = _merged(own, given)
        return cluster_update.apply(options, client, {"stacks": stacks}, cluster.version)


def _merged(stored: dict[str, Any], given: dict[str, Any]) -> dict[str, Any]:
    return stored | {
        key: _merged(stored.get(key, {}), value)
        if isinstance(value, dict)
        else cluster_update.drop_empty(value)
        for key, value in given.items()
    }


def quotas(options: Options) -> int:
    """Lists what the services of each configured stack ask for, out of its quota."""
    from warren.reports import cluster_reports

    with common.client(options) as client:
        data = cluster_reports.quotas(client.get_cluster())
    formats: dict[str, Any] = {"tasks": str, "cpus": "{:g}".format, "memory": format_bytes_short}

    def share(used: float, quota: float, key: str) -> str:
        return f"{formats[key](used)}/{formats[key](quota) if quota else '-'}"

    rows = [
        (
            each["stack"],
            *(share(each["used"][key], each["quota"][key], key) for key in formats),
        )
        for each in data
    ]
    return listing.show(options, data, ("STACK", "TASKS", "CPUS", "MEMORY"), rows)
