"""Services: what the user declares.

A `ServiceSpec` is written by users alone; the system never edits it. Its task template is the part
that, when changed, makes a new revision; `replicas`, `ports` and `labels` change in place, and the
mode is for life.
Field names are those of the manifest and of the Ansible module.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, fields, replace
from datetime import datetime, timedelta
from enum import Enum
from operator import attrgetter
from typing import Annotated, NewType

from warren.model.checks import ExecCheck as ExecCheck
from warren.model.checks import HealthCheck as HealthCheck
from warren.model.checks import HttpCheck as HttpCheck
from warren.model.checks import TcpCheck as TcpCheck
from warren.model.constraints import (
    DNS_LABEL,
    DNS_NAME,
    HOST_NAME,
    ONE_LINE,
    STACK,
    VARIABLE,
    WHOLE_PATH,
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
)
from warren.model.jobs import Calendar, JobPolicy, RunState
from warren.model.meanings import Meaning
from warren.model.provenance import Provenance
from warren.model.rollouts import Rollout, UpdatePolicy
from warren.model.routes import Route
from warren.model.secrets import ConfigReference as ConfigReference
from warren.model.secrets import SecretReference as SecretReference
from warren.model.security import Security
from warren.model.units import Bytes as Bytes
from warren.model.volumes import MountSpec as MountSpec

Secret = NewType("Secret", str)
"""Text that is never shown: reads answer `(hidden)` instead."""

HIDDEN = "(hidden)"
ARCHITECTURE = Pattern(r"[a-z0-9_]+", "an architecture as images call it, such as amd64")
_SECRET_NAME = Pattern(rf"({DNS_LABEL.regex})?", "the name of a secret")


class Protocol(Enum):
    """Transport protocol of a port."""

    TCP = "tcp"
    UDP = "udp"


class PortMode(Enum):
    """MESH: every node answers and balances over all tasks. HOST: only a node that runs one."""

    MESH = "mesh"
    HOST = "host"


@dataclass(frozen=True, slots=True, kw_only=True)
class Port:
    """A port of the service's tasks. `published` 0 means: not published outside the cluster."""

    target: Annotated[int, Range(1, 65535)]
    published: Annotated[int, Range(0, 65535)] = 0
    protocol: Protocol = Protocol.TCP
    mode: PortMode = PortMode.MESH
    name: Annotated[str, Pattern(r"([a-z0-9]([a-z0-9-]*[a-z0-9])?)?", "a DNS label")] = ""


class ServiceMode(Enum):
    """REPLICATED: so many tasks, on whichever nodes. GLOBAL: one on each node that may have it.
    JOB: tasks with an end, in runs (`model/jobs.py`)."""

    REPLICATED = "replicated"
    GLOBAL = "global"
    JOB = "job"


class Priority(Enum):
    """Whose tasks get a place first, from the least important."""

    LOW = "low"
    NORMAL = "normal"
    HIGH = "high"


class Affinity(Enum):
    """NONE: each new connection to a virtual address goes to any task, by weight. SOURCE: those of
    one client address go to the same task, as long as the set of tasks stays the same."""

    NONE = "none"
    SOURCE = "source"


@dataclass(frozen=True, slots=True, kw_only=True)
class ResourceLimits:
    """Most that a task may use. Zero means: no limit."""

    memory: Bytes = Bytes(0)
    cpus: Annotated[float, Range(0, 1024)] = 0.0
    pids: Annotated[int, Range(0, 4_194_304)] = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class ResourceReservations:
    """What the scheduler sets aside for a task on its node."""

    memory: Bytes = Bytes(0)
    cpus: Annotated[float, Range(0, 1024)] = 0.0


@dataclass(frozen=True, slots=True, kw_only=True)
class Resources:
    """A reservation may not exceed its limit."""

    limits: ResourceLimits = ResourceLimits()
    reservations: ResourceReservations = ResourceReservations()


class RestartCondition(Enum):
    """When a task whose process ended is started again."""

    ANY = "any"
    ON_FAILURE = "on_failure"
    NONE = "none"


