"""`warren volume`: manages persistent volumes."""

import argparse
from collections.abc import Iterable
from dataclasses import replace
from typing import Any

from warren.cli import common
from warren.cli.commands import volume_backup, volume_driver_check, volume_move
from warren.cli.common import Options, Subparsers
from warren.cli.output import listing
from warren.model.errors import AlreadyExists, FailedPrecondition, NotFound
from warren.model.manifest import parse_volume
from warren.model.units import format_bytes_short
from warren.model.views import VolumeView
from warren.model.volume_drivers import SIZE
from warren.model.volume_moves import MovePhase
from warren.model.volumes import DataState, Volume

HEADERS = ("NAME", "DRIVER", "NODE", "SIZE", "SHARED", "SERVICES")


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `volume` commands."""
    commands = common.add_group(subparsers, "volume", "manage persistent volumes")
    parser = common.add_command(commands, shared, "ls", "list volumes", ls)
    listing.add_options(parser)
    common.add_stale_option(parser)
    parser = common.add_command(commands, shared, "inspect", "show details of volumes", inspect)
    parser.add_argument("volume_name", nargs="+", metavar="VOLUME")
    common.add_stale_option(parser)
    parser = common.add_command(commands, shared, "create", "create a volume", create)
    parser.add_argument("volume_name", metavar="VOLUME")
    _add_spec_options(parser)
    parser = common.add_command(commands, shared, "resize", "increase the size of a volume", resize)
    parser.add_argument("volume_name", metavar="VOLUME")
    parser.add_argument("size", metavar="SIZE", help="new size, such as 20GiB")
    common.add_dry_run_option(parser)
    parser = common.add_command(
        commands, shared, "rm", "remove volumes that no service uses, including their data", rm
    )
    parser.add_argument("volume_name", nargs="+", metavar="VOLUME")
    parser = common.add_command(
        commands,
        shared,
        "release",
        "release a volume from its node; it starts empty on the node of its next task",
        release,
    )
    parser.add_argument("volume_name", metavar="VOLUME")
    parser.add_argument(
        "--node",
        metavar="NAME",
        default="",
        help="assign the volume to this node, and use the data that is already there",
    )
    parser.add_argument(
        "--copy",
        metavar="ID",
        default="",
        help="with --node, use the directory VOLUME.ID on that node in place of the missing data",
    )
    common.add_dry_run_option(parser)
    parser = common.add_command(
        commands,
        shared,
        "resume",
        "start the tasks that an interrupted backup or restore has stopped",
        resume,
    )
    parser.add_argument("volume_name", metavar="VOLUME")
    common.add_dry_run_option(parser)
    volume_move.register(commands, shared)
    volume_backup.register(commands, shared)
    volume_driver_check.register(commands, shared)


def _add_spec_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--driver",
        metavar="NAME",
        help="volume driver: local, nfs or a custom driver (default: local)",
    )
    parser.add_argument(
        "--option",
        action="append",
        default=[],
        metavar="KEY=VALUE",
        help="driver option (repeatable); nfs takes server, path and options; loop takes size",
    )
    parser.add_argument(
        "--node",
        metavar="NAME",
        help="node to create the volume on (default: the node where it is first used)",
    )
    parser.add_argument("--uid", metavar="N", help="user ID of a new directory (default: 0)")
    parser.add_argument("--gid", metavar="N", help="group ID of a new directory (default: 0)")
    parser.add_argument(
        "--mode", metavar="MODE", help="permissions of a new directory (default: 0755)"
    )
    parser.add_argument(
        "--shared",
        action="store_true",
        help="allow several tasks to write to the volume concurrently",
    )
    parser.add_argument(
        "-l",
        "--label",
        action="append",
        default=[],
        metavar="KEY=VALUE",
        help="set a label (repeatable)",
    )
    common.add_dry_run_option(parser)


def ls(options: Options) -> int:
    """Lists volumes."""
    from warren.reports import volume_reports

    with common.client(options) as client:
        views = client.list_volumes(stale=options.stale)
    code = listing.show(
        options, [volume_reports.report(view) for view in views], HEADERS, rows(views)
    )
    for view in views:
        if view.data_missing or view.volume.hold is not None or view.volume.scaled_down:
            common.print_stderr(view.trouble)
    return code


def rows(views: Iterable[VolumeView]) -> list[tuple[str, ...]]:
    """Returns one table row per volume, matching `HEADERS`."""
    return [
        (
            view.volume.spec.name,
            view.volume.spec.driver,
            _location(view.volume),
            _size(view),
            "yes" if view.volume.spec.shared else "no",
            "being removed" if view.volume.removing else ", ".join(view.services),
        )
        for view in views
    ]


def _size(view: VolumeView) -> str:
    if view.data_missing:
        return "missing"
    return format_bytes_short(view.usage.size) if view.usage is not None else "-"


def _location(volume: Volume) -> str:
    move = volume.move
    if move is None or not move.live:
        return volume.node_name
    is_copying = move.phase is MovePhase.COPYING and move.total_bytes
    step = f"{move.percent} %" if is_copying else move.phase.value
    return f"{volume.node_name} -> {move.target} ({step})"


def inspect(options: Options) -> int:
    """Prints the details of volumes."""
    from warren.reports import volume_reports

    with common.client(options) as client:
        views = [client.get_volume(name, stale=options.stale) for name in options.volume_name]
    data = [volume_reports.report(view) for view in views]
    return common.show_data(options, data if len(data) > 1 else data[0])


def create(options: Options) -> int:
    """Creates a volume."""
    name = options.volume_name
    spec, fields = parse_volume(manifest(options, name))
    with common.client(options) as client:
        try:
            client.get_volume(name, usage=False)
        except NotFound:
            applied = client.apply_volume(spec, fields, dry_run=options.dry_run)
        else:
            raise AlreadyExists(f"volume {name} already exists")
    for warning in applied.warnings:
        common.print_stderr(warning)
    where = f" on {applied.after.node}" if applied.after.node else ""
    print(f"{name}: created{where}{' (dry run)' if options.dry_run else ''}")
    return 0


def manifest(options: Options, name: str) -> dict[str, Any]:
    """Returns the volume manifest that the options describe."""
    given = {
        "driver": options.driver,
        "options": common.parse_pairs(options.option, "--option"),
        "node": options.node,
        "uid": options.uid,
        "gid": options.gid,
        "mode": options.mode,
        "shared": options.shared,
        "labels": common.parse_pairs(options.label, "--label"),
    }
    return {"name": name, **{key: value for key, value in given.items() if value}}


def resize(options: Options) -> int:
    """Changes the option `size`, which the driver applies to a mounted volume at once."""
    name = options.volume_name
    with common.client(options) as client:
        volume = client.get_volume(name, usage=False).volume
        if volume.traits is None or not volume.traits.resizable:
            driver = volume.spec.driver
            raise FailedPrecondition(f"volume {name} has no size: driver {driver} is not resizable")
        spec = replace(volume.spec, options={**volume.spec.options, SIZE: options.size})
        applied = client.apply_volume(
            spec, ("options",), expected_version=volume.version, dry_run=options.dry_run
        )
    for warning in applied.warnings:
        common.print_stderr(warning)
    change = f"{volume.spec.options[SIZE]} -> {options.size}" if applied.changed else "unchanged"
    print(f"{name}: {change}{' (dry run)' if options.dry_run else ''}")
    return 0


def rm(options: Options) -> int:
    """Removes volumes."""
    from warren.client import volumes

    with common.client(options) as client:
        for name in options.volume_name:
            if not volumes.remove(client, name):
                raise NotFound(f"volume {name} not found")
            print(f"{name}: removed")
    return 0


def release(options: Options) -> int:
    """Releases a volume from its node, or assigns it to another node."""
    name = options.volume_name
    with common.client(options) as client:
        before, after = client.release_volume(
            name, options.node, copy=options.copy, dry_run=options.dry_run
        )
    where = (
        (f"assigned to {after.node_name}")
        if after.node_name
        else ("will be assigned to the node of its next task")
    )
    kept = ""
    if options.copy:
        kept = f", with the data in {after.directory}"
    elif before.data is DataState.MISSING:
        kept = "" if after.node_name else ", and starts empty"
    elif before.is_local and before.node_name and before.node_name != after.node_name:
        kept = f"; its data on {before.node_name} remains in {before.directory}"
    print(f"{name}: {where}{kept}{' (dry run)' if options.dry_run else ''}")
    return 0


def resume(options: Options) -> int:
    """Ends the hold of a volume."""
    from warren.client import volume_holding

    name = options.volume_name
    with common.client(options) as client:
        is_held = volume_holding.find(client, name).is_held
        if is_held and not options.dry_run:
            volume_holding.resume(client, name)
    outcome = "no longer held" if is_held else "not held"
    print(f"{name}: {outcome}{' (dry run)' if options.dry_run else ''}")
    return 0
