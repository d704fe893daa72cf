"""`warren store`: shows the storage engine, and moves the cluster to another one."""

import argparse
from datetime import timedelta

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.model.errors import Unavailable
from warren.model.stores import EtcdEndpointView, StoreEngine, StoreView
from warren.model.units import format_bytes_short

ENDPOINT_HEADERS = ("ETCD ENDPOINT", "VERSION", "SIZE", "STATUS")


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `store` commands."""
    commands = common.add_group(subparsers, "store", "manage the cluster's storage engine")
    common.add_command(
        commands, shared, "status", "show the storage engine, even while it is down", status
    )
    parser = common.add_command(
        commands, shared, "move", "move the running cluster to another storage engine", move
    )
    parser.add_argument(
        "engine",
        type=str.lower,
        choices=[engine.value for engine in StoreEngine],
        metavar="ENGINE",
        help="engine to move to: raft or etcd",
    )
    parser.add_argument(
        "--dry-run", action="store_true", help="only check that every manager can use the engine"
    )
    parser.add_argument(
        "--wait-timeout",
        type=common.duration,
        default=timedelta(minutes=2),
        metavar="DURATION",
        help="how long to wait for the move (default: 2m)",
    )


def status(options: Options) -> int:
    """Prints one manager's view of the engine, and fails if that manager cannot write to it."""
    from warren.reports import cluster_reports

    with common.client(options) as client:
        view = client.get_store()
    if options.output == "table":
        common.print_fields([*summary_rows(view), ("Reported by", view.manager)])
        print_endpoints(view)
        for warning in view.warnings:
            common.print_stderr(f"warning: {warning}")
    else:
        common.show_data(options, cluster_reports.store(view))
    if view.error:
        raise Unavailable(view.error)
    return 0


def move(options: Options) -> int:
    """Moves the cluster to another engine, or checks that it can be moved."""
    from warren.client import store_moves
    from warren.reports import cluster_reports

    with common.client(options) as client:
        moved = client.move_store(
            StoreEngine(options.engine), dry_run=options.dry_run, timeout=options.wait_timeout
        )
    for warning in store_moves.warnings(moved):
        common.print_stderr(f"warning: {warning}")
    if options.output != "table":
        return common.show_data(options, cluster_reports.store_moved(moved))
    print(store_moves.summary(moved, dry_run=options.dry_run))
    return 0


def summary_rows(view: StoreView) -> list[tuple[str, str]]:
    """Returns the names and values that describe the engine."""
    rows = [("Storage engine", view.engine.value)]
    if (etcd := view.etcd) is None:
        return rows
    size = format_bytes_short(etcd.size_bytes) if etcd.size_bytes else "unknown"
    if etcd.size_bytes and etcd.quota_bytes:
        share = etcd.size_bytes / etcd.quota_bytes
        size += f" of {format_bytes_short(etcd.quota_bytes)} ({share:.0%})"
    has_responded = any(not each.error for each in etcd.endpoints)
    alarms = ", ".join(etcd.alarms) or ("none" if has_responded else "unknown")
    return [*rows, ("etcd prefix", etcd.prefix), ("etcd size", size), ("etcd alarms", alarms)]


def print_endpoints(view: StoreView) -> None:
    """Prints an empty line and the table of etcd's members, if there are any."""
    if view.etcd is not None and view.etcd.endpoints:
        print()
        common.print_table(ENDPOINT_HEADERS, [_endpoint_row(each) for each in view.etcd.endpoints])


def _endpoint_row(view: EtcdEndpointView) -> tuple[str, ...]:
    return (
        view.endpoint,
        view.version or "-",
        format_bytes_short(view.size_bytes) if view.size_bytes else "-",
        view.error or ("leader" if view.is_leader else "reachable"),
    )