ENDLESS = timedelta(days=3650)
"""A window longer than any run of a job: what failed in it is never forgiven."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RestartPolicy:
    """Restart on the same node: wait `delay`, then twice that, … up to `max_delay`.

    `max_attempts` restarts within `window` and the task has failed for good; 0 means no end.
    A run that lasts longer than `window` clears the count and the delay.
    """

    condition: RestartCondition = RestartCondition.ANY
    delay: timedelta = timedelta(seconds=1)
    backoff: Annotated[float, Range(1, 10)] = 2.0
    max_delay: timedelta = timedelta(minutes=1)
    max_attempts: Annotated[int, Range(0, 1_000_000)] = 0
    window: timedelta = timedelta(minutes=10)


@dataclass(frozen=True, slots=True, kw_only=True)
class Placement:
    """Where tasks may run. A constraint reads `node.labels.zone == north`; what else it may say is
    in `model/node_constraints.py`. `max_per_node` 0: any."""

    constraints: tuple[str, ...] = ()
    max_per_node: Annotated[int, Range(0, 10_000)] = 0
    spread: tuple[str, ...] = ()
    """Properties of nodes, such as `node.labels.zone`, over whose values the tasks are divided
    evenly, level by level. A preference: what is full leaves its share to others."""
    pack: bool = False
    """Fill one node after another instead."""
    with_: tuple[Annotated[str, DNS_LABEL], ...] = ()
    """Services that have a task on the node. Manifests call it `with`, a keyword here."""
    apart_from: tuple[Annotated[str, DNS_LABEL], ...] = ()
    """Services that have none there. It holds for their tasks, too."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RegistryAuth:
    """Credentials for the image's registry. The password is never read back."""

    username: Annotated[str, NotEmpty(), ONE_LINE]
    password: Secret = field(repr=False)


class PullPolicy(Enum):
    """When the image is pulled before a start."""

    MISSING = "missing"
    ALWAYS = "always"
    NEVER = "never"


