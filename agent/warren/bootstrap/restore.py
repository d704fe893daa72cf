"""Restores a cluster from a backup, with this host as its first manager.

The cluster keeps its ID, settings, services and secrets. It keeps its CA if root made the backup;
otherwise it gets a new CA, and its users need new certificates.

Every host gets a new node ID, so that stale data on an old host's disk can never rejoin. A host
that returns under its old name keeps its mesh addresses, labels and availability. All other nodes
are dropped. All tasks are marked as lost, so the services are scheduled again.

Join tokens are not restored, because they may have leaked since. The secret that managers share is
replaced. Peerings are paused, and so are scheduled backups and the heartbeat.
"""

import shutil
import uuid
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path

from warren.bootstrap import backups, founding, join, node_files
from warren.bootstrap.create import NODE_ID_DIGITS, check_host, new_id
from warren.bootstrap.node_files import Membership, NodeCredentials
from warren.config import Config
from warren.core.assignments import assignment
from warren.core.cluster import allocator
from warren.core.federation import lifecycle
from warren.core.volumes import volume_data
from warren.files import write_atomic
from warren.model.clusters import Cluster
from warren.model.errors import FailedPrecondition, InvalidInput, WarrenError
from warren.model.nodes import Node, NodeDescription, NodeMesh, NodeRole, NodeSpec, NodeStatus
from warren.model.pushed_images import PushedImage
from warren.model.services import Secret
from warren.model.stores import StoreEngine
from warren.model.tasks import Task, TaskState
from warren.model.views import BackupHead
from warren.model.volumes import DataState, Volume
from warren.pki import certificates
from warren.pki.certificates import ClusterCa
from warren.state import mesh_index, versions
from warren.state.cluster import ClusterState
from warren.store import idempotency
from warren.store.raft import rebuild
from warren.store.raft.disks import RealDisk
from warren.store.raft.journal import JournalIdentity
from warren.store.seeds import LogSeed
from warren.store.store import snapshot_chunks


@dataclass(frozen=True, slots=True, kw_only=True)
class Host:
    """A host that will be in the restored cluster."""

    name: str
    roles: tuple[NodeRole, ...]
    public_key: str
    """The host's WireGuard public key."""
    address: str
    """The host's underlay address."""
    public_address: str = ""


def restore_cluster(
    config: Config,
    archive: Path,
    passphrase: Secret,
    founder: str,
    hosts: Sequence[Host],
    *,
    store: StoreEngine = StoreEngine.RAFT,
) -> Membership:
    """Restores a cluster with this host, named `founder` in `hosts`, as its first manager.

    Raises AlreadyExists if the host is already in a cluster, and InvalidInput if the backup is
    invalid.
    """
    node_files.require_not_member(config)
    checked, backed_up = backups.read(archive, passphrase)
    head = checked.head
    if head.commands_version > versions.COMMANDS_VERSION:
        raise FailedPrecondition(
            f"the backup was created by Warren {head.warren}; restore it with that version or newer"
        )
    now = datetime.now(UTC)
    backed_up = volume_data.with_records(_with_ca(backed_up, now))
    # The first context is issued before any worker has described its host.
    hosts = [
        replace(each, public_address=config.public_address) if each.name == founder else each
        for each in hosts
    ]
    state = restored_state(backed_up, hosts, now, lambda: new_id(NODE_ID_DIGITS))
    cluster, node = _cluster(state), state.node_named(founder)
    if node is None or NodeRole.MANAGER not in node.spec.roles:
        raise InvalidInput("must be one of the hosts and have the manager role", path="name")
    check_host(config, node.spec)
    managers = (assignment.manager_address(cluster.spec, node),)
    membership = node_files.membership_of(node, cluster.id, cluster.spec, managers)
    credentials = _credentials(cluster, node, now)
    gone, files, store_file = sorted(backed_up.nodes), {}, b""
    if store is StoreEngine.ETCD:
        store_file = founding.create_in_etcd(config, membership, _snapshot(state), gone).to_bytes()
    else:
        files = _log_files(config, membership, state, gone=gone)
    mark = config.state_dir / node_files.RESTORED_MARK
    write_atomic(mark, f"{identity_of(head)}\n".encode())
    node_files.install(config, membership, credentials, files, store_file)
    return membership


def responding_managers(state: ClusterState, addresses: Sequence[str] = ()) -> tuple[str, ...]:
    """Returns the addresses at which a manager of the backed-up cluster still responds.

    It probes the old managers' addresses and `addresses`. Any server with a certificate of the
    cluster counts, even without a quorum, because it may regain one. The cluster is recognized by
    its ID, because the CA may have been rotated since the backup.
    """
    cluster = _cluster(state)
    hosts = [node.description for node in state.managers()]
    known = (address for each in hosts for address in (each.address, each.public_address))
    candidates = tuple(dict.fromkeys(each for each in (*known, *addresses) if each))

    def responds(address: str) -> bool:
        try:
            chain = join.served_chain(f"{address}:{cluster.spec.join_port}")
        except WarrenError:
            return False
        return any(certificates.cluster_id_from_der(each) == cluster.id for each in chain)

    with ThreadPoolExecutor(max_workers=16) as pool:
        found = list(pool.map(responds, candidates))
    return tuple(address for address, alive in zip(candidates, found, strict=True) if alive)


def identity_of(head: BackupHead) -> str:
    """Returns a string that identifies a backup, and stays the same in a re-encrypted copy."""
    return f"{head.cluster_id} {head.index} {head.created_at:%Y-%m-%dT%H:%M:%S.%fZ}"


