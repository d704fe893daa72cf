"""`warren node`: manages the nodes of the cluster."""

import argparse
import sys
from collections.abc import Callable, Sequence
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import TYPE_CHECKING, Any

from warren.cli import common, deploy, resources
from warren.cli.commands import cluster_lease, node_check, node_images
from warren.cli.common import Options, Subparsers
from warren.model import host_runtimes, kinds, units
from warren.model.conditions import ConditionState
from warren.model.errors import InvalidInput
from warren.model.host_runtimes import HostRuntime
from warren.model.manifest import parse_node
from warren.model.nodes import Availability, HeldPort, NodeRole, NodeState
from warren.model.views import NodeView

if TYPE_CHECKING:
    from warren.client.answers import NodeApplied
    from warren.client.objects import Deleted


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `node` commands."""
    group = resources.add_group(subparsers, shared, kinds.NODE, "manage nodes")
    commands = group.commands
    group.add_ls(_show)
    group.add_inspect()

    parser = common.add_command(
        commands, shared, "update", "update a node's labels, availability or other settings", update
    )
    parser.add_argument("node", metavar="NODE")
    parser.add_argument(
        "--label-add",
        action="append",
        default=[],
        metavar="KEY=VALUE",
        help="add or change a label (repeatable)",
    )
    parser.add_argument(
        "--label-rm", action="append", default=[], metavar="KEY", help="remove a label (repeatable)"
    )
    parser.add_argument(
        "--availability",
        choices=[each.value for each in Availability],
        help="scheduling availability of the node",
    )
    parser.add_argument(
        "--weight",
        metavar="N",
        help="load-balancing weight of the node's tasks, from 0 to 1000 (initially 100)",
    )
    parser.add_argument(
        "--mesh-keepalive",
        metavar="DURATION",
        help="interval of WireGuard keepalive packets to idle peers, or 0s to disable them",
    )
    parser.add_argument(
        "--edge",
        action=argparse.BooleanOptionalAction,
        help="run the ingress proxy on this node",
    )
    parser.add_argument(
        "--border",
        action=argparse.BooleanOptionalAction,
        help="carry the traffic to and from peered clusters on this node (at most two nodes)",
    )
    parser.add_argument(
        "--border-address",
        metavar="ADDRESS",
        help="IPv4 address at which peered clusters reach this node; '' for the node's own",
    )
    common.add_plan_options(parser)
    cluster_lease.add_lease_option(parser)

    parser = common.add_command(
        commands, shared, "drain", "move all tasks off a node and wait until they are gone", drain
    )
    parser.add_argument("node", metavar="NODE")
    parser.add_argument(
        "--wait-timeout",
        type=common.duration,
        metavar="DURATION",
        help="time after which the command fails and the node's availability is restored "
        "(default: 10m, or 1h with --move-volumes, plus --deadline)",
    )
    parser.add_argument(
        "--move-volumes",
        action="store_const",
        const=True,
        help="move local volumes to other nodes, together with their tasks",
    )
    deadline_group = parser.add_mutually_exclusive_group()
    deadline_group.add_argument(
        "--deadline",
        type=common.duration,
        metavar="DURATION",
        help="time after which tasks are stopped even without a replacement (default: no deadline)",
    )
    deadline_group.add_argument(
        "--force",
        action="store_const",
        dest="deadline",
        const=timedelta(),
        help="stop tasks immediately; same as --deadline 0s",
    )
    parser.add_argument(
        "--keep-drained",
        action="store_true",
        help="keep the node drained even if tasks remain after the timeout",
    )
    parser.add_argument(
        "--dry-run",
        action="store_true",
        help="show which tasks could not be moved, without draining",
    )
    cluster_lease.add_lease_option(parser)

    parser = group.add("promote", "promote nodes to managers", promote, many=True)
    common.add_dry_run_option(parser)
    common.add_fail_on_option(parser)
    common.add_dry_run_option(group.add("demote", "demote managers to workers", demote, many=True))

    parser = common.add_command(
        commands, shared, "rotate-key", "rotate WireGuard keys, one node at a time", rotate_key
    )
    parser.add_argument("node", nargs="*", metavar="NODE")
    parser.add_argument("--all", action="store_true", help="rotate the keys of all nodes")
    parser.add_argument(
        "--older-than",
        type=common.duration,
        default=timedelta(),
        metavar="DURATION",
        help="only rotate keys that are at least this old (default: 0s)",
    )
    parser.add_argument(
        "--wait-timeout",
        type=common.duration,
        default=timedelta(minutes=10),
        metavar="DURATION",
        help="how long to wait for all rotations, or 0s to not wait (default: 10m)",
    )
    common.add_dry_run_option(parser)

    node_check.register(commands, shared)
    node_images.register(commands, shared)

    parser = group.add_rm(rm, about=" from the cluster")
    parser.add_argument("--force", action="store_true", help="remove a node even if it is ready")

    parser = common.add_command(commands, shared, "join", "join this host to a cluster", join)
    parser.add_argument(
        "token", metavar="TOKEN", help="token printed by warren cluster join-token create"
    )
    parser.add_argument(
        "manager", nargs="+", metavar="MANAGER", help="manager address, as host or host:port"
    )
    parser.add_argument("--name", required=True, metavar="NODE", help="node name for this host")
    parser.add_argument(
        "--role",
        action="append",
        default=[],
        choices=[role.value for role in NodeRole],
        help="role of the node (repeatable; default: worker)",
    )
    parser.add_argument(
        "--label", action="append", default=[], metavar="KEY=VALUE", help="set a label (repeatable)"
    )


def _show(options: Options, views: Sequence[NodeView]) -> int:
    has_portable = any(view.node.description.host_runtime.is_portable for view in views)
    has_devices = any(view.node.description.devices.groups for view in views)
    has_floating = any(view.node.description.floating_addresses for view in views)
    headers = (
        "NAME",
        "ROLES",
        "STATE",
        "AVAILABILITY",
        "TASKS",
        "CPUS",
        "MEMORY",
        *(("DEVICES",) if has_devices else ()),
        "ADDRESS",
        *(("FLOATING",) if has_floating else ()),
        *(("RUNTIME",) if has_portable else ()),
        "MESSAGE",
    )
    row = partial(
        _row, with_runtime=has_portable, with_devices=has_devices, with_floating=has_floating
    )
    resources.table(kinds.NODE, headers, row)(options, views)
    if options.output == "table" and not options.quiet and (hint := _refresh_hint(views)):
        sys.stdout.flush()  # The hint must follow the table if both streams go to one pipe.
        common.print_stderr(hint)
    return 0


def update(options: Options) -> int:
    """Updates a node's spec."""
    with common.client(options) as client:
        before = client.get_node(options.node).node
        manifest: dict[str, Any] = {"name": before.spec.name}
        if options.label_add or options.label_rm:
            labels = {**before.spec.labels, **common.parse_pairs(options.label_add, "--label-add")}
            manifest["labels"] = {k: v for k, v in labels.items() if k not in options.label_rm}
        if options.availability:
            manifest["availability"] = options.availability
        if options.weight:
            manifest["weight"] = options.weight
        if options.mesh_keepalive:
            manifest["mesh_keepalive"] = options.mesh_keepalive
        for name in ("edge", "border", "border_address"):
            if getattr(options, name) is not None:
                manifest[name] = getattr(options, name)
        spec, fields = parse_node(manifest)
        applied = client.apply_node(
            options.node,
            spec,
            fields,
            expected_version=before.version,
            lease=options.lease,
            dry_run=options.dry_run,
        )
    _warn_about_pinned(options, applied)
    lines = deploy.result_lines(options, kinds.NODE, options.node, applied)
    return common.show_result(options, _change_data(options.node, applied), *lines)


