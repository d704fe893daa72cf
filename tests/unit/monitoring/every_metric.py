"""Builds every metric that the two daemons can export, each with a sample."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

from warren.core.federation import views as peering_views
from warren.core.tasks.lifecycle import TaskProgress
from warren.drivers.edge.protocols import IngressStats, RouteStats
from warren.drivers.firewall.protocols import DropCounts
from warren.drivers.wireguard.protocols import PeerStatus
from warren.manager import identity_metrics
from warren.manager import metrics as of_managers
from warren.manager.admission import AdmissionCounts
from warren.manager.federation import metrics as federation_metrics
from warren.manager.loop_monitor import EventLoopMonitor
from warren.manager.webhooks import WebhookCaller
from warren.manager.workers.metrics import session_metrics
from warren.manager.workers.publisher import PublisherCounts
from warren.model.admission import AdmissionPolicy, AdmissionPolicySpec
from warren.model.assignments import Peer
from warren.model.autoscaling import AutoscaleMetric, AutoscalePolicy, AutoscaleStatus
from warren.model.identity_ca import IdentityReport, ServedIdentity
from warren.model.images import DiskSpace
from warren.model.jobs import RunState
from warren.model.links import LinkReport
from warren.model.peerings import PeeringContact
from warren.model.proxies import ProxySettings
from warren.model.proxy_stats import LATENCY_BOUNDS_MS, CallCounts, OutboundStats, ProxyStats
from warren.model.rollouts import RolloutState
from warren.model.secrets import FileImport
from warren.model.stores import EtcdEndpointView, EtcdView
from warren.model.tasks import TaskState
from warren.model.usages import TaskUsage, Usage
from warren.model.volumes import VolumeUsage
from warren.model.webhooks import Webhook
from warren.store.log import LogMetrics, LogStatus, MemberMetrics
from warren.telemetry import exposition
from warren.telemetry.exposition import Metric
from warren.testing import builders, federation_builders
from warren.worker.metrics import node_metrics as of_workers
from warren.worker.metrics import proxy_metrics, task_metrics
from warren.worker.tasks.pruner import PrunerMetrics

from tests.unit.manager.identity_kit import a_task_with_proxy, with_identity_ca

NOW = datetime(2026, 1, 1, tzinfo=UTC)
LOG = LogMetrics(
    node_id="m1",
    term=3,
    last_index=120,
    commit_index=118,
    applied_index=117,
    snapshot_index=100,
    snapshot_bytes=2048,
    journal_bytes=4096,
    sync_p50=timedelta(microseconds=150),
    sync_p99=timedelta(milliseconds=2),
    elections_won=1,
    snapshots_written=4,
    members=(
        MemberMetrics(
            node_id="m2",
            address="10.86.0.2:7445",
            voter=True,
            match_index=110,
            lag_entries=10,
            silent_for=timedelta(milliseconds=40),
        ),
    ),
)
ETCD = EtcdView(
    prefix="/warren/demo",
    endpoints=(
        EtcdEndpointView(endpoint="https://e1:2379"),
        EtcdEndpointView(endpoint="https://e2:2379", error="connection refused"),
    ),
    size_bytes=700,
    quota_bytes=1000,
    alarms=("NOSPACE",),
)


def _admission_metrics() -> tuple[Metric, ...]:
    spec = AdmissionPolicySpec(name="ticket", kinds=("service",), webhook=Webhook(service="hook"))
    policy = AdmissionPolicy(spec=spec, created_at=NOW, updated_at=NOW)
    state = replace(builders.a_state(), admission_policies={"ticket": policy})
    return AdmissionCounts().metrics(state) + WebhookCaller().metrics(state)


def all_manager_metrics() -> tuple[Metric, ...]:
    node = builders.a_node("m1", host_runtime=builders.a_portable_runtime())
    state = builders.a_state(
        nodes=[replace(node, conditions=(builders.a_condition("mesh"),))],
        services=[
            builders.an_update(
                rollout={"state": RolloutState.RUNNING}, autoscale=AutoscalePolicy(max=2)
            ),
            builders.a_job(runs=[builders.a_run(state=RunState.FAILED)]),
        ],
        tasks=[builders.a_task(1, state=TaskState.PENDING)],
        certificates=[builders.a_certificate(facts=builders.certificate_facts())],
        rankings=[builders.a_ranking()],
    )
    status = LogStatus(leader="10.86.0.1:7445", is_leader=True, term=3)
    return (
        session_metrics(1, PublisherCounts())
        + _identity_metrics()
        + _federation_metrics()
        + _admission_metrics()
        + of_managers.manager_metrics(
            replace(LOG, etcd=ETCD),
            status,
            state,
            version="0.2.0",
            locked=False,
            certificate_end=NOW,
            backup_at=NOW,
            autoscale={
                "web": AutoscaleStatus(metrics=(AutoscaleMetric(name="a", target=2, value=1),))
            },
            loop_lag=EventLoopMonitor(lambda _: None).metric(),
        )
    )


def _identity_metrics() -> tuple[Metric, ...]:
    task = a_task_with_proxy()
    state = with_identity_ca(builders.a_state(nodes=[builders.a_node()], tasks=[task]))
    expired = ServedIdentity(task_id=task.id, issued_at=NOW, expires_at=NOW)
    return identity_metrics.of_cluster(state, {"w1": IdentityReport(identities=(expired,))}, NOW)


def _federation_metrics() -> tuple[Metric, ...]:
    link = federation_builders.a_link()
    west = federation_builders.a_peering(links=[link])
    secret = builders.a_secret(from_="west")
    state = federation_builders.federated(
        builders.a_state(secrets=[replace(secret, imported=FileImport(outdated_since=NOW))]),
        peerings=[west],
        imports=[federation_builders.an_import()],
    )
    report = LinkReport(block=link.block, up=True, round_trip=timedelta(milliseconds=2))
    contact = PeeringContact(connected=True, heard_at=NOW)
    view = peering_views.view(state, west, contact, {link.block: report}, NOW)
    return federation_metrics.of_cluster(state, [view])


def all_worker_metrics() -> tuple[Metric, ...]:
    task = builders.a_task(1, "w1")
    usage = TaskUsage(
        task_id=task.id,
        name=task.name,
        service=task.service,
        memory_limit_bytes=1,
        restarts=0,
        usage=Usage(),
    )
    progress = TaskProgress(status=task.status, out_of_memory_at=NOW)
    dropped = DropCounts(reasons={"outside": 1}, tasks={task.status.address: 1})
    routes = {"web.routes[0]": RouteStats(sessions=1, responses={"2xx": 1})}
    proxied = builders.a_task(2, "w1", spec=builders.a_spec(proxy=ProxySettings()))
    counts = CallCounts(latency_buckets=(1,) * (len(LATENCY_BOUNDS_MS) + 1))
    proxy = ProxyStats(outbound=(OutboundStats(callee="api", port=80, counts=counts),))
    return of_workers.of_worker(
        (a_peer("w2"),),
        (a_status("w2", seconds=5),),
        mtu=1420,
        balancer="maps",
        version="0.2.0",
        now=NOW,
        volumes=(VolumeUsage(id="v1", name="data", path="/data", size=1),),
        images=PrunerMetrics(
            images=1, images_bytes=1, disk=DiskSpace(total=2, available=1, used=1)
        ),
        guard=of_workers.of_guard(dropped, (task,)),
        ingress=of_workers.of_ingress(IngressStats(routes=routes, old_processes=0)),
        tasks=task_metrics.of_tasks((usage,), (task,), {task.id: progress}),
        proxies=proxy_metrics.of_proxies({proxied.id: proxy}, (proxied,)),
        certificate=exposition.certificate_expiry(NOW),
    )


def a_peer(name: str) -> Peer:
    return Peer(
        node_id=f"{name}-id",
        name=name,
        public_key=f"key of {name}",
        endpoint="192.0.2.2:51820",
        address="10.86.0.2",
        subnet="10.88.2.0/24",
    )


def a_status(name: str, *, seconds: float) -> PeerStatus:
    """Returns the status of a peer whose last handshake was `seconds` ago."""
    return PeerStatus(
        public_key=f"key of {name}",
        endpoint="192.0.2.2:51820",
        allowed_ips=("10.86.0.2/32",),
        latest_handshake=NOW - timedelta(seconds=seconds),
    )
