"""The commands for scheduled backups, under `warren volume` and `warren cluster`."""

import argparse
from typing import TYPE_CHECKING

from warren.cli import common, resources
from warren.cli.commands.logs import parse_time
from warren.cli.common import Options, Subparsers
from warren.model.units import format_bytes_short

if TYPE_CHECKING:
    from warren.client import Client
    from warren.model.backups import BackupPlan, BackupView


def register_for_volumes(group: resources.Group) -> None:
    """Registers `volume backup`, `volume snapshots` and `volume restore`."""
    _add_backup_options(group.add("backup", "back up a volume to its backup target now", backup))
    _add_origin_options(group.add("snapshots", "list the snapshots of a volume", snapshots))
    parser = group.add("restore", "replace the data of a volume with a snapshot", restore)
    which = parser.add_mutually_exclusive_group()
    which.add_argument("--snapshot", metavar="ID", default="", help="snapshot (default: latest)")
    which.add_argument(
        "--at",
        type=parse_time,
        metavar="TIME",
        help="use the latest snapshot before a time, such as 2026-06-01T03:00 (UTC) or 2d",
    )
    parser.add_argument(
        "--node",
        metavar="NAME",
        default="",
        help="new node, if the volume's is lost or it has none",
    )
    _add_origin_options(parser)
    _add_run_options(parser)


def register_for_cluster(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers `cluster snapshot` and `cluster take-over`."""
    summary = "back up the cluster's state to the repository of warren_state_backup now"
    parser = common.add_command(commands, shared, "snapshot", summary, backup)
    parser.set_defaults(name="")
    _add_backup_options(parser)
    summary = "confirm that a restored cluster replaces the original; resumes backups and heartbeat"
    common.add_dry_run_option(common.add_command(commands, shared, "take-over", summary, take_over))


def _add_backup_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--test", action="store_true", help="run the restore test instead")
    parser.add_argument(
        "--create", action="store_true", help="create a new repository in place of one that is gone"
    )
    _add_run_options(parser)


def _add_origin_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--from", dest="source", metavar="VOLUME", default="", help="use another volume's snapshots"
    )
    parser.add_argument(
        "--target", metavar="NAME", default="", help="backup target (default: that of the volume)"
    )


def _add_run_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--cancel", action="store_true", help="cancel the run that is in progress")
    parser.add_argument("-d", "--detach", action="store_true", help="do not wait for the run")
    common.add_dry_run_option(parser)


def backup(options: Options) -> int:
    """Starts a backup or a restore test, and follows it."""
    from warren.client.readiness import backups

    with common.client(options) as client:
        if options.cancel:
            return _cancel(options, client)
        plan = backups.start(
            client,
            options.name,
            test=options.test,
            create=options.create,
            dry_run=options.dry_run,
            waits=not options.detach,
            on_progress=common.print_stderr,
        )
        return _follow(options, client, plan)


def restore(options: Options) -> int:
    """Starts a restore, and follows it."""
    with common.client(options) as client:
        if options.cancel:
            return _cancel(options, client)
        names = ("snapshot", "at", "node", "source", "target", "dry_run")
        plan = client.restore_volume(options.name, **{e: getattr(options, e) for e in names})
        return _follow(options, client, plan)


def _cancel(options: Options, client: "Client") -> int:
    from warren.client.readiness import backups
    from warren.reports import backup_reports

    plan = client.cancel_backup(options.name, dry_run=options.dry_run)
    outcome = f"{plan.run.action.noun} canceled" if plan.run else "nothing is in progress"
    line = f"{backups.subject(plan)}: {outcome}{common.dry_run_mark(options)}"
    return common.show_result(options, backup_reports.plan(plan), line)


def _follow(options: Options, client: "Client", plan: "BackupPlan") -> int:
    from warren.client.readiness import backups
    from warren.reports import backup_reports

    run, subject = plan.run, backups.subject(plan)
    assert run is not None
    line = f"{subject}: {run.action.noun} starts"
    line += f" on {run.node_name}" if run.node_name else ""
    line += f" with snapshot {run.snapshot.label}" if run.snapshot else ""
    line += f"; {', '.join(plan.tasks)} will stop briefly" if plan.tasks else ""
    common.print_text(options, f"{line}{common.dry_run_mark(options)}")
    for warning in plan.warnings:
        common.print_stderr(f"warning: {warning}")
    if not options.dry_run and not options.detach:
        try:
            run = backups.wait(client, plan, on_progress=common.print_stderr)
        except KeyboardInterrupt:
            if client.cancel_backup(plan.name).changed:
                common.print_stderr(f"{subject}: {run.action.noun} canceled")
            raise
        common.print_text(options, f"{subject}: {run.summary}")
    return common.show_result(
        options, {**backup_reports.plan(plan), "run": backup_reports.run(run)}
    )


def snapshots(options: Options) -> int:
    """Lists the snapshots in a volume's repository."""
    from warren.reports import backup_reports

    with common.client(options) as client:
        found, own = client.list_snapshots(
            options.name, source=options.source, target=options.target
        )
    rows = [
        (
            each.id[:8],
            f"{each.created_at:%Y-%m-%d %H:%M:%S} UTC",
            format_bytes_short(each.size),
            format_bytes_short(each.added),
            "current" if each.series == own else each.series,
        )
        for each in found
    ]
    headers = ("ID", "TIME", "SIZE", "ADDED", "SERIES")
    return common.show(options, list(map(backup_reports.snapshot, found)), headers, rows)


def take_over(options: Options) -> int:
    """Ends the pause of what a restored copy must not do."""
    with common.client(options) as client:
        changed = client.take_over(dry_run=options.dry_run)
    line = "this cluster now replaces the original" if changed else "this cluster is not a copy"
    return common.show_result(options, {"changed": changed}, line + common.dry_run_mark(options))


def ages(view: "BackupView | None") -> tuple[str, str]:
    """Returns the ages of the last backup and of the last restore test, for a table."""
    if view is None:
        return "-", "-"
    last = view.status.backed_up
    times = (last.started_at if last is not None else None, view.status.tested_at)
    backed_up, tested = (common.age(each) if each is not None else "never" for each in times)
    return backed_up, tested
