"""`warren volume`: manages persistent volumes."""

import argparse
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from warren.cli import common, deploy, resources
from warren.cli.commands import snapshots, volume_backup, volume_driver_check, volume_move
from warren.cli.common import Options, Subparsers
from warren.model import kinds, manifest_text
from warren.model.errors import FailedPrecondition
from warren.model.manifest import parse_volume
from warren.model.units import format_bytes_short
from warren.model.views import VolumeView
from warren.model.volume_drivers import SIZE
from warren.model.volume_moves import MovePhase
from warren.model.volumes import DataState, Volume

HEADERS = ("NAME", "DRIVER", "NODE", "SIZE", "SHARED", "SERVICES")


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `volume` commands."""
    group = resources.add_group(subparsers, shared, kinds.VOLUME, "manage persistent volumes")
    commands = group.commands
    group.add_ls(_show)
    group.add_inspect()
    group.add_writes(write, _add_spec_options)
    parser = group.add("resize", "increase the size of a volume", resize)
    parser.add_argument("size", metavar="SIZE", help="new size, such as 20GiB")
    common.add_dry_run_option(parser)
    group.add_rm(rm, about=" that no service uses, including their data")
    summary = "release a volume from its node; it starts empty on the node of its next task"
    parser = group.add("release", summary, release)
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
    summary = "start the tasks that an interrupted backup or restore has stopped"
    parser = group.add("resume", summary, resume)
    common.add_dry_run_option(parser)
    volume_move.register(group)
    snapshots.register_for_volumes(group)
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
        "--backup",
        metavar="SETTINGS",
        help="scheduled backups, such as '{target: offsite, live: true}', or '{}' for none",
    )
    parser.add_argument(
        "-l",
        "--label",
        action="append",
        default=[],
        metavar="KEY=VALUE",
        help="set a label (repeatable)",
    )


def _show(options: Options, views: Sequence[VolumeView]) -> int:
    show = resources.table(kinds.VOLUME, HEADERS, _row)
    if any(view.backup for view in views):
        headers = (*HEADERS, "BACKUP", "TESTED")
        show = resources.table(kinds.VOLUME, headers, lambda v: _row(v) + snapshots.ages(v.backup))
    code = show(options, views)
    for view in views:
        if view.data_missing or view.volume.hold is not None or view.volume.scaled_down:
            common.print_stderr(view.trouble)
    return code


def _row(view: VolumeView) -> tuple[str, ...]:
    return (
        view.volume.spec.name,
        view.volume.spec.driver,
        _location(view.volume),
        _size(view),
        "yes" if view.volume.spec.shared else "no",
        "being removed" if view.volume.removing else ", ".join(view.services),
    )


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


def write(options: Options) -> int:
    """Creates a volume, or changes the fields that the options specify."""
    name = options.name
    spec, fields = parse_volume(manifest(options, name))
    with common.client(options) as client:
        version = resources.expected_version(options, client, kinds.VOLUME, name, usage=False)
        applied = client.apply_volume(
            spec, fields, expected_version=version, dry_run=options.dry_run
        )
    where = f" on {applied.after.node}" if applied.after.node and not version else ""
    line = f"{name}: {deploy.result_status(applied)}{where}{common.dry_run_mark(options)}"
    return resources.show_change(options, name, applied, *common.plan_lines(line, applied.plan))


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
    backup = (
        {"backup": manifest_text.document_in(options.backup.encode(), "--backup")}
        if options.backup
        else {}
    )
    return {"name": name, **{key: value for key, value in given.items() if value}, **backup}


def resize(options: Options) -> int:
    """Changes the option `size`, which the driver applies to a mounted volume at once."""
    name = options.name
    with common.client(options) as client:
        volume = client.get_volume(name, usage=False).volume
        if volume.traits is None or not volume.traits.resizable:
            driver = volume.spec.driver
            raise FailedPrecondition(f"volume {name} has no size: driver {driver} is not resizable")
        spec = replace(volume.spec, options={**volume.spec.options, SIZE: options.size})
        applied = client.apply_volume(
            spec, ("options",), expected_version=volume.version, dry_run=options.dry_run
        )
    change = f"{volume.spec.options[SIZE]} -> {options.size}" if applied.changed else "unchanged"
    return resources.show_change(
        options, name, applied, f"{name}: {change}{common.dry_run_mark(options)}"
    )


def rm(options: Options) -> int:
    """Removes volumes, and waits until their nodes have deleted the data."""
    from warren.client import volumes

    with common.client(options) as client:
        wait = partial(volumes.wait_gone, client, timeout=volumes.REMOVE_TIMEOUT)
        return resources.remove(
            options, options.names, resources.deleter(client, kinds.VOLUME), wait=wait
        )


def release(options: Options) -> int:
    """Releases a volume from its node, or assigns it to another node."""
    name = options.name
    with common.client(options) as client:
        before, after = client.release_volume(
            name,
            options.node,
            copy=options.copy,
            dry_run=options.dry_run,
            warn=common.print_stderr,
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
    data = {"name": name, "changed": before != after, "node": after.node_name}
    return common.show_result(options, data, f"{name}: {where}{kept}{common.dry_run_mark(options)}")


def resume(options: Options) -> int:
    """Ends the hold of a volume, and of those that are held together with it."""
    from warren.client import volume_holding

    name = options.name
    with common.client(options) as client:
        holding = volume_holding.find(client, name)
        is_held, names = holding.is_held, volume_holding.group_of(client, holding)
        if is_held and not options.dry_run:
            volume_holding.resume_all(client, names)
    outcome = "no longer held" if is_held else "not held"
    line = f"{', '.join(names)}: {outcome}{common.dry_run_mark(options)}"
    return common.show_result(options, {"name": name, "changed": is_held}, line)