def _change_data(name: str, applied: "NodeApplied") -> dict[str, Any]:
    from warren.client import drains

    notes = {"plan": list(applied.plan), "warnings": list(drains.warnings(applied))}
    return {"name": name, **deploy.change_data(applied), **notes}


def drain(options: Options) -> int:
    """Drains a node, and restores its availability if it goes down or the timeout passes."""
    from warren.client import drains

    name, deadline = options.node, options.deadline
    timeout = options.wait_timeout
    if timeout is None:
        timeout = timedelta(minutes=60 if options.move_volumes else 10) + (deadline or timedelta())
    with common.client(options) as client:
        applied = drains.apply_availability(
            client,
            name,
            Availability.DRAIN,
            lease=options.lease,
            deadline=deadline,
            move_volumes=options.move_volumes,
            dry_run=options.dry_run,
        )
        _warn_about_pinned(options, applied)
        if options.dry_run:
            moves = "".join(f"; volume {each} would move" for each in applied.moving_volumes)
            lines = common.plan_lines(f"{name}: would be drained{moves}", applied.plan)
            return common.show_result(options, _change_data(name, applied), *lines)
        before = applied.before.availability
        try:
            drains.wait_drained(
                client,
                name,
                timeout=timeout,
                lease=options.lease,
                on_progress=lambda reason: common.print_stderr(f"{name}: {reason}"),
                require_up=True,
            )
        except BaseException:  # This includes an interrupt by the user.
            if before is not Availability.DRAIN and not options.keep_drained:
                drains.set_availability(client, name, before, lease=options.lease)
                common.print_stderr(f"{name}: availability restored to {before.value}")
            raise
    return common.show_result(options, _change_data(name, applied), f"{name}: drained")


