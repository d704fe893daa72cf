"""Defines services, with their specs, revisions and job runs.

Only users write a `ServiceSpec`, except that `autoscale` hands `replicas` over to the autoscaler.
Changing the task template creates a new revision. Fields such as `replicas`, `ports` and `labels`
change in place, and the mode is immutable.

The field names are the same as in manifests and in the Ansible module.
"""

from collections.abc import Mapping
from dataclasses import field, fields, replace
from datetime import datetime, timedelta
from enum import Enum
from operator import attrgetter
from typing import Annotated, NewType

from warren.model.autoscaling import AutoscalePolicy, ScalingStep
from warren.model.backups import BackupPolicy
from warren.model.checks import ExecCheck as ExecCheck
from warren.model.checks import HealthCheck as HealthCheck
from warren.model.checks import HttpCheck as HttpCheck
from warren.model.checks import TcpCheck as TcpCheck
from warren.model.constraints import (
    ABSOLUTE_PATH,
    DNS_LABEL,
    DNS_NAME,
    HOST_NAME,
    ONE_LINE,
    ONE_OR_MORE,
    STACK,
    VARIABLE,
    Account,
    Address,
    Alias,
    Caller,
    ImageName,
    NotEmpty,
    OrNothing,
    Pattern,
    Range,
    Signal,
    WithPlaceholders,
)
from warren.model.dependencies import Dependency
from warren.model.field_docs import FieldDoc
from warren.model.identities import IdentitySettings
from warren.model.jobs import Calendar, JobPolicy, OneOff, RunState
from warren.model.provenance import Provenance
from warren.model.proxies import AppProtocol, MtlsMode, ProxySettings, TrafficPolicy
from warren.model.records import dataclass
from warren.model.resources import ResourceLimits as ResourceLimits
from warren.model.resources import ResourceReservations as ResourceReservations
from warren.model.resources import Resources as Resources
from warren.model.rollouts import Rollout, RolloutState, Strategy, UpdateOrder, UpdatePolicy
from warren.model.routes import Route
from warren.model.secrets import ConfigReference as ConfigReference
from warren.model.secrets import SecretReference as SecretReference
from warren.model.security import Security
from warren.model.sidecars import ARCHITECTURE as ARCHITECTURE
from warren.model.sidecars import Sidecar
from warren.model.units import Bytes as Bytes
from warren.model.volumes import MountSpec as MountSpec

Secret = NewType("Secret", str)
"""A string that is never displayed. Reads return `(hidden)` instead."""

HIDDEN = "(hidden)"
_SECRET_NAME = Pattern(rf"({DNS_LABEL.regex})?", "a secret name")


class Protocol(Enum):
    """The transport protocol of a port."""

    TCP = "tcp"
    UDP = "udp"


class PortMode(Enum):
    """MESH publishes on every node and balances over all tasks; HOST only on nodes with a task."""

    MESH = "mesh"
    HOST = "host"


@dataclass(frozen=True, slots=True, kw_only=True)
class Port:
    """A port of the service's tasks, or a range of ports.

    If `published` is 0, it is not exposed outside the cluster.
    """

    target: Annotated[int, Range(1, 65535)]
    published: Annotated[int, Range(0, 65535)] = 0
    protocol: Protocol = Protocol.TCP
    mode: PortMode = PortMode.MESH
    name: Annotated[str, Pattern(r"([a-z0-9]([a-z0-9-]*[a-z0-9])?)?", "a DNS label")] = ""
    target_end: Annotated[int, Range(0, 65535)] = 0
    """The last port of a range that starts at `target`, or 0 for a single port. The published
    range starts at `published` and has the same size.
    """
    address: Annotated[str, OrNothing(Address())] = ""
    """The only node address on which the port is published, or empty for all but loopback."""
    app_protocol: AppProtocol = AppProtocol.TCP
    """The protocol that proxies speak on the port. `protocol: http` in a manifest sets it."""

    @property
    def count(self) -> int:
        """The number of ports, which is 1 unless this is a range."""
        return max(self.target_end - self.target, 0) + 1


class NetworkMode(Enum):
    """CLUSTER gives each task its own network namespace; HOST uses the namespace of the node."""

    CLUSTER = "cluster"
    HOST = "host"


