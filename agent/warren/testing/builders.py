"""Builds model objects for tests, with defaults for everything that a test does not specify.

A test passes only the values that matter to it: `a_task(slot=2)`, `a_node("w1")`, `a_state(...)`.
All times are offsets from `NOON`, so that failures are easy to read.
"""

import base64
import hashlib
from collections.abc import Callable, Iterable, Mapping
from dataclasses import fields, replace
from datetime import UTC, datetime, timedelta
from typing import Any

from warren.core.certificates.requirements import secret_for_host
from warren.model.accesses import Access, AccessRole
from warren.model.certificates import Certificate, CertificateFacts
from warren.model.clusters import Cluster, ClusterSpec, JoinToken
from warren.model.conditions import ConditionState, NodeCondition, Subsystem
from warren.model.features import ALL_FEATURES
from warren.model.floating_addresses import FloatingAddress
from warren.model.host_runtimes import HostRuntime, RuntimeName
from warren.model.jobs import Calendar, JobPolicy, RunState
from warren.model.leases import Lease
from warren.model.nodes import (
    Availability,
    Node,
    NodeDescription,
    NodeMesh,
    NodeRole,
    NodeSpec,
    NodeState,
    NodeStatus,
)
from warren.model.rankings import Ranking, RankingSpec
from warren.model.rollouts import Rollout, UpdatePolicy
from warren.model.routes import NamedRoute, StoredRoute
from warren.model.secrets import (
    ConfigSpec,
    ConfigVersion,
    SecretSpec,
    SecretVersion,
    VersionedConfig,
    VersionedSecret,
    WrappedKey,
)
from warren.model.security import Allowances
from warren.model.services import (
    Bytes,
    Revision,
    Run,
    Secret,
    Service,
    ServiceMode,
    ServiceSpec,
    template_of,
)
from warren.model.tasks import DesiredState, Task, TaskState, TaskStatus
from warren.model.volumes import MountSpec, Volume, VolumeSpec
from warren.state.cluster import ClusterState

NOON = datetime(2026, 6, 1, 12, tzinfo=UTC)
GIB = 2**30


def at(seconds: float) -> datetime:
    """Returns the time that is `seconds` after NOON."""
    return NOON + timedelta(seconds=seconds)


def counting_ids() -> Callable[[], str]:
    """Returns a deterministic `new_id` function that yields `00001`, `00002` and so on."""
    count = 0

    def new_id() -> str:
        nonlocal count
        count += 1
        return f"{count:05}"

    return new_id


def a_cluster(**settings: Any) -> Cluster:
    """Builds a cluster whose nodes are down after 6 s. `settings` are fields of its spec."""
    return Cluster(
        id="c1",
        spec=ClusterSpec(**{"node_down_after": timedelta(seconds=6), **settings}),
        created_at=NOON,
        ca_certificate="-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n",
        ca_key=Secret("key"),
    )


def a_mesh_key(seed: str) -> str:
    """Returns a deterministic public key for the seed. It has no known private key."""
    return base64.b64encode(hashlib.sha256(seed.encode()).digest()).decode()


def a_portable_runtime(updated: datetime = NOON) -> HostRuntime:
    """Builds a portable runtime."""
    return HostRuntime(name=RuntimeName.PORTABLE, id="1a2b3c4d5e6f", updated=updated)


def a_condition(subsystem: str, state: str = "ok", message: str = "") -> NodeCondition:
    """Builds a node condition that has been in this state since NOON."""
    return NodeCondition(
        subsystem=Subsystem(subsystem), state=ConditionState(state), since=NOON, message=message
    )


