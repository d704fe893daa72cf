"""Defines the API's responses: stored objects together with derived status.

The managers compute views on each read (`core/views/object_views.py`) and never store them.
"""

from collections.abc import Mapping
from dataclasses import field
from datetime import datetime, timedelta

from warren.model.autoscaling import AutoscaleStatus
from warren.model.backups import BackupView
from warren.model.clusters import CaPhase, ClusterSpec
from warren.model.nodes import Node, NodeMesh, NodeRole, NodeState
from warren.model.notifications import ReceiverView
from warren.model.records import dataclass
from warren.model.rollouts import Pin, Rollout, Strategy
from warren.model.secrets import ConfigSpec, FileImportView, KeyLock, SecretSpec
from warren.model.services import Bytes, Revision, Run, Service, ServiceMode, ServiceSpec
from warren.model.stack_settings import StackUsage
from warren.model.stores import StoreView
from warren.model.tasks import Task
from warren.model.volumes import DataState, Volume, VolumeCopy, VolumeSpec, VolumeUsage


@dataclass(frozen=True, slots=True, kw_only=True)
class ServiceStatus:
    """The convergence status of a service. All counts are numbers of tasks."""

    desired: int
    running: int
    """The ready tasks of any revision: running, healthy if there is a check, and on a node that
    is not silent.
    """
    up_to_date: int
    """The ready tasks of the current revision."""
    failing: int
    """The current revision's desired tasks that crash or are unhealthy, plus permanently failed
    ones. If all tasks of a service with ports have completed, they count too.
    """
    converged: bool
    """True if `desired` tasks of the current revision are ready or complete, and there are no
    others.
    """
    converged_since: datetime | None = None
    """The start of the most recently started task, or the end of the last one, while converged."""
    reason: str = ""
    """The one-line reason why the service has not converged."""
    warnings: tuple[str, ...] = ()
    """The problems that do not stop the service, such as a published port in use on a host."""
    complete: int = 0
    """The tasks of the current revision that completed and are not replaced."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FailingTask:
    """A failing task of the new revision."""

    name: str
    task_id: str
    node: str
    message: str
    """The description of the failure, with a count such as `(3 times)`."""
    last_log: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class RolloutView:
    """A rollout with its observed progress. All counts except `replicas` are numbers of tasks."""

    service: str
    rollout: Rollout
    image_before: str = ""
    image_after: str = ""
    replicas: int = 0
    tasks_new: int = 0
    """The desired tasks of the new revision, of which `ready_new` are ready."""
    ready_new: int = 0
    tasks_old: int = 0
    ready_old: int = 0
    served: int = 0
    """The number of slots with a ready task, which is the available capacity."""
    min_healthy: int = 0
    """The minimum number of slots that the rollout keeps available."""
    weight: int | None = None
    """The new revision's current percentage of the traffic, or None if no task is ready."""
    waiting_for: str = ""
    """A one-line description of what must happen next."""
    until: datetime | None = None
    """The time at which the wait ends, if it depends only on time."""
    deadline: datetime | None = None
    """The time at which the revision fails unless the rollout makes progress."""
    failing: tuple[FailingTask, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class RevisionView:
    """A retained revision and its status."""

    revision: Revision
    current: bool = False
    """True if this is the service's desired revision."""
    tasks: int = 0
    """The number of desired tasks of this revision."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ServiceHistory:
    """A service's retained revisions and recent rollouts, both newest first."""

    service: str
    revisions: tuple[RevisionView, ...] = ()
    rollouts: tuple[Rollout, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class PlanMove:
    """The change to one slot in one step of a plan.

    `node` is the node of the new task, and `from_node` that of the old one. Either may be empty.
    """

    slot: int
    node: str = ""
    from_node: str = ""
    action: str = ""
    """The action to take.

    - `start`: start a task next to the old ones, or in an empty slot.
    - `replace`: start the new task, then stop the old one.
    - `stop_first`: stop the old task, then start the new one.
    - `stop`: only stop a task.
    - `wait`: the task cannot be placed.
    """
    message: str = ""
    """The reason for a `wait`, or the tasks that the new one preempts."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PlanStep:
    """The moves of a plan that happen together."""

    title: str
    """A title: `batch 1`, `step 1`, `new set`, `smoke check`, `switch`, `finish` or `old set`."""
    weight: int | None = None
    """The new revision's percentage of the traffic after this step, if traffic is split."""
    moves: tuple[PlanMove, ...] = ()
    served: int = 0
    """The lowest number of slots with a ready task during this step."""
    waits_for: str = ""
    """The condition for the next step, such as `2m`, `promote` or `smoke check`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RolloutPlan:
    """The predicted steps of a rollout, assuming that all new tasks start successfully."""

    strategy: Strategy
    from_revision: int
    to_revision: int
    replicas: int
    steps: tuple[PlanStep, ...] = ()
    lowest: int = 0
    """The lowest number of slots with a ready task during the rollout."""
    min_healthy: int = 0
    room: str = ""
    """A capacity summary, such as `CPUs 2 of 4, memory 1 GiB of 6 GiB free on 4 nodes: enough`."""
    enough: bool = True
    """True if there is capacity for every task of the rollout."""
    blocks: tuple[str, ...] = ()
    """The problems that would keep the rollout from finishing."""
    pin: Pin | None = None
    """The clients that reach the new tasks from the start."""
    mode: ServiceMode = ServiceMode.REPLICATED
    """The service's mode. With GLOBAL, each slot stands for the node in its move."""
    job_before: str = ""
    """The job that must succeed before any task changes."""
    job_after: str = ""
    """The job that runs when all tasks have changed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Change:
    """A human-readable difference between two specs. Secrets appear as `(hidden)`."""

    path: str
    before: str
    after: str


@dataclass(frozen=True, slots=True, kw_only=True)
class RolloutActed:
    """The result of promote, pause, resume, abort or rollback, or of a dry run."""

    changed: bool
    view: RolloutView
    plan: tuple[str, ...] = ()
    """The plan, for a rollback to an earlier revision and for every dry run."""
    warnings: tuple[str, ...] = ()
    """The problems that a rollback leaves behind, such as a caller that is locked out."""
    changes: tuple[Change, ...] = ()
    """The changes to the service's spec, for an abort or a rollback."""
    exposure: tuple[str, ...] = ()
    """What the change makes reachable or readable."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ServiceView:
    """A service with its tasks: first the desired ones by slot, then the history, newest first."""

    service: Service
    status: ServiceStatus
    tasks: tuple[Task, ...] = ()
    node_names: tuple[str, ...] = ()
    """The node name of each task, in the order of `tasks`.

    It is empty for an unassigned task, and `(removed node <id>)` if the node has left the cluster.
    """
    rollout: RolloutView | None = None
    """The latest rollout, even if it has finished."""
    autoscale: AutoscaleStatus | None = None
    """The latest evaluation of an autoscaled service. Only the leader has one."""
    fails_over_to: tuple[str, ...] = ()
    """The peers of the import that has the service's name, in order of preference."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RunView:
    """A job run with its remaining tasks, sorted by slot."""

    service: str
    run: Run
    """The run. While it is in progress, `successes` and `failures` are the counts so far."""
    running: int = 0
    """The number of running tasks."""
    waiting_for: str = ""
    """A one-line description of what blocks the run or is failing in it."""
    tasks: tuple[Task, ...] = ()
    node_names: tuple[str, ...] = ()
    """The node name of each task, as in `ServiceView`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RunActed:
    """The result of `run` or `cancel`, or of a dry run."""

    changed: bool
    view: RunView
    warnings: tuple[str, ...] = ()
    """The warnings of admission policies about the run's `env` and `args`."""
    plan: tuple[str, ...] = ()
    """The tasks that start and stop, for a dry run."""


@dataclass(frozen=True, slots=True, kw_only=True)
class MemberView:
    """The status of a manager as a member of the replicated log."""

    node_id: str
    voter: bool = False
    """True if the manager counts toward the quorum. False while catching up, or after a
    demotion.
    """
    answered: bool = False
    """True if the manager responded. Otherwise only `lag`, which comes from the leader, is
    known.
    """
    term: int = 0
    last_index: int = 0
    """The index of the last entry in its log."""
    commit_index: int = 0
    applied_index: int = 0
    lag: int = 0
    """The number of entries by which it trails the leader, as the leader sees it."""
    snapshot_index: int = 0
    snapshot_bytes: int = 0
    journal_bytes: int = 0
    sync_p50: timedelta = timedelta()
    """The median duration of the last 1,000 journal syncs."""
    sync_p99: timedelta = timedelta()
    elections_won: int = 0
    """The number of elections won since the daemon started."""
    locked: bool = False
    """True if the manager cannot decrypt secrets until it is unlocked."""


@dataclass(frozen=True, slots=True, kw_only=True)
class MoveView:
    """A task whose replacement is on another node."""

    service: str
    task: str
    source: str
    """The name of the task's current node."""
    target: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Rebalanced:
    """The moves that rebalance tasks across nodes. In a dry run, they are only planned."""

    budget: int
    """The maximum number of moves."""
    moves: tuple[MoveView, ...] = ()
    waiting: tuple[str, ...] = ()
    """The reasons why some nodes are not considered yet."""
    warnings: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Departure:
    """The remaining tasks of a service on a node that should no longer run tasks."""

    service: str
    tasks: int
    """The number of tasks, including those that are stopping."""
    reason: str = ""
    """The condition that the first of these tasks is waiting for."""
    volume: str = ""
    """Set instead of `service` for a volume that the drain has yet to move.

    A pushed image that has yet to be copied has only a `reason`.
    """


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeView:
    """A node with a summary of its tasks."""

    node: Node
    leader: bool = False
    reachable: bool = False
    """True if the node is in Raft contact with the leader. It applies only to managers."""
    tasks: int = 0
    """The number of desired tasks."""
    reserved_cpus: float = 0.0
    reserved_memory: Bytes = Bytes(0)
    member: MemberView | None = None
    """The Raft status of a manager, if it was requested (`GetClusterRequest.members`)."""
    departures: tuple[Departure, ...] = ()
    """The tasks that remain on a draining node, by service."""
    conditions_stale: bool = False
    """True if the worker is not connected, or its last report of conditions is not stored yet."""
    reserved_devices: Mapping[str, int] = field(default_factory=dict)
    """The number of devices that tasks have reserved, by kind."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CaRotationView:
    """The progress of a CA rotation, with the nodes and users that it is waiting for."""

    phase: CaPhase
    since: datetime
    """The time at which the current phase started."""
    users_until: datetime
    nodes_left: tuple[str, ...] = ()
    """The names of the nodes that have not applied the current step yet."""
    users_left: tuple[str, ...] = ()
    """The names of the users who have no certificate from the new CA yet."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NetworkUsage:
    """The usage of one of the cluster's networks."""

    network: str
    """`mesh`, `task` (including the extra task networks) or `vip`."""
    used: int
    capacity: int
    """The number of nodes that the network has room for. For `vip`, the number of services."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterView:
    """A summary of the cluster."""

    id: str
    spec: ClusterSpec
    version: int
    created_at: datetime
    leader: str = ""
    """The name of the leader."""
    managers: tuple[NodeView, ...] = ()
    nodes: int = 0
    nodes_ready: int = 0
    services: int = 0
    tasks_running: int = 0
    term: int = 0
    index: int = 0
    ca_digest: str = ""
    """The hexadecimal SHA-256 of the CA certificate (DER)."""
    warren: str = ""
    """The version of the responding manager."""
    autolock: bool = False
    """True if a manager stays locked after a start until it is given the passphrase."""
    ca_rotation: CaRotationView | None = None
    ca_peerings_left: tuple[str, ...] = ()
    """The peers that dial this cluster and have no certificate from its newest CA."""
    commands_version: int = 0
    """The newest command set that all managers support. Leaders before version 6 report 0."""
    nodes_silent: int = 0
    """The number of ready nodes whose heartbeats are overdue, and that the leader waits for."""
    silence: str = ""
    """The reason why the leader waits for silent nodes, or empty if there are none."""
    networks: tuple[NetworkUsage, ...] = ()
    """The usage of the networks. Managers of older releases report none."""
    network_warnings: tuple[str, ...] = ()
    """The problems of the networks that need an operator, such as a nearly full task network."""
    store: StoreView | None = None
    """The storage engine. Managers of older releases report none, and always use Raft."""
    image_warnings: tuple[str, ...] = ()
    """The pushed images that have too few copies."""
    receivers: tuple[ReceiverView, ...] = ()
    """The notification channels, followed by the heartbeat."""
    identity_warnings: tuple[str, ...] = ()
    """The certificates of tasks that were not renewed, and the problems of the identity CA."""
    state_backup: BackupView | None = None
    restored_at: datetime | None = None
    """The time of a restore that no operator has confirmed with a take-over yet."""
    quotas: tuple[StackUsage, ...] = ()
    """The usage and the quota of each configured stack."""


@dataclass(frozen=True, slots=True, kw_only=True)
class MeshLink:
    """The mesh path from one node to another, as measured by the source."""

    source: str
    """The name of the source node. `target` is a node name too."""
    target: str
    reachable: bool = False
    latency: timedelta = timedelta()
    """The shortest of several round-trip times, or 0 if the target is unreachable."""
    mtu: int = 0
    """The size of the largest packet that gets through."""
    handshake_age: timedelta | None = None
    """The time since the last WireGuard handshake, or None if there has been none."""
    endpoint: str = ""
    """The endpoint that packets to the target are sent to."""
    received_bytes: int = 0
    sent_bytes: int = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class MeshNodeView:
    """The mesh status of a node."""

    name: str
    mesh: NodeMesh
    state: NodeState
    mtu: int = 0
    """The MTU that the node's underlay allows, or 0 if unknown."""
    trouble: str = ""
    """The reason why the node has no measurements."""


@dataclass(frozen=True, slots=True, kw_only=True)
class MeshView:
    """The mesh, measured between all pairs of nodes or a sample of them.

    Nodes are sorted by name, and links by source and then target.
    """

    mtu: int
    """The MTU that all nodes use."""
    nodes: tuple[MeshNodeView, ...] = ()
    links: tuple[MeshLink, ...] = ()
    sampled: bool = False
    """True if the cluster is too large to probe all links, so `links` is a sample."""
    skipped: tuple[str, ...] = ()
    """The nodes that probed no peers, because their agents are too old to probe a sample."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ServiceApplied:
    """The result of applying a service, or of a dry run."""

    changed: bool
    before: ServiceSpec | None
    after: ServiceSpec
    changes: tuple[Change, ...] = ()
    plan: tuple[str, ...] = ()
    """The lines that describe the task changes, with their slots, nodes and order."""
    version: int = 0
    revision: int = 0
    rollout: str = ""
    """The ID of the rollout that the change started or that is in progress, or empty for none."""
    rollout_plan: RolloutPlan | None = None
    """The structured form of `plan`, if the change starts a rollout."""
    warnings: tuple[str, ...] = ()
    """The dependencies that a dry run assumed but that do not exist yet."""
    exposure: tuple[str, ...] = ()
    """What the change makes reachable or readable."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SecretVersionView:
    """A version of a secret, without its value."""

    number: int
    created_at: datetime
    size: int
    services: tuple[str, ...] = ()
    """The services that use this version or could roll back to it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SecretView:
    """A secret as it is returned by reads."""

    spec: SecretSpec
    version: int
    created_at: datetime
    updated_at: datetime
    versions: tuple[SecretVersionView, ...]
    """The versions, sorted by number, so the latest is last. An imported secret has an empty
    version 0 until its first value arrives.
    """
    services: tuple[str, ...] = ()
    """The services that need the secret. It cannot be removed while there are any."""
    imported: FileImportView | None = None
    owner: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class SecretKeysView:
    """The status of the secret encryption keys, without any key material."""

    id: str
    """The ID of the newest key-encryption key."""
    created_at: datetime
    versions: int
    """The total number of versions of all secrets."""
    left: int
    """The number of keys that are still wrapped by an older key, during a rotation."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ManagerLock:
    """The autolock status of a manager."""

    name: str
    answered: bool
    """True if the manager responded. Otherwise `locked` is unknown."""
    locked: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class AutolockView:
    """The autolock setting, and the managers that are locked."""

    cluster_id: str
    lock: KeyLock | None = None
    """The lock, or None if autolock is off. It cannot decrypt anything without the passphrase."""
    managers: tuple[ManagerLock, ...] = ()
    """The managers, sorted by name."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ConfigVersionView:
    """A version of a config."""

    number: int
    created_at: datetime
    data: bytes = field(repr=False)
    services: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class ConfigView:
    """A config as it is returned by reads."""

    spec: ConfigSpec
    version: int
    created_at: datetime
    updated_at: datetime
    versions: tuple[ConfigVersionView, ...]
    services: tuple[str, ...] = ()
    imported: FileImportView | None = None
    owner: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class SecretApplied:
    """The result of applying a secret, or of a dry run."""

    changed: bool
    before: SecretSpec | None
    after: SecretSpec
    changes: tuple[Change, ...] = ()
    version: int = 0
    number: int = 0
    """The number of the latest version."""
    rollouts: Mapping[str, str] = field(default_factory=dict)
    """The IDs of the rollouts that the new version starts, by service."""
    warnings: tuple[str, ...] = ()
    exposure: tuple[str, ...] = ()
    """What the change makes reachable or readable."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ConfigApplied:
    """The result of applying a config, or of a dry run."""

    changed: bool
    before: ConfigSpec | None
    after: ConfigSpec
    changes: tuple[Change, ...] = ()
    version: int = 0
    number: int = 0
    rollouts: Mapping[str, str] = field(default_factory=dict)
    data_before: bytes = field(default=b"", repr=False)
    data_after: bytes = field(default=b"", repr=False)
    warnings: tuple[str, ...] = ()
    exposure: tuple[str, ...] = ()
    """What the change makes reachable or readable."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeImage:
    """An image on a node."""

    id: str
    names: tuple[str, ...] = ()
    size: int = 0
    """The download size in bytes. The unpacked image is larger."""
    last_used: datetime
    """The time at which a container of the image was last seen, or else when the image was seen."""
    kept_for: str = ""
    """The reason why the image is retained, or empty if it can be pruned."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeImages:
    """The images on a node. For a prune, these are the images that were or would be removed."""

    node: str
    images: tuple[NodeImage, ...] = ()
    disk_total: int = 0
    disk_available: int = 0
    """The free bytes on the disk that holds the images."""
    freed: int = 0
    """The number of bytes that a prune made available."""
    trouble: str = ""
    """The reason why the node did not respond, or did not complete the request."""


@dataclass(frozen=True, slots=True, kw_only=True)
class VolumeView:
    """A volume with its users and its size."""

    volume: Volume
    services: tuple[str, ...] = ()
    """The sorted names of the services that use the volume, and so prevent its removal."""
    tasks: tuple[str, ...] = ()
    """The names of the tasks that currently mount the volume."""
    usage: VolumeUsage | None = None
    """The usage from the node, or None if it was not queried, did not respond, or has no data
    yet.
    """
    trouble: str = ""
    """The reason why no task can use the volume now, and how to fix it."""
    node_left: bool = False
    """True if the volume is on a node that is no longer in the cluster."""
    backup: BackupView | None = None
    """The backups that the volume can be restored from, if it has any settings for that."""

    @property
    def data_missing(self) -> bool:
        """True if the volume has held data, and its node lacks the data or has left."""
        volume = self.volume
        return volume.data is DataState.MISSING or (self.node_left and volume.has_held_data)

    @property
    def copies(self) -> tuple[VolumeCopy, ...]:
        """The directories on any node that may have the missing data."""
        return self.volume.copies


@dataclass(frozen=True, slots=True, kw_only=True)
class VolumeApplied:
    """The result of applying a volume, or of a dry run."""

    changed: bool
    before: VolumeSpec | None
    after: VolumeSpec
    changes: tuple[Change, ...] = ()
    version: int = 0
    warnings: tuple[str, ...] = ()
    plan: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class JoinTokenView:
    """A join token without its secret. `token` is set only in the response that creates it."""

    id: str
    role: NodeRole
    created_at: datetime
    expires_at: datetime
    token: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class BackupHead:
    """The header of a backup. It is readable without the passphrase, so it contains no secrets."""

    cluster: str
    """The cluster's name."""
    cluster_id: str
    created_at: datetime
    index: int
    """The index of the backed-up state, which includes every command up to that index."""
    nodes: int
    services: int
    commands_version: int
    """The newest command set version that the manager which made the backup supported."""
    warren: str
    """The Warren version of that manager."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LogLine:
    """A line of task output, without its newline."""

    task_id: str
    time: datetime
    stderr: bool
    line: bytes
    revision: int = 0
    """The task's revision, or 0 if the manager runs an older release."""
    notice: str = ""
    """A message from the manager. If it is set, this object is not a line of task output."""