class ServiceMode(Enum):
    """Determines which tasks a service has.

    REPLICATED has a fixed number of tasks on any nodes. GLOBAL has one task on each eligible node.
    JOB has tasks that run to completion (`model/jobs.py`).
    """

    REPLICATED = "replicated"
    GLOBAL = "global"
    JOB = "job"


class Priority(Enum):
    """The scheduling priority of a service's tasks, from lowest to highest."""

    LOW = "low"
    NORMAL = "normal"
    HIGH = "high"


class SlotOrder(Enum):
    """The order in which scaling starts and stops a service's slots.

    With ORDERED, a slot starts when all lower ones are ready, and stops when all higher ones have.
    """

    PARALLEL = "parallel"
    ORDERED = "ordered"


class Affinity(Enum):
    """The session affinity of a virtual IP.

    With NONE, each new connection goes to any task, by weight. With SOURCE, connections from one
    client address go to the same task for as long as the set of tasks is unchanged.
    """

    NONE = "none"
    SOURCE = "source"


class RestartCondition(Enum):
    """The condition under which a task is restarted after its process exits."""

    ANY = "any"
    ON_FAILURE = "on_failure"
    NONE = "none"


ENDLESS = timedelta(days=3650)
"""A restart window that is longer than any job run, so that failures never expire."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RestartPolicy:
    """The policy for restarting a task on the same node, with backoff from `delay` to `max_delay`.

    After `max_attempts` restarts within `window`, the task fails permanently; 0 means no limit. A
    process that runs for longer than `window` resets the count and the delay.
    """

    condition: RestartCondition = RestartCondition.ANY
    delay: timedelta = timedelta(seconds=1)
    backoff: Annotated[float, Range(1, 10)] = 2.0
    max_delay: timedelta = timedelta(minutes=1)
    max_attempts: Annotated[int, Range(0, 1_000_000)] = 0
    window: timedelta = timedelta(minutes=10)


@dataclass(frozen=True, slots=True, kw_only=True)
class Placement:
    """The rules for where tasks may run. A `max_per_node` of 0 means no limit.

    A constraint looks like `node.labels.zone == north`; `model/node_constraints.py` has the syntax.
    """

    constraints: tuple[str, ...] = ()
    max_per_node: Annotated[int, Range(0, 10_000)] = 0
    spread: tuple[str, ...] = ()
    """The node properties, such as `node.labels.zone`, to spread tasks over evenly, level by level.

    This is a preference: when the nodes with one value are full, the others take their share.
    """
    pack: bool = False
    """True to fill one node after another instead of spreading."""
    with_: tuple[Annotated[str, DNS_LABEL], ...] = ()
    """The services that must have a task on the node. The manifest key is `with`."""
    apart_from: tuple[Annotated[str, DNS_LABEL], ...] = ()
    """The services that must not have a task on the node. The rule applies in both directions."""
    ranking: Annotated[str, OrNothing(DNS_LABEL)] = ""
    """The name of the ranking whose scores and exclusions new tasks follow, or empty for none."""
    ranking_required: bool = False
    """True if new tasks wait while the ranking is missing or has expired."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RegistryAuth:
    """The credentials for the image's registry. The password cannot be read back."""

    username: Annotated[str, NotEmpty(), ONE_LINE]
    password: Secret = field(repr=False)


class PullPolicy(Enum):
    """Determines when the image is pulled before a task starts."""

    MISSING = "missing"
    ALWAYS = "always"
    NEVER = "never"