@dataclass(frozen=True, slots=True, kw_only=True)
class TaskTemplate:
    """The part of a service that makes a revision. Immutable once a task has it."""

    image: Annotated[str, ImageName()]
    command: tuple[str, ...] = ()
    args: tuple[str, ...] = ()
    env: Mapping[Annotated[str, VARIABLE], str] = field(default_factory=dict)
    user: Annotated[str, ONE_LINE, Account()] = ""
    working_dir: Annotated[str, ONE_LINE, WHOLE_PATH] = ""
    resources: Resources = Resources()
    restart: RestartPolicy = RestartPolicy()
    placement: Placement = Placement()
    pull: PullPolicy = PullPolicy.MISSING
    registry_auth: RegistryAuth | None = None
    """As it was stored by versions before `registry_secret`; not taken any more."""
    stop_signal: Annotated[str, Signal()] = ""
    """Empty: the image's. What versions before stored may be none; it counts as SIGTERM."""
    stop_grace_period: timedelta = timedelta(seconds=10)
    drain_delay: timedelta = timedelta(seconds=2)
    """Between the moment when no node sends new connections and the stop signal; only for
    services with ports."""
    health: HealthCheck | None = None
    secrets: tuple[SecretReference, ...] = ()
    configs: tuple[ConfigReference, ...] = ()
    registry_secret: Annotated[str, _SECRET_NAME] = ""
    """Name of the secret that the image is pulled with, in its newest version at each pull; see
    `model/registries.py` for what it holds. Empty: none."""
    mounts: tuple[MountSpec, ...] = ()
    shm_size: Bytes = Bytes(0)
    """Most that `/dev/shm` holds; 0: 64 MiB, as runtimes have it."""
    oom_score_adj: Annotated[
        int,
        Range(-1000, 1000),
        Meaning(
            "which tasks the kernel ends first when the host's memory runs out: the highest",
            since="0.2.0",
        ),
    ] = 0
    init: Annotated[
        bool,
        Meaning("reap processes that have lost their parent", since="0.2.0"),
    ] = False
    hostname: Annotated[
        str,
        OrNothing(DNS_LABEL),
        Meaning("what tasks call themselves, instead of web.1", since="0.2.0"),
    ] = ""
    extra_hosts: Annotated[
        Mapping[Annotated[str, DNS_NAME], Annotated[str, Address()]],
        Meaning("addresses by name, for the /etc/hosts of tasks", since="0.2.0"),
    ] = field(default_factory=dict)
    security: Annotated[Security, Meaning("what tasks may do", since="0.2.0")] = Security()
    architectures: Annotated[
        tuple[Annotated[str, ARCHITECTURE], ...],
        Meaning(
            "processors that the image has a build for, such as amd64; by default what its "
            "registry says when the image changes",
            since="0.2.0",
        ),
    ] = ()
    stack: Annotated[
        str,
        OrNothing(STACK),
        Meaning(
            "the application that it is a part of: its tasks find services of the same stack by "
            "short names, shop-db as db",
            since="0.2.0",
        ),
    ] = ""
    hostname_aliases: Annotated[
        tuple[Annotated[str, HOST_NAME], ...],
        Meaning("further names that each task resolves to its own address", since="0.2.0"),
    ] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class ServiceSpec(TaskTemplate):
    """A service as its user declares it. Written by users only."""

    name: Annotated[str, DNS_LABEL]
    mode: ServiceMode = ServiceMode.REPLICATED
    """For life."""
    replicas: Annotated[int, Range(0, 10_000)] = 1
    """Says nothing where the mode is GLOBAL or JOB."""
    ports: tuple[Port, ...] = ()
    affinity: Affinity = Affinity.NONE
    labels: Mapping[str, str] = field(default_factory=dict)
    update: UpdatePolicy | None = None
    """None: as the defaults of `UpdatePolicy` say."""
    resolve: Annotated[
        bool,
        Meaning(
            "asks the registry for the digest of the image's tag at each apply, and runs that",
            since="0.2.0",
        ),
    ] = False
    allow_from: tuple[Annotated[str, Caller()], ...] = ()
    """Services and networks that may call it, besides itself and nodes; published ports answer
    these networks only. Empty: as the cluster's `default_access` says."""
    priority: Annotated[
        Priority, Meaning("whose tasks get a place first when there is little room", since="0.2.0")
    ] = Priority.NORMAL
    preempts: Annotated[
        bool,
        Meaning(
            "a task that finds no place may take that of tasks with a lower priority", since="0.2.0"
        ),
    ] = False
    job: Annotated[JobPolicy | None, Meaning("how a service of mode job runs", since="0.2.0")] = (
        None
    )
    """None unless the mode is JOB, and then never: one says the other."""
    routes: Annotated[
        tuple[Route, ...],
        Meaning("hosts and paths whose requests edge nodes pass to the service", since="0.2.0"),
    ] = ()
    aliases: Annotated[
        tuple[Annotated[str, Alias()], ...],
        Meaning("further names by which tasks of the same stack find it", since="0.2.0"),
    ] = ()
    open_ports: Annotated[
        bool,
        Meaning(
            "every port of its virtual address leads to its tasks, not just those in ports",
            since="0.2.0",
        ),
    ] = False

    def __post_init__(self) -> None:
        if self.job is None and self.mode is ServiceMode.JOB:
            object.__setattr__(self, "job", JobPolicy())
        elif self.job is not None and self.mode is ServiceMode.REPLICATED:
            object.__setattr__(self, "mode", ServiceMode.JOB)

    @property
    def is_global(self) -> bool:
        """Each of its slots is a node."""
        return self.mode is ServiceMode.GLOBAL

    @property
    def is_job(self) -> bool:
        """It has tasks only while it runs."""
        return self.mode is ServiceMode.JOB

    @property
    def receives(self) -> bool:
        """Others connect to its tasks by way of the cluster."""
        return bool(self.ports) or self.open_ports

    @property
    def policy(self) -> UpdatePolicy:
        """How the next revision comes into use."""
        return self.update or UpdatePolicy()


