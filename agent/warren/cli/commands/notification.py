"""`warren notification`: manages the channels that are told about problems, and the heartbeat."""

import argparse
from collections.abc import Callable
from dataclasses import replace

from warren.cli import common, deploy
from warren.cli.common import Options, Subparsers
from warren.model.errors import InvalidInput
from warren.model.notifications import NotificationChannel, NotificationSettings
from warren.model.problems import Severity


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `notification` commands."""
    commands = common.add_group(subparsers, "notification", "manage notifications about problems")
    common.add_command(commands, shared, "ls", "list the channels and the heartbeat", show)

    parser = common.add_command(commands, shared, "add", "add or replace a receiver", add)
    _add_secret(parser)
    parser.add_argument(
        "--severity",
        type=str.lower,
        choices=("warning", "critical"),
        help="least urgent severity that is sent (default: warning)",
    )
    parser.add_argument(
        "--stack", action="append", default=[], help="send only this stack's problems; repeatable"
    )
    parser.add_argument(
        "--heartbeat", action="store_true", help="request the URL every minute instead"
    )
    common.add_dry_run_option(parser)

    parser = common.add_command(commands, shared, "rm", "remove a receiver", remove)
    _add_secret(parser)
    common.add_dry_run_option(parser)

    _add_secret(common.add_command(commands, shared, "test", "send a test to a receiver", test))


def _add_secret(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("secret", metavar="SECRET", type=_name, help="secret that has the URL")


def _name(text: str) -> str:
    if ":" in text:  # Any other error would repeat the URL.
        raise argparse.ArgumentTypeError("store the URL with warren secret create, and name that")
    return text


def show(options: Options) -> int:
    """Lists the receivers with their status."""
    from warren.reports import cluster_reports

    with common.client(options) as client:
        data = cluster_reports.receivers(client.get_cluster())
    rows = [
        (
            each["secret"],
            each["receives"],
            ",".join(each["stacks"]),
            str(each["open_alerts"]),
            each["error"],
        )
        for each in data
    ]
    return common.show(options, data, ("SECRET", "RECEIVES", "STACKS", "OPEN", "ERROR"), rows)


def add(options: Options) -> int:
    """Makes the secret a channel or the heartbeat."""
    if not options.heartbeat:
        severity, stacks = Severity(options.severity or "warning"), tuple(options.stack)
        channel = NotificationChannel(secret=options.secret, severity=severity, stacks=stacks)
        return _change(options, lambda settings: settings.with_channel(channel))
    if options.severity or options.stack:
        raise InvalidInput("cannot be combined with --severity or --stack", path="--heartbeat")
    return _change(options, lambda settings: replace(settings, heartbeat_secret=options.secret))


def remove(options: Options) -> int:
    """Stops using the secret, and keeps it."""
    return _change(options, lambda settings: settings.without(options.secret))


def test(options: Options) -> int:
    """Sends a test message, or one heartbeat."""
    with common.client(options) as client:
        client.test_notification(options.secret)
    data = {"secret": options.secret, "delivered": True}
    return common.show_result(options, data, f"{options.secret}: delivered")


def _change(options: Options, edit: Callable[[NotificationSettings], NotificationSettings]) -> int:
    with common.client(options) as client:
        cluster = client.get_cluster()
        spec = replace(cluster.spec, notifications=edit(cluster.spec.notifications))
        applied = client.apply_cluster(
            spec, ["notifications"], expected_version=cluster.version, dry_run=options.dry_run
        )
    for warning in applied.warnings:
        common.print_stderr(f"warning: {warning}")
    line = f"{options.secret}: {deploy.result_status(applied)}{common.dry_run_mark(options)}"
    return common.show_result(options, deploy.change_data(applied), line)