@dataclass(frozen=True, slots=True, kw_only=True)
class TaskTemplate:
    """The part of a service that defines a revision. A task's template is immutable."""

    image: Annotated[str, ImageName()]
    command: tuple[str, ...] = ()
    args: tuple[str, ...] = ()
    env: Mapping[Annotated[str, VARIABLE], str] = field(default_factory=dict)
    user: Annotated[str, ONE_LINE, Account()] = ""
    working_dir: Annotated[str, ONE_LINE, ABSOLUTE_PATH] = ""
    resources: Resources = Resources()
    restart: RestartPolicy = RestartPolicy()
    placement: Placement = Placement()
    pull: PullPolicy = PullPolicy.MISSING
    registry_auth: RegistryAuth | None = None
    """The credentials stored by versions before `registry_secret`. New values are not accepted."""
    stop_signal: Annotated[str, Signal()] = ""
    """The stop signal, or empty for the image's. An invalid one from an older version means
    SIGTERM.
    """
    stop_grace_period: timedelta = timedelta(seconds=10)
    drain_delay: timedelta = timedelta(seconds=2)
    """The delay between the removal from load balancing on all nodes and the stop signal.

    It applies only to services with ports.
    """
    health: HealthCheck | None = None
    secrets: tuple[SecretReference, ...] = ()
    configs: tuple[ConfigReference, ...] = ()
    registry_secret: Annotated[str, _SECRET_NAME] = ""
    """The name of the secret for pulling the image, or empty for none.

    Each pull uses the latest version. `model/registries.py` describes the format.
    """
    mounts: tuple[MountSpec, ...] = ()
    shm_size: Bytes = Bytes(0)
    """The size of `/dev/shm`, or 0 for the runtime's default of 64 MiB."""
    oom_score_adj: Annotated[
        int,
        Range(-1000, 1000),
        FieldDoc(
            "adjustment of the OOM score; when the host runs out of memory, the kernel kills the "
            "task with the highest score first",
            since="0.2.0",
        ),
    ] = 0
    init: Annotated[
        bool,
        FieldDoc("reap orphaned processes", since="0.2.0"),
    ] = False
    hostname: Annotated[
        str,
        OrNothing(WithPlaceholders(DNS_LABEL)),
        FieldDoc("host name of the tasks, instead of the task name such as web.1", since="0.2.0"),
    ] = ""
    extra_hosts: Annotated[
        Mapping[Annotated[str, DNS_NAME], Annotated[str, Address()]],
        FieldDoc(
            "extra entries for the tasks' /etc/hosts, as addresses by host name", since="0.2.0"
        ),
    ] = field(default_factory=dict)
    security: Annotated[
        Security, FieldDoc("privileges and security settings of the tasks", since="0.2.0")
    ] = Security()
    architectures: Annotated[
        tuple[Annotated[str, ARCHITECTURE], ...],
        FieldDoc(
            "CPU architectures that the image is built for, such as amd64; by default read from "
            "the registry when the image changes",
            since="0.2.0",
        ),
    ] = ()
    pushed: Annotated[
        bool,
        FieldDoc(
            "require an image that was pushed to the cluster; Warren sets it for every such image",
            since="0.3.0",
        ),
    ] = False
    stack: Annotated[
        str,
        OrNothing(STACK),
        FieldDoc(
            "stack that the service belongs to; its tasks resolve services in the same stack by "
            "their short names, such as db for shop-db",
            since="0.2.0",
        ),
    ] = ""
    hostname_aliases: Annotated[
        tuple[Annotated[str, HOST_NAME], ...],
        FieldDoc("additional names that each task resolves to its own address", since="0.3.0"),
    ] = ()
    network_mode: Annotated[
        NetworkMode,
        FieldDoc(
            "network of the tasks: cluster gives each task its own address, and host uses the "
            "network of the node, if the node allows that",
            since="0.3.0",
        ),
    ] = NetworkMode.CLUSTER
    sidecars: Annotated[
        tuple[Sidecar, ...],
        FieldDoc(
            "additional containers of each task, which start in this order before the service's "
            "own container and share its address",
            since="0.3.0",
        ),
    ] = ()
    stateful: Annotated[
        bool,
        FieldDoc(
            "give each slot a stable identity, with one task at a time, DNS names that resolve "
            "before the task is healthy, and per-slot volumes",
            since="0.3.0",
        ),
    ] = False
    placeholders: Annotated[
        bool,
        FieldDoc(
            "replace placeholders such as $(WARREN_SLOT) in command, args, env and hostname",
            since="0.3.0",
        ),
    ] = False
    host_pid: Annotated[
        bool,
        FieldDoc(
            "share the PID namespace of the node, if the node allows privileged tasks",
            since="0.3.0",
        ),
    ] = False
    host_ipc: Annotated[
        bool,
        FieldDoc(
            "share the IPC namespace and /dev/shm of the node, if the node allows privileged tasks",
            since="0.3.0",
        ),
    ] = False
    identity: Annotated[
        IdentitySettings | None,
        FieldDoc(
            "give each task a short-lived X.509 certificate in /run/warren/identity; true, or a "
            "mapping of settings",
            since="0.3.0",
        ),
    ] = None
    proxy: Annotated[
        ProxySettings | None,
        FieldDoc(
            "give each task a sidecar proxy for mutual TLS and traffic policies; true, or a "
            "mapping of settings",
            since="0.3.0",
        ),
    ] = None
    one_off: OneOff | None = None
    """The settings of a job that `warren compose run` has created."""

    @property
    def has_identity(self) -> bool:
        """True if each task gets a certificate, for itself or for its proxy."""
        return self.identity is not None or self.proxy is not None


