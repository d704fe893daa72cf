"""`warren cluster`: manages the cluster and its join tokens."""

import argparse
import socket
from datetime import timedelta

from warren.cli import common, resources
from warren.cli.commands import (
    cluster_autolock,
    cluster_backup,
    cluster_lease,
    cluster_rebalance,
    cluster_update,
    snapshots,
    store,
)
from warren.cli.commands import node as nodes
from warren.cli.common import Options, Subparsers
from warren.cli.output import listing
from warren.model.clusters import CaPhase
from warren.model.manifest import parse_cluster, parse_node
from warren.model.nodes import NodeRole
from warren.model.stores import StoreEngine, StoreView
from warren.model.units import format_bytes_short, format_duration
from warren.model.views import CaRotationView, ClusterView, NodeView

MEMBER_HEADERS = (
    "MANAGER",
    "RAFT",
    "TERM",
    "COMMIT",
    "APPLIED",
    "LAG",
    "JOURNAL",
    "SNAPSHOT",
    "SYNC P50/P99",
    "ELECTIONS",
)
ETCD_HEADERS = {"RAFT": "ROLE", "JOURNAL": "LOG", "SYNC P50/P99": "WRITE P50/P99"}
"""The headers that differ on etcd, where managers have no journal of their own."""
ROLES = [role.value for role in NodeRole]


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `cluster` commands."""
    commands = common.add_group(subparsers, "cluster", "manage the cluster")
    parser = common.add_command(
        commands, shared, "info", "show a summary of the cluster and its managers", info
    )
    common.add_stale_option(parser)

    parser = common.add_command(commands, shared, "init", "create a cluster on this host", init)
    parser.add_argument(
        "--name", default="warren", metavar="CLUSTER", help="name of the cluster (default: warren)"
    )
    parser.add_argument(
        "--node-name", metavar="NODE", help="node name for this host (default: its hostname)"
    )
    parser.add_argument(
        "--role",
        action="append",
        default=[],
        choices=ROLES,
        help="role of this host (repeatable; default: both)",
    )
    parser.add_argument(
        "--mesh-network", metavar="CIDR", help="network for the nodes' mesh addresses"
    )
    parser.add_argument("--task-network", metavar="CIDR", help="network for task addresses")
    parser.add_argument(
        "--store",
        type=str.lower,
        choices=[engine.value for engine in StoreEngine],
        default="raft",
        help="storage engine; etcd requires /etc/warren/etcd.toml (default: raft)",
    )

    cluster_update.register(commands, shared)
    cluster_backup.register(commands, shared)
    snapshots.register_for_cluster(commands, shared)
    cluster_autolock.register(commands, shared)
    cluster_lease.register(commands, shared)
    cluster_rebalance.register(commands, shared)

    parser = common.add_command(
        commands,
        shared,
        "rotate-ca",
        "replace the cluster CA and all certificates that it issued",
        rotate_ca,
    )
    parser.add_argument(
        "--overlap",
        type=common.duration,
        default=timedelta(days=7),
        metavar="DURATION",
        help="time that users have to renew their certificates, which happens when they use the "
        "cluster (default: 7d)",
    )
    parser.add_argument(
        "--older-than",
        type=common.duration,
        default=timedelta(),
        metavar="DURATION",
        help="only rotate if the CA is at least this old (default: 0s)",
    )
    parser.add_argument(
        "--wait-timeout",
        type=common.duration,
        default=timedelta(minutes=15),
        metavar="DURATION",
        help="how long to wait for the rotation (default: 15m)",
    )
    common.add_dry_run_option(parser)

    tokens = common.add_group(commands, "join-token", "manage join tokens")
    parser = common.add_command(
        tokens, shared, "create", "create a join token and print it", create_token
    )
    parser.add_argument(
        "--role",
        choices=ROLES,
        default="worker",
        help="role that the token allows (default: worker)",
    )
    parser.add_argument(
        "--expires",
        type=common.duration,
        default=timedelta(hours=24),
        metavar="DURATION",
        help="how long the token is valid (default: 24h)",
    )
    parser = common.add_command(
        tokens, shared, "ls", "list join tokens (their values are not shown)", list_tokens
    )
    listing.add_options(parser, key="id")
    parser = common.add_command(tokens, shared, "rm", "revoke join tokens", remove_tokens)
    parser.add_argument("token", nargs="+", metavar="ID")
    common.add_dry_run_option(parser)


def info(options: Options) -> int:
    """Prints a summary of the cluster and a table of its managers."""
    from warren.model import cluster_warnings
    from warren.reports import cluster_reports

    with common.client(options) as client:
        view = client.get_cluster(stale=options.stale, members=True)
    if options.output != "table":
        return common.show_data(options, cluster_reports.cluster(view))
    storage = view.store or StoreView()
    renamed = ETCD_HEADERS if storage.engine is StoreEngine.ETCD else {}
    headers = [renamed.get(each, each) for each in MEMBER_HEADERS]
    common.print_fields(_summary_rows(view, storage))
    print()
    common.print_table(headers, [_member_row(each) for each in view.managers])
    store.print_endpoints(storage)
    for warning in cluster_warnings.of_cluster(view):
        common.print_stderr(f"warning: {warning}")
    return 0


def init(options: Options) -> int:
    """Creates a cluster with this host as its first manager."""
    from warren import config
    from warren.bootstrap.create import create_cluster
    from warren.drivers import mesh_key

    settings = {
        "name": options.name,
        "mesh_network": options.mesh_network,
        "task_network": options.task_network,
        "protect_nodes": True,
    }
    spec, _ = parse_cluster(settings)
    node, _ = parse_node(
        {
            "name": options.node_name or socket.gethostname().partition(".")[0].lower(),
            "roles": options.role or ROLES,
        }
    )
    configuration = config.load()
    membership = create_cluster(
        configuration,
        spec,
        node,
        mesh_key.public_key(configuration.mesh_key_path),
        store=StoreEngine(options.store),
    )
    line = f"{membership.cluster}: created, with {membership.name} as its first manager"
    common.show_result(options, {"name": membership.cluster, "manager": membership.name}, line)
    common.print_stderr(
        f"to start it, run: systemctl enable --now {nodes.systemd_units(membership.roles)}"
    )
    return 0


def rotate_ca(options: Options) -> int:
    """Starts a CA rotation and waits until it finishes or is only waiting for users."""
    from warren.client import rotations

    with common.client(options) as client:
        if options.dry_run:
            changed = client.rotate_ca(
                overlap=options.overlap, older_than=options.older_than, dry_run=True
            )
            line = "the CA would be replaced" if changed else "unchanged"
            return common.show_result(options, {"changed": changed}, line)
        changed = rotations.replace_ca(
            client,
            overlap=options.overlap,
            older_than=options.older_than,
            timeout=options.wait_timeout,
            on_progress=lambda line: common.print_text(options, line),
        )
        view = client.get_cluster()
    for warning in rotations.ca_warnings(view):
        common.print_stderr(f"warning: {warning}")
    line = "the CA was replaced" if changed else "unchanged"
    if view.ca_rotation is not None:
        line = "the old CA is removed after that; run warren cluster info to follow the progress"
    return common.show_result(
        options, {"changed": changed, "rotating": view.ca_rotation is not None}, line
    )


def create_token(options: Options) -> int:
    """Creates a join token and prints it. The value cannot be retrieved again."""
    from warren.reports import credential_reports

    with common.client(options) as client:
        created = client.create_join_token(NodeRole(options.role), options.expires)
    if options.output != "table":
        return common.show_data(options, credential_reports.join_token(created))
    print(created.token)
    return 0


def list_tokens(options: Options) -> int:
    """Lists join tokens."""
    from warren.reports import credential_reports

    with common.client(options) as client:
        tokens = client.list_join_tokens()
    rows = [
        (token.id, token.role.value, token.expires_at.isoformat(" ", "minutes")) for token in tokens
    ]
    data = [credential_reports.join_token(token) for token in tokens]
    return listing.show(options, data, ("ID", "ROLE", "EXPIRES"), rows)


def remove_tokens(options: Options) -> int:
    """Revokes join tokens."""
    with common.client(options) as client:
        known = (each.id for each in client.list_join_tokens())
        return resources.remove_listed(
            options, "join token", options.token, known, client.delete_join_token, done="{name}"
        )


def _member_row(view: NodeView) -> tuple[str, ...]:
    """Returns a manager's row in the table, with `-` for values that it did not report."""
    name, member = view.node.spec.name, view.member
    if member is None:
        return (name, "not a member", *["-"] * (len(MEMBER_HEADERS) - 2))
    role = "leader" if view.leader else "follower" if member.voter else "learner"
    if not member.answered:
        state = role if view.reachable else "unreachable"
        return (name, state, *["-"] * 3, str(member.lag), *["-"] * 4)
    p50, p99 = (time / timedelta(milliseconds=1) for time in (member.sync_p50, member.sync_p99))
    return (
        name,
        role,
        str(member.term),
        str(member.commit_index),
        str(member.applied_index),
        str(member.lag),
        format_bytes_short(member.journal_bytes),
        format_bytes_short(member.snapshot_bytes),
        f"{p50:.2f}/{p99:.2f} ms",
        str(member.elections_won),
    )