def a_node(
    name: str = "w1",
    *,
    number: int | None = None,
    state: NodeState = NodeState.READY,
    availability: Availability = Availability.ACTIVE,
    roles: tuple[NodeRole, ...] = (NodeRole.WORKER,),
    labels: Mapping[str, str] | None = None,
    cpus: float = 4.0,
    memory: int = 4 * GIB,
    architecture: str = "x86_64",
    os: str = "",
    kernel: str = "",
    volume_drivers: tuple[str, ...] = ("local",),
    bind_paths: tuple[str, ...] = (),
    allows: Allowances | None = None,
    host_runtime: HostRuntime | None = None,
    message: str = "",
    edge: bool = False,
    silent_since: datetime | None = None,
    features: tuple[str, ...] = ALL_FEATURES,
) -> Node:
    """Builds a ready worker with 4 CPUs and 4 GiB. Its ID is its name; `number` sets addresses."""
    digits = "".join(character for character in name if character.isdigit())
    number = number if number is not None else int(digits or 0)
    return Node(
        id=name,
        spec=NodeSpec(
            name=name, roles=roles, labels=labels or {}, availability=availability, edge=edge
        ),
        description=NodeDescription(
            address=f"192.0.2.{number}",
            cpus=cpus,
            memory=Bytes(memory),
            architecture=architecture,
            os=os,
            kernel=kernel,
            volume_drivers=volume_drivers,
            bind_paths=bind_paths,
            allows=allows or Allowances(),
            host_runtime=host_runtime or HostRuntime(),
            features=features,
        ),
        mesh=NodeMesh(
            public_key=a_mesh_key(name),
            endpoint=f"192.0.2.{number}:51820",
            address=f"10.86.0.{number}",
            subnet=f"10.88.{number}.0/24",
        ),
        status=NodeStatus(state=state, since=NOON, message=message, silent_since=silent_since),
        joined_at=NOON,
    )


def a_floating_node(name: str = "w1", **report: Any) -> Node:
    """Builds an ingress node with this report on the floating address 192.0.2.100."""
    node = a_node(name, edge=True)
    reports = (FloatingAddress(**{"address": "192.0.2.100", "since": NOON, **report}),)
    return replace(node, description=replace(node.description, floating_addresses=reports))


def a_spec(name: str = "web", **values: Any) -> ServiceSpec:
    """Builds a service spec with an image."""
    return ServiceSpec(**{"name": name, "image": f"registry.example/{name}:1", **values})


def a_service(
    name: str = "web", *, revision: int = 1, removing: bool = False, **values: Any
) -> Service:
    """Builds a stored service. `values` are fields of its spec."""
    return Service(
        spec=a_spec(name, **values),
        version=1,
        revision=revision,
        created_at=NOON,
        updated_at=NOON,
        removing=removing,
    )


def an_update(
    name: str = "web",
    *,
    revision: int = 2,
    before: int = 1,
    update: UpdatePolicy | None = None,
    rollout: Mapping[str, Any] | None = None,
    **values: Any,
) -> Service:
    """Builds a stored service with a rollout between two revisions that started at NOON.

    `rollout` holds fields of the rollout. By default, the update is rolling and has no monitor
    period.
    """
    policy = update or UpdatePolicy(monitor=timedelta())
    image = f"registry.example/{name}:{revision}"
    service = a_service(name, revision=revision, **{"image": image, "update": policy, **values})
    template = template_of(service.spec)
    old = replace(template, image=f"registry.example/{name}:{before}")
    record = Rollout(
        **{
            "id": f"{name}-r{revision}",
            "from_revision": before,
            "to_revision": revision,
            "policy": policy,
            "started_at": NOON,
            "progress_at": NOON,
            "version": 1,
            **(rollout or {}),
        }
    )
    return replace(
        service,
        revisions=(
            Revision(number=before, template=old, created_at=NOON),
            Revision(number=revision, template=template, created_at=NOON),
        ),
        last_revision=revision,
        rollouts=(record,),
    )


def a_job(
    name: str = "backup",
    *,
    runs: Iterable[Run] = (),
    next_at: datetime | None = None,
    removing: bool = False,
    **policy: Any,
) -> Service:
    """Builds a stored job. `policy` holds `JobPolicy` fields. A schedule starts at NOON."""
    service = a_service(name, mode=ServiceMode.JOB, job=JobPolicy(**policy), removing=removing)
    runs = tuple(runs)
    return replace(
        service,
        runs=runs,
        last_run=runs[-1].number if runs else 0,
        calendar=Calendar(since=NOON, next_at=next_at) if policy.get("schedule") else None,
    )