@dataclass(frozen=True, slots=True, kw_only=True)
class ServiceSpec(TaskTemplate):
    """The desired state of a service. Written by users only."""

    name: Annotated[str, DNS_LABEL]
    mode: ServiceMode = ServiceMode.REPLICATED
    """The mode, which is immutable."""
    replicas: Annotated[int, Range(0, 10_000)] = 1
    """The number of tasks. It is ignored for GLOBAL and JOB. The autoscaler may write it."""
    ports: tuple[Port, ...] = ()
    affinity: Affinity = Affinity.NONE
    labels: Mapping[str, str] = field(default_factory=dict)
    update: UpdatePolicy | None = None
    """The rollout settings, or None for the defaults of `UpdatePolicy`."""
    resolve: Annotated[
        bool,
        FieldDoc(
            "resolve the image's tag to a digest at each apply, and run that digest",
            since="0.2.0",
        ),
    ] = False
    allow_from: tuple[Annotated[str, Caller()], ...] = ()
    """The services and networks that may connect, besides the service itself and nodes.

    Published ports accept only these networks. If empty, the cluster's `default_access` applies.
    """
    priority: Annotated[
        Priority,
        FieldDoc(
            "scheduling priority; when resources are scarce, tasks with a higher priority are "
            "placed first",
            since="0.2.0",
        ),
    ] = Priority.NORMAL
    preempts: Annotated[
        bool,
        FieldDoc(
            "allow a task that cannot be placed to evict tasks with a lower priority", since="0.2.0"
        ),
    ] = False
    job: Annotated[
        JobPolicy | None, FieldDoc("settings for a service with mode job", since="0.2.0")
    ] = None
    """The job settings, which are set if and only if the mode is JOB. Each implies the other."""
    routes: Annotated[
        tuple[Route, ...],
        FieldDoc(
            "hosts and paths whose requests the ingress nodes forward to the service", since="0.2.0"
        ),
    ] = ()
    aliases: Annotated[
        tuple[Annotated[str, Alias()], ...],
        FieldDoc(
            "additional DNS names by which tasks in the same stack resolve the service",
            since="0.2.0",
        ),
    ] = ()
    open_ports: Annotated[
        bool,
        FieldDoc(
            "forward every port of the virtual IP to the tasks, not only those listed in ports",
            since="0.2.0",
        ),
    ] = False
    depends_on: Annotated[
        tuple[Dependency, ...],
        FieldDoc(
            "services to wait for before the first start and before each rollout, as a list or "
            "a mapping by name, as in Compose",
            since="0.3.0",
        ),
    ] = ()
    slot_order: Annotated[
        SlotOrder,
        FieldDoc(
            "whether slots start all at once, or each when the lower ones are ready; ordered also "
            "scales down one slot at a time",
            since="0.3.0",
        ),
    ] = SlotOrder.PARALLEL
    autoscale: Annotated[
        AutoscalePolicy | None,
        FieldDoc("adjust the number of replicas to the load, between min and max", since="0.3.0"),
    ] = None
    mtls: Annotated[
        MtlsMode,
        FieldDoc(
            "whether other services may also connect without mutual TLS (permissive), or only "
            "with it (strict); requires proxy",
            since="0.3.0",
        ),
    ] = MtlsMode.PERMISSIVE
    traffic_policy: Annotated[
        TrafficPolicy | None,
        FieldDoc(
            "timeout, retries, circuit breaker and concurrency limit for calls to the service; "
            "requires proxy",
            since="0.3.0",
        ),
    ] = None
    export_to: Annotated[
        tuple[Annotated[str, DNS_LABEL], ...],
        ONE_OR_MORE,
        FieldDoc("the peered clusters that may call the service, by peering name", since="0.3.0"),
    ] = ()
    keep_image_volumes: Annotated[
        bool | None,
        FieldDoc(
            "give each slot a volume for every unmounted path that the image declares as a volume",
            since="0.4.0",
        ),
    ] = None
    """None means false, except for a Compose service of an earlier release, where the leader sets
    it.
    """
    disposable_paths: Annotated[
        tuple[Annotated[str, ONE_LINE, ABSOLUTE_PATH], ...],
        FieldDoc(
            "the image's volumes whose data may be discarded when a task is replaced", since="0.4.0"
        ),
    ] = ()
    slot_backup: Annotated[
        BackupPolicy | None,
        FieldDoc("scheduled backups of the volumes of the service's slots", since="0.4.0"),
    ] = None

    def __post_init__(self) -> None:
        if self.job is None and self.mode is ServiceMode.JOB:
            object.__setattr__(self, "job", JobPolicy())
        elif self.job is not None and self.mode is ServiceMode.REPLICATED:
            object.__setattr__(self, "mode", ServiceMode.JOB)

    @property
    def is_global(self) -> bool:
        """True if the service has one slot for each node."""
        return self.mode is ServiceMode.GLOBAL

    @property
    def is_job(self) -> bool:
        """True if the service is a job, which has tasks only during a run."""
        return self.mode is ServiceMode.JOB

    @property
    def max_replicas(self) -> int:
        """The most replicas that the service can get without another request."""
        return max(self.replicas, self.autoscale.max if self.autoscale is not None else 0)

    @property
    def receives(self) -> bool:
        """True if the cluster forwards connections to the service's tasks."""
        return bool(self.ports) or self.open_ports

    @property
    def policy(self) -> UpdatePolicy:
        """The effective update policy for the next rollout."""
        policy = self.update or UpdatePolicy()
        if self.stateful:  # A slot never has two tasks.
            return replace(policy, strategy=Strategy.ROLLING, order=UpdateOrder.STOP_FIRST)
        return policy