@dataclass(frozen=True, slots=True, kw_only=True)
class Revision:
    """One immutable version of a service's task template, kept so that it can come back."""

    number: int
    template: TaskTemplate
    created_at: datetime
    completed_at: datetime | None = None
    """When a rollout to it was last complete."""
    reason: str = ""
    """Why the last rollout to it was rolled back; empty: it was not."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Run:
    """One run of a job. What came of it is written here when it ends, and is final; until then all
    its tasks are kept, and say how far it is."""

    number: int
    """From 1, in the order in which they began; given once."""
    key: str
    """What asked for it: the same never begins another."""
    revision: int
    policy: JobPolicy
    """The job's when it began."""
    template: TaskTemplate | None = None
    """Of its tasks; None once it has ended."""
    env: Mapping[str, str] = field(default_factory=dict)
    """Of this run only, besides those of the service."""
    args: tuple[str, ...] = ()
    """Of this run only, instead of those of the service. Empty: the service's."""
    scheduled_at: datetime | None = None
    """None: somebody asked for it."""
    started_at: datetime
    started_by: str = ""
    """Who asked for it."""
    state: RunState = RunState.RUNNING
    ended_at: datetime | None = None
    reason: str = ""
    """One line: why it failed or was cancelled."""
    successes: int = 0
    """Slots whose task has succeeded. Written at its end, like all that follows."""
    failures: int = 0
    """Of all its tasks."""
    exit_code: int | None = None
    """Of the last process that failed; 0 where the run succeeded."""
    last_log: str = ""
    """The last line of that process."""
    rounds: int = 0
    """How many times it was given tasks."""

    @property
    def live(self) -> bool:
        """It has not ended."""
        return self.state is RunState.RUNNING


@dataclass(frozen=True, slots=True, kw_only=True)
class Service:
    """A service as it is stored. `spec` by users; all else by the replicated state's `apply`.

    A rollback puts the template of an earlier revision back into the spec: that is a user's order,
    too, given there and then or by `update.on_failure`.
    """

    spec: ServiceSpec
    version: int
    """Log index of the last change of `spec`: what `expected_version` is compared with."""
    revision: int
    """Counts changes of the task template, from 1."""
    created_at: datetime
    updated_at: datetime
    removing: bool = False
    """The user deleted it; it goes when its last task has stopped."""
    vip: str = ""
    """Virtual address, for life. Empty until the leader has given one."""
    revisions: tuple[Revision, ...] = ()
    """By number, the current one too. Empty until there is a second."""
    last_revision: int = 0
    """The highest number given so far, if rollouts gave any: no number is given twice."""
    rollouts: tuple[Rollout, ...] = ()
    """The newest few, by age. Only the last may be live."""
    runs: tuple[Run, ...] = ()
    """Of a job: those that go on, and the newest few that have ended, by number."""
    last_run: int = 0
    """The highest number that a run was given."""
    calendar: Calendar | None = None
    """Of a job with a schedule that is not paused."""
    provenance: Provenance | None = None

    @property
    def rollout(self) -> Rollout | None:
        """The newest one, which may have ended."""
        return self.rollouts[-1] if self.rollouts else None

    @property
    def live_rollout(self) -> Rollout | None:
        """The one that is under way."""
        newest = self.rollout
        return newest if newest is not None and newest.live else None

    @property
    def last_finished_run(self) -> Run | None:
        """The newest kept run that succeeded or failed. A cancelled run has no result."""
        results = (RunState.SUCCEEDED, RunState.FAILED)
        return next((run for run in reversed(self.runs) if run.state in results), None)

    @property
    def live_runs(self) -> tuple[Run, ...]:
        """Those that go on, by number."""
        return tuple(run for run in self.runs if run.live)


_TEMPLATE_FIELDS = tuple(field.name for field in fields(TaskTemplate))
_template_values = attrgetter(*_TEMPLATE_FIELDS)


def template_of(spec: ServiceSpec) -> TaskTemplate:
    """The task template within a service's spec."""
    return TaskTemplate(**dict(zip(_TEMPLATE_FIELDS, _template_values(spec), strict=True)))


def with_template(spec: ServiceSpec, template: TaskTemplate) -> ServiceSpec:
    """The spec with another task template, and all else as it was."""
    return replace(spec, **dict(zip(_TEMPLATE_FIELDS, _template_values(template), strict=True)))


def same_template(one: ServiceSpec, other: ServiceSpec) -> bool:
    """Both make the same revision."""
    return bool(_template_values(one) == _template_values(other))