def _autolock_status(view: ClusterView) -> str:
    if not view.autolock:
        return "off"
    found = [(each.node.spec.name, each.member) for each in view.managers]
    locked = [name for name, member in found if member is not None and member.locked]
    unresponsive = [name for name, member in found if member is None or not member.answered]
    words = [f"locked: {', '.join(locked)}"] if locked else []
    words += [f"unknown: {', '.join(unresponsive)}"] if unresponsive else []
    return f"on, {'; '.join(words) or 'all managers are unlocked'}"


def _rotation_rows(rotation: CaRotationView | None) -> list[tuple[str, str]]:
    if rotation is None:
        return []
    match rotation.phase:
        case CaPhase.TRUST:
            text = f"distributing the new CA to nodes; remaining: {', '.join(rotation.nodes_left)}"
        case CaPhase.USERS:
            text = f"waiting for users to renew until {rotation.users_until:%Y-%m-%d %H:%M} UTC"
            if rotation.users_left:
                text += f"; remaining: {', '.join(rotation.users_left)}"
        case CaPhase.NODES:
            text = f"issuing new node certificates; remaining: {', '.join(rotation.nodes_left)}"
    return [("CA rotation", text)]


def _network_rows(view: ClusterView) -> list[tuple[str, str]]:
    spec = view.spec
    used = {each.network: f" ({each.used} of {each.capacity} used)" for each in view.networks}
    tasks = f"{', '.join(spec.task_networks)}, /{spec.task_subnet_prefix} per node"
    return [
        ("Mesh network", spec.mesh_network + used.get("mesh", "")),
        ("Task network", tasks + used.get("task", "")),
        ("VIP network", spec.vip_network + used.get("vip", "")),
    ]