def _warn_about_pinned(options: Options, applied: "NodeApplied") -> None:
    from warren.cli.output import hints
    from warren.client import drains

    for warning in drains.warnings(applied):
        common.print_stderr(f"warning: {hints.for_command(warning, options)}")


def promote(options: Options) -> int:
    """Promotes nodes one at a time. Each becomes a voter once its manager has caught up."""
    return _set_roles(options, lambda before: {NodeRole.MANAGER, *before})


def demote(options: Options) -> int:
    """Demotes managers to workers, one at a time. A leader transfers leadership first."""
    return _set_roles(options, lambda _: {NodeRole.WORKER})


def _set_roles(options: Options, change: Callable[[tuple[NodeRole, ...]], set[NodeRole]]) -> int:
    with common.client(options) as client, common.results(options) as report:
        wanted = {name: change(client.get_node(name).node.spec.roles) for name in options.names}
        for name, roles in wanted.items():
            spec, fields = parse_node({"name": name, "roles": sorted(each.value for each in roles)})
            applied = client.apply_node(name, spec, fields, dry_run=options.dry_run)
            report(
                _change_data(name, applied),
                *deploy.result_lines(options, kinds.NODE, name, applied),
            )
            if applied.changed and NodeRole.MANAGER in roles and not options.dry_run:
                common.print_stderr(
                    f"to start the manager, run on {name}: systemctl enable --now warren-manager"
                )
    return 0


def rotate_key(options: Options) -> int:
    """Requests new mesh keys and waits until they are rotated."""
    if bool(options.node) == options.all:
        raise InvalidInput("specify either node names or --all", path="node")
    with common.client(options) as client:
        names = client.rotate_keys(
            options.node, older_than=options.older_than, dry_run=options.dry_run
        )
        data = [{"name": name, "changed": True} for name in names]
        if options.dry_run or not options.wait_timeout:
            result = "key would be rotated" if options.dry_run else "rotating"
            return common.show_result(options, data, *(f"{name}: {result}" for name in names))
        from warren.client import rotations

        rotations.wait_rotated(
            client,
            names,
            timeout=options.wait_timeout,
            on_progress=lambda name: common.print_text(options, f"{name}: key rotated"),
            on_removed=lambda name: common.print_text(options, f"{name}: removed from the cluster"),
        )
    return common.show_result(options, data)


def rm(options: Options) -> int:
    """Removes nodes from the cluster."""

    def delete(name: str, dry_run: bool) -> "Deleted":
        before = options.names[: options.names.index(name)]
        warnings = client.last_copy_warnings(name, before)
        if options.dry_run:
            warnings += client.node_removal_warnings(name, force=options.force)
        deleted = resources.deleter(client, kinds.NODE, force=options.force)(name, dry_run)
        return replace(deleted, warnings=tuple(f"warning: {each}" for each in warnings))

    def check(names: Sequence[str]) -> None:
        from warren.api import request_versions

        since = request_versions.FIELDS_SINCE["DeleteNodeRequest", "followed_by"]
        if request_versions.supported_by(client.get_cluster()) >= since:
            client.check_node_removals(names[0], names[1:], force=options.force)
        else:
            common.print_stderr(
                "warning: until all managers are upgraded, each node is checked on its own, "
                "so one removal can still rule out the next"
            )

    with common.client(options) as client:
        return resources.remove(options, options.names, delete, check_together=check, done="{name}")