@dataclass(frozen=True, slots=True, kw_only=True)
class Revision:
    """An immutable version of a service's task template, retained for rollbacks."""

    number: int
    template: TaskTemplate
    created_at: datetime
    completed_at: datetime | None = None
    """The time at which a rollout to this revision last completed."""
    reason: str = ""
    """The reason why the last rollout to this revision was rolled back, or empty if it was not."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Run:
    """A single run of a job.

    Its result is written here when it finishes, and is final. Until then, all its tasks are
    retained and show its progress.
    """

    number: int
    """The run number, which starts at 1, follows the start order, and is never reused."""
    key: str
    """The idempotency key. The same key never starts a second run."""
    revision: int
    policy: JobPolicy
    """The job's policy at the time when the run started."""
    template: TaskTemplate | None = None
    """The template of the run's tasks, or None once the run has finished."""
    env: Mapping[str, str] = field(default_factory=dict)
    """The environment variables for this run, in addition to the service's."""
    args: tuple[str, ...] = ()
    """The arguments for this run, or empty to use the service's."""
    scheduled_at: datetime | None = None
    """The scheduled time, or None if the run was started on request."""
    started_at: datetime
    started_by: str = ""
    """The user who requested the run."""
    state: RunState = RunState.RUNNING
    ended_at: datetime | None = None
    reason: str = ""
    """The one-line reason why the run failed or was canceled."""
    successes: int = 0
    """The number of slots that succeeded. This and the next three fields are written at the end."""
    failures: int = 0
    """The total number of failures across all tasks."""
    exit_code: int | None = None
    """The exit code of the last failed process, or 0 if the run succeeded."""
    last_log: str = ""
    """The last log line of that process."""
    rounds: int = 0
    """The number of times that tasks were added to the run."""

    @property
    def live(self) -> bool:
        """True if the run has not finished."""
        return self.state is RunState.RUNNING