def a_run(number: int = 1, *, state: RunState = RunState.RUNNING, **values: Any) -> Run:
    """Builds a run of `a_job` that started at NOON. `values` are fields of it or its policy."""
    known = {field.name for field in fields(JobPolicy)}
    policy = {name: value for name, value in values.items() if name in known}
    others = {name: value for name, value in values.items() if name not in known}
    live = state is RunState.RUNNING
    return Run(
        **{
            "number": number,
            "key": f"key {number}",
            "revision": 1,
            "policy": JobPolicy(**policy),
            "template": template_of(a_spec("backup")) if live else None,
            "started_at": NOON,
            "state": state,
            "ended_at": None if live else NOON,
            **others,
        }
    )


def a_run_task(run: int = 1, slot: int = 1, node: str = "w1", **values: Any) -> Task:
    """Builds a task of a run of `a_job`."""
    task = a_task(slot, node, **{"service": "backup", "id": f"backup-{slot}-{run}", **values})
    return replace(task, run=run)


def a_task(
    slot: int = 1,
    node: str = "",
    *,
    service: str = "web",
    revision: int = 1,
    state: TaskState | None = None,
    desired: DesiredState = DesiredState.RUNNING,
    created_at: datetime = NOON,
    since: datetime = NOON,
    id: str = "",  # noqa: A002 - the field's name
    spec: ServiceSpec | None = None,
    **status: Any,
) -> Task:
    """Builds a task that runs on `node`, or is PENDING without one. `status` sets its status."""
    state = state or (TaskState.RUNNING if node else TaskState.PENDING)
    if state is TaskState.RUNNING:
        status.setdefault("address", f"10.88.0.{slot}")
    return Task(
        id=id or f"{service}-{slot}-r{revision}",
        service=service,
        slot=slot,
        revision=revision,
        template=template_of(spec or a_spec(service)),
        created_at=created_at,
        node_id=node,
        desired=desired,
        status=TaskStatus(state=state, since=since, **status),
    )


def a_node_task(node: str = "w1", **values: Any) -> Task:
    """Builds a global service's task on the named node. Its slot is the number in that name."""
    digits = "".join(character for character in node if character.isdigit())
    return replace(a_task(int(digits), node, **values), node=node)


def a_token(id: str = "0123abcd", *, expires_at: datetime = NOON) -> JoinToken:  # noqa: A002
    """Builds a worker join token."""
    return JoinToken(
        id=id,
        role=NodeRole.WORKER,
        secret_hash=id * 8,
        created_at=NOON,
        expires_at=expires_at,
    )


def an_access(
    name: str = "anna",
    *,
    role: AccessRole = AccessRole.OPERATOR,
    expires_at: datetime = NOON + timedelta(days=30),
) -> Access:
    """Builds a user's credential with the ID `id of <name>`."""
    return Access(
        id=f"id of {name}",
        name=name,
        role=role,
        issued_at=NOON,
        issued_by="root",
        valid=timedelta(days=30),
        expires_at=expires_at,
    )


def a_secret_version(number: int = 1) -> SecretVersion:
    """Builds a secret version with dummy ciphertext, for tests that do not decrypt it."""
    key = WrappedKey(kek="k1", nonce=b"nonce", data=b"key")
    return SecretVersion(
        number=number, created_at=NOON, size=8, digest=b"hash", key=key, nonce=b"n", data=b"sealed"
    )


def a_secret(name: str = "db", *, numbers: Iterable[int] = (1,), **spec: Any) -> VersionedSecret:
    """Builds a secret with these versions."""
    return VersionedSecret(
        spec=SecretSpec(name=name, **spec),
        version=1,
        created_at=NOON,
        updated_at=NOON,
        versions=tuple(map(a_secret_version, numbers)),
    )