def _backup_rows(view: ClusterView) -> list[tuple[str, str]]:
    if view.state_backup is None:
        return []
    summary = "age {}, tested {}".format(*snapshots.ages(view.state_backup))
    return [("State backup", view.state_backup.blocker or summary)]


def _summary_rows(view: ClusterView, storage: StoreView) -> list[tuple[str, str]]:
    managers = ", ".join(
        each.node.spec.name + ("" if each.reachable else " (unreachable)") for each in view.managers
    )
    return [
        ("Cluster", f"{view.spec.name} ({view.id})"),
        ("Leader", view.leader or "none"),
        ("Managers", managers),
        ("Nodes", f"{view.nodes_ready} of {view.nodes} ready"),
        *([("Silent nodes", view.silence or str(view.nodes_silent))] if view.nodes_silent else []),
        ("Autolock", _autolock_status(view)),
        *(("Sign-in", f"{each.name} ({each.issuer})") for each in view.spec.identity_providers),
        *_backup_rows(view),
        ("Services", f"{view.services} with {view.tasks_running} running tasks"),
        *_network_rows(view),
        ("Node down after", format_duration(view.spec.node_down_after)),
        *store.summary_rows(storage),
        ("Term, index", f"{view.term}, {view.index}"),
        ("CA", f"sha256:{view.ca_digest}"),
        *_rotation_rows(view.ca_rotation),
        ("Version", view.warren),
    ]
