"""`warren cluster update`: changes the cluster's networks, ingress and other settings."""

import argparse
from typing import TYPE_CHECKING, Any

from warren.cli import common, deploy
from warren.cli.common import Options, Subparsers
from warren.cli.options import field_options
from warren.model.ingress_settings import IngressSettings
from warren.model.manifest import parse_cluster, to_dict

if TYPE_CHECKING:
    from warren.client import Client


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers `update` under `warren cluster`."""
    parser = common.add_command(
        commands,
        shared,
        "update",
        "update the cluster's networks, ingress and other settings",
        update,
    )
    parser.add_argument(
        "--extra-task-networks",
        action="append",
        default=[],
        metavar="CIDR",
        help="all task networks other than the first, including the current ones; '' for none",
    )
    parser.add_argument(
        "--trusted-proxies",
        action="append",
        default=[],
        metavar="CIDR",
        help="networks of proxies whose X-Forwarded headers are trusted; '' for none",
    )
    parser.add_argument(
        "--identity-lifetime",
        metavar="DURATION",
        help="lifetime of the certificates of tasks, from 30s to 365d; 0s for the default of 7d",
    )
    parser.add_argument(
        "--link-network",
        metavar="CIDR",
        help="network for the links to peered clusters; '' for the default of 10.94.0.0/15",
    )
    parser.add_argument(
        "--border-port",
        metavar="PORT",
        help="UDP port for links on border nodes; 0 for the default of 51821",
    )
    parser.add_argument(
        "--survive-loss-of",
        metavar="KEY",
        help="'node' or a label's key: dry runs warn if such an outage gets worse; '' for none",
    )
    field_options.add_options(parser, IngressSettings, "ingress options")
    common.add_dry_run_option(parser)
    common.add_fail_on_option(parser)


def update(options: Options) -> int:
    """Changes the settings that were given and keeps the others."""
    flags = field_options.manifest(options, IngressSettings)
    given = field_options.given_only(flags, IngressSettings)
    with common.client(options) as client:
        cluster = client.get_cluster()
        ingress = to_dict(cluster.spec.ingress) | {k: drop_empty(v) for k, v in given.items()}
        settings: dict[str, Any] = {"ingress": ingress}
        if options.trusted_proxies:
            settings["trusted_proxies"] = drop_empty(options.trusted_proxies)
        if options.extra_task_networks:
            settings["extra_task_networks"] = drop_empty(options.extra_task_networks)
        if options.identity_lifetime is not None:
            settings["identity_lifetime"] = options.identity_lifetime or "0s"
        for name in ("link_network", "border_port", "survive_loss_of"):
            if getattr(options, name) is not None:
                settings[name] = getattr(options, name)
        return apply(options, client, settings, cluster.version)


def apply(options: Options, client: "Client", settings: dict[str, Any], version: int) -> int:
    """Applies the settings to this version of the cluster, and shows what has changed."""
    spec, fields = parse_cluster(settings)
    applied = client.apply_cluster(spec, fields, expected_version=version, dry_run=options.dry_run)
    for warning in applied.warnings:
        common.print_stderr(f"warning: {warning}")
    if options.output != "table":
        return common.show_data(options, deploy.change_data(applied))
    print(f"{applied.after.name}: {deploy.result_status(applied)}{common.dry_run_mark(options)}")
    for change in applied.changes:
        print(f"  {change.path}  {deploy.change_text(change)}")
    return 0


def drop_empty(value: Any) -> Any:
    """Drops empty entries from a list or mapping, so that an empty value clears the setting."""
    if isinstance(value, list):
        return common.split_names(value)
    if isinstance(value, dict):
        return {key: text for key, text in value.items() if text}
    return value