def restored_state(
    before: ClusterState, hosts: Sequence[Host], now: datetime, new_node_id: Callable[[], str]
) -> ClusterState:
    """Returns the initial state of the restored cluster. It is pure except for `new_node_id`."""
    cluster = _cluster(before)
    index = before.index + 1
    kept = [before.node_named(host.name) for host in hosts]
    used = mesh_index.reserve(mesh_index.MeshIndex(), [node.mesh for node in kept if node])
    nodes = {}
    for host, old in zip(hosts, kept, strict=True):
        if old is not None:
            address, subnet = old.mesh.address, old.mesh.subnet
        else:
            address, subnet = allocator.allocate_mesh(cluster.spec, used)
        mesh = NodeMesh(
            public_key=host.public_key,
            endpoint=f"{host.address}:{cluster.spec.mesh_port}",
            address=address,
            subnet=subnet,
        )
        if old is None:
            used = mesh_index.reserve(used, [mesh])
        spec = old.spec if old is not None else NodeSpec(name=host.name)
        node = Node(
            id=new_node_id(),
            version=index,
            spec=replace(spec, roles=host.roles),
            description=NodeDescription(address=host.address, public_address=host.public_address),
            mesh=mesh,
            status=NodeStatus(since=now),
            joined_at=now,
        )
        nodes[node.id] = node
    return replace(
        before,
        index=index,
        cluster=replace(cluster, restored_at=now),
        nodes=nodes,
        tasks=_mark_tasks_lost(before, now, index),
        tokens={},
        peerings=lifecycle.restored(before),
        volumes=_reassign_volumes(before, nodes.values()),
        images=_restored_images(before),
    )


def _with_ca(state: ClusterState, now: datetime) -> ClusterState:
    """Creates a new CA if the backup has no CA key, and drops the credentials of the old CA.

    Without its key, the old CA cannot sign anything.
    """
    cluster = _cluster(state)
    if cluster.ca_key:
        return state
    ca = certificates.create_ca(cluster.id, cluster.spec.name, now)
    cluster = replace(cluster, ca_certificate=ca.certificate, ca_key=ca.key, ca_rotation=None)
    return replace(state, cluster=cluster, accesses={})


def _reassign_volumes(before: ClusterState, nodes: Iterable[Node]) -> dict[str, Volume]:
    """Assigns each volume to the new node that has its old node's name, and probably its disk.

    If there is no such node, the volume stays assigned to the old node until it is released.
    """
    ids = {node.spec.name: node.id for node in nodes}
    found = {}
    for name, volume in before.volumes.items():
        is_unchecked = volume.is_directory and volume.data is DataState.PRESENT
        data = DataState.PRESUMED if is_unchecked else volume.data
        found[name] = replace(volume, node_id=ids.get(volume.node_name, volume.node_id), data=data)
    return found


def _restored_images(before: ClusterState) -> dict[str, PushedImage]:
    """Returns the images without holders. Each node reports its copies when it has joined.

    An image may have been named or used since the backup, so none is left for automatic removal.
    """
    return {
        digest: replace(
            image,
            names=image.names or (f"restored:{image.short_digest}",),
            holders=(),
            leftovers=(),
        )
        for digest, image in before.images.items()
        if not image.removing
    }


def _mark_tasks_lost(before: ClusterState, now: datetime, index: int) -> dict[str, Task]:
    tasks = {}
    for task in before.tasks.values():
        if task.node_id and not task.status.state.terminal:
            status = replace(
                task.status,
                state=TaskState.LOST,
                since=now,
                message="its host was replaced when the cluster was restored",
                address="",
            )
            task = replace(task, status=status, version=index)
        tasks[task.id] = task
    return tasks


def _cluster(state: ClusterState) -> Cluster:
    assert state.cluster is not None, "checked when the backup was read"
    return state.cluster


def _credentials(cluster: Cluster, node: Node, now: datetime) -> NodeCredentials:
    ca = ClusterCa(cluster_id=cluster.id, certificate=cluster.ca_certificate, key=cluster.ca_key)
    key = certificates.new_key()
    certificate = certificates.sign_node(
        ca,
        certificates.signing_request(key, node.spec.name),
        node_id=node.id,
        name=node.spec.name,
        roles=[role.value for role in node.spec.roles],
        now=now,
    )
    return NodeCredentials(ca_certificate=cluster.ca_certificate, certificate=certificate, key=key)


def _snapshot(state: ClusterState) -> Iterable[bytes]:
    return idempotency.first_snapshot(snapshot_chunks(state), versions.version_of(state))


def _log_files(
    config: Config, membership: Membership, state: ClusterState, *, gone: Sequence[str]
) -> dict[str, bytes]:
    """Returns the files of a new log whose initial state is `state`."""
    directory = config.state_dir / ".restoring"
    shutil.rmtree(directory, ignore_errors=True)
    disk = RealDisk(directory)
    try:
        rebuild.create_from_seed(
            disk,
            JournalIdentity(cluster_id=membership.cluster_id, node_id=membership.node_id),
            LogSeed.single(membership.node_id, membership.raft_address, _snapshot(state), gone),
            new_disk_id=uuid.uuid4().hex,
        )
        return {name: disk.read(name) for name in disk.names()}
    finally:
        disk.close()
        shutil.rmtree(directory, ignore_errors=True)


# These names were released and remain as aliases.
living = responding_managers