def a_config(name: str = "nginx", *texts: bytes, **spec: Any) -> VersionedConfig:
    """Builds a config with one version for each text, or with one default version."""
    versions = (
        ConfigVersion(number=number, created_at=NOON, data=text)
        for number, text in enumerate(texts or (b"listen 80;",), 1)
    )
    return VersionedConfig(
        spec=ConfigSpec(name=name, **spec),
        version=1,
        created_at=NOON,
        updated_at=NOON,
        versions=tuple(versions),
    )


def a_volume(name: str = "data", *, node: str = "", id: str = "v1", **spec: Any) -> Volume:  # noqa: A002
    """Builds a local volume that is unused, or is located on the given `a_node`."""
    return Volume(
        spec=VolumeSpec(name=name, **spec),
        id=id,
        version=1,
        created_at=NOON,
        updated_at=NOON,
        node_id=node,
        node_name=node,
    )


def a_mount(source: str = "data", target: str = "/data", **values: Any) -> MountSpec:
    """Builds a volume mount."""
    return MountSpec(source=source, target=target, **values)


def a_certificate(host: str = "shop.example", **values: Any) -> Certificate:
    """Builds an ACME-managed certificate that, by default, was requested at NOON."""
    return Certificate(**{"secret": secret_for_host(host), "host": host, "since": NOON, **values})


def certificate_facts(days: float = 90, host: str = "shop.example") -> CertificateFacts:
    """Builds the facts of a certificate that is valid from NOON."""
    return CertificateFacts(
        names=(host,), not_before=NOON, not_after=NOON + timedelta(days=days), identifier="a.1"
    )


def a_lease(name: str = "maintenance", **values: Any) -> Lease:
    """Builds a lease that anna acquired at NOON for 30 minutes."""
    defaults: dict[str, Any] = {
        "token": 7,
        "holder": "anna@ci-7",
        "valid": timedelta(minutes=30),
        "taken_at": NOON,
        "expires_at": NOON + timedelta(minutes=30),
    }
    return Lease(name=name, **{**defaults, **values})


def a_ranking(name: str = "power", *, expired: bool = False, **spec: Any) -> Ranking:
    """Builds a ranking that was written at `NOON`."""
    return Ranking(spec=RankingSpec(name=name, **spec), version=1, written_at=NOON, expired=expired)


def a_state(
    *,
    nodes: Iterable[Node] = (),
    services: Iterable[Service] = (),
    tasks: Iterable[Task] = (),
    tokens: Iterable[JoinToken] = (),
    secrets: Iterable[VersionedSecret] = (),
    configs: Iterable[VersionedConfig] = (),
    volumes: Iterable[Volume] = (),
    accesses: Iterable[Access] = (),
    leases: Iterable[Lease] = (),
    routes: Iterable[NamedRoute] = (),
    certificates: Iterable[Certificate] = (),
    rankings: Iterable[Ranking] = (),
    **settings: Any,
) -> ClusterState:
    """Builds a cluster state. Tasks of a service's current revision get its template."""
    by_name = {service.spec.name: service for service in services}
    return ClusterState(
        index=100,
        cluster=a_cluster(**settings),
        nodes={node.id: node for node in nodes},
        services=by_name,
        tasks={task.id: _with_template(task, by_name) for task in tasks},
        tokens={token.id: token for token in tokens},
        secrets={secret.spec.name: secret for secret in secrets},
        configs={config.spec.name: config for config in configs},
        volumes={volume.spec.name: volume for volume in volumes},
        accesses={access.id: access for access in accesses},
        leases={lease.name: lease for lease in leases},
        routes={
            spec.name: StoredRoute(spec=spec, version=1, created_at=NOON, updated_at=NOON)
            for spec in routes
        },
        certificates={each.secret: each for each in certificates},
        rankings={each.spec.name: each for each in rankings},
    )


def _with_template(task: Task, services: Mapping[str, Service]) -> Task:
    service = services.get(task.service)
    if service is None or service.revision != task.revision:
        return task
    return replace(task, template=template_of(service.spec))