def join(options: Options) -> int:
    """Joins this host to a cluster and writes the files that its daemons need."""
    from warren import config
    from warren.bootstrap.join import join as join_cluster

    spec, _ = parse_node(
        {
            "name": options.name,
            "roles": options.role or [NodeRole.WORKER.value],
            "labels": common.parse_pairs(options.label, "--label"),
        }
    )
    membership = join_cluster(
        config.load(),
        options.token,
        options.manager,
        spec,
        patience=timedelta(seconds=max(options.timeout, 60.0)),
    )
    data = {
        "name": membership.name,
        "cluster": membership.cluster,
        "address": membership.mesh_address,
    }
    common.show_result(
        options, data, "{name}: joined cluster {cluster} as {address}".format(**data)
    )
    common.print_stderr(
        f"to start it, run: systemctl enable --now {systemd_units(membership.roles)}"
    )
    return 0


def systemd_units(roles: tuple[NodeRole, ...]) -> str:
    """Returns a node's systemd units: the worker on every node, and the manager on managers."""
    return "warren-manager warren-worker" if NodeRole.MANAGER in roles else "warren-worker"


def _row(
    view: NodeView,
    *,
    with_runtime: bool = False,
    with_devices: bool = False,
    with_floating: bool = False,
) -> tuple[str, ...]:
    node = view.node
    roles = ",".join(role.value for role in node.spec.roles)
    roles += ",border" if node.spec.border else ""
    memory = units.format_bytes_short
    disk = node.image_pruning.trouble if node.image_pruning is not None else ""
    current = node.conditions if node.status.state is NodeState.READY else ()
    problems = [each.summary for each in current if each.state is not ConditionState.OK]
    state = node.status.state.value if node.status.silent_since is None else "silent"
    runtime, ports = node.description.host_runtime, map(_port_conflict, node.held_ports)
    devices = node.description.devices
    unusable = (*(group.withheld for group in devices.groups), *devices.problems[:1])
    drivers = (each for each in node.description.custom_volume_drivers if each.problem)
    problems += (f"volume driver {each.name} is unavailable" for each in drivers)
    floating = node.description.floating_addresses if state == NodeState.READY.value else ()
    problems += (f"{each.address}: {each.problem}" for each in floating if each.problem)
    messages = (node.status.message, *problems, disk, *ports, runtime.message, *unusable)
    return (
        node.spec.name,
        f"{roles} (leader)" if view.leader else roles,
        f"{state} {common.age(node.status.silent_since or node.status.since)}",
        node.spec.availability.value,
        str(view.tasks),
        f"{view.reserved_cpus:g}/{node.description.cpus:g}",
        f"{memory(view.reserved_memory)}/{memory(node.description.memory)}",
        *((_devices(view),) if with_devices else ()),
        node.description.address or node.mesh.endpoint.rpartition(":")[0],
        *((",".join(each.address for each in floating if each.held),) if with_floating else ()),
        *((_runtime(runtime),) if with_runtime else ()),
        "; ".join(filter(None, messages)),
    )


def _devices(view: NodeView) -> str:
    """Returns the reserved and offered devices of each kind, such as `nvidia.com/gpu 1/2`."""
    devices, reserved = view.node.description.devices, view.reserved_devices
    kinds = sorted({*(group.kind for group in devices.groups), *reserved})
    return ", ".join(f"{kind} {reserved.get(kind, 0)}/{devices.offered(kind)}" for kind in kinds)


def _runtime(runtime: HostRuntime) -> str:
    if not runtime.is_portable:
        return runtime.name.value
    return f"portable, {common.age(runtime.updated) if runtime.updated else 'age unknown'}"


def _refresh_hint(views: Sequence[NodeView]) -> str:
    """Returns the advice to refresh outdated runtimes, or "" if there are none."""
    now = datetime.now(UTC)
    names = [v.node.spec.name for v in views if v.node.description.host_runtime.is_outdated(now)]
    if not names:
        return ""
    nodes = names[0] if len(names) == 1 else f"{len(names):,} nodes"
    return (
        f"the portable runtime of {nodes} is older than {host_runtimes.AGE_MAX.days} days; to "
        "install security updates, run: warren upgrade -e warren_runtime_refresh=true"
    )


def _port_conflict(port: HeldPort) -> str:
    name = f"port {port.port}/{port.protocol.value} of {port.service}"
    if port.ipv6_reason:
        return f"{name} is not served over IPv6: {port.ipv6_reason}"
    return f"{name} is in use by {port.holder}"