@dataclass(frozen=True, slots=True, kw_only=True)
class Service:
    """A service as it is stored. Users write `spec`, and `apply` writes everything else.

    A rollback restores an earlier revision's template in the spec. That counts as a user's change
    too, requested either directly or through `update.on_failure`.
    """

    spec: ServiceSpec
    version: int
    """The log index of the last change to `spec`, which `expected_version` is compared with."""
    revision: int
    """The current revision number. It starts at 1, and changes with the task template."""
    created_at: datetime
    updated_at: datetime
    removing: bool = False
    """True if the user removed the service. It is deleted once its last task has stopped."""
    vip: str = ""
    """The immutable virtual IP, or empty until the leader has assigned one."""
    revisions: tuple[Revision, ...] = ()
    """The retained revisions by number, including the current one. Empty until there are two."""
    last_revision: int = 0
    """The highest revision number that a rollout has used, so that no number is reused."""
    rollouts: tuple[Rollout, ...] = ()
    """The most recent rollouts, oldest first. Only the last can be live."""
    runs: tuple[Run, ...] = ()
    """A job's live runs and its most recent finished ones, sorted by number."""
    last_run: int = 0
    """The highest run number used so far."""
    calendar: Calendar | None = None
    """The schedule status, if the service is a job with a schedule that is not paused."""
    provenance: Provenance | None = None
    last_scaling: ScalingStep | None = None
    """The autoscaler's latest step, which changed `spec.replicas` but not `version`."""
    autoscale_problem: str = ""
    """The reason why a metric has been missing for some time. Written by the autoscaler."""
    stopped: bool = False
    """True if a user has stopped the service. It then has no slots, and a job has no schedule."""
    started_at: datetime | None = None
    """The time at which a user last started the service after a stop."""

    @property
    def has_slots(self) -> bool:
        """False if all tasks must stop, whatever the spec says."""
        return not (self.removing or self.stopped)

    @property
    def rollout(self) -> Rollout | None:
        """The latest rollout, which may have finished."""
        return self.rollouts[-1] if self.rollouts else None

    @property
    def lost_proxy(self) -> bool:
        """True if a rollback has left the service without the proxy of another revision."""
        if self.spec.proxy is not None:
            return False
        proxied = {each.number for each in self.revisions if each.template.proxy is not None}
        for each in reversed(self.rollouts):
            if each.lost_proxy or (proxied and (each.backwards or each.rollback)):
                return True
            # The rollback still counts after a rotation that could not record it during an upgrade.
            is_unrelated = proxied and proxied.isdisjoint((each.from_revision, each.to_revision))
            if each.state is RolloutState.COMPLETE and not is_unrelated:
                break
        return False

    @property
    def live_rollout(self) -> Rollout | None:
        """The rollout in progress, if any."""
        newest = self.rollout
        return newest if newest is not None and newest.live else None

    @property
    def last_finished_run(self) -> Run | None:
        """The latest retained run that succeeded or failed. A canceled run has no result."""
        results = (RunState.SUCCEEDED, RunState.FAILED)
        return next((run for run in reversed(self.runs) if run.state in results), None)

    @property
    def live_runs(self) -> tuple[Run, ...]:
        """The runs in progress, sorted by number."""
        return tuple(run for run in self.runs if run.live)


_TEMPLATE_FIELDS = tuple(field.name for field in fields(TaskTemplate))
_template_values = attrgetter(*_TEMPLATE_FIELDS)


def template_of(spec: ServiceSpec) -> TaskTemplate:
    """Returns the task template part of a service's spec."""
    return TaskTemplate(**dict(zip(_TEMPLATE_FIELDS, _template_values(spec), strict=True)))


def with_template(spec: ServiceSpec, template: TaskTemplate) -> ServiceSpec:
    """Returns the spec with its task template replaced."""
    return replace(spec, **dict(zip(_TEMPLATE_FIELDS, _template_values(template), strict=True)))


def same_template(one: ServiceSpec, other: ServiceSpec) -> bool:
    """Returns True if both specs have the same task template."""
    return bool(_template_values(one) == _template_values(other))
