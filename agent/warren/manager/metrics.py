"""Pure functions that compute a manager's Prometheus metrics for its log and the cluster's objects.

The `raft_*` metrics describe the replicated log on both storage engines.
"""

from collections import Counter
from collections.abc import Iterable, Mapping
from datetime import datetime, timedelta

from warren.core.certificates import renewal
from warren.core.cluster import capacity
from warren.core.images import views as image_views
from warren.core.placement import eligibility, slots
from warren.manager import autoscale_metrics, ranking_metrics
from warren.model.autoscaling import AutoscaleStatus
from warren.model.conditions import ConditionState
from warren.model.jobs import RunState
from warren.model.nodes import NodeState
from warren.model.services import Service
from warren.model.stores import EtcdView
from warren.model.tasks import DesiredState, TaskState
from warren.state.cluster import ClusterState
from warren.store.log import LogMetrics, LogStatus
from warren.telemetry import exposition
from warren.telemetry.exposition import Metric, Sample, counter, gauge, metric_family


def manager_metrics(
    log: LogMetrics,
    status: LogStatus,
    state: ClusterState,
    *,
    version: str,
    locked: bool,
    certificate_end: datetime | None = None,
    backup_at: datetime | None = None,
    silent_nodes: int = 0,
    loop_lag: Metric | None = None,
    autoscale: Mapping[str, AutoscaleStatus] | None = None,
) -> tuple[Metric, ...]:
    """Returns all metrics of this manager."""
    is_leader = status.is_leader
    return (
        gauge(
            "info", "Always 1. The version label holds the version of Warren.", 1, version=version
        ),
        gauge("secrets_locked", "1 if this manager is locked and cannot decrypt secrets.", locked),
        gauge("raft_is_leader", "1 if this manager is the leader.", is_leader),
        gauge("raft_has_leader", "1 if this manager knows a leader.", status.leader is not None),
        gauge(
            "raft_in_trouble",
            "1 if an error keeps this manager from writing to its storage engine.",
            bool(status.trouble),
        ),
        gauge("raft_term", "Current leadership term.", log.term),
        gauge("raft_last_index", "Index of the last entry in this manager's log.", log.last_index),
        gauge(
            "raft_commit_index", "Index of the last entry known to be committed.", log.commit_index
        ),
        gauge(
            "raft_applied_index",
            "Index of the last entry that this manager has applied.",
            log.applied_index,
        ),
        gauge(
            "raft_snapshot_index",
            "Index of the last entry in the latest snapshot.",
            log.snapshot_index,
        ),
        gauge("raft_snapshot_bytes", "Size of the latest snapshot in bytes.", log.snapshot_bytes),
        gauge("raft_journal_bytes", "Size of the log's entries in bytes.", log.journal_bytes),
        counter(
            "raft_elections_won_total",
            "Number of elections won since the manager started.",
            log.elections_won,
        ),
        counter(
            "raft_snapshots_written_total",
            "Number of snapshots written since the manager started.",
            log.snapshots_written,
        ),
        metric_family(
            "raft_sync_seconds",
            "Duration of the last 1,000 journal syncs or writes to etcd, in seconds.",
            [
                Sample(labels={"quantile": "0.5"}, value=log.sync_p50.total_seconds()),
                Sample(labels={"quantile": "0.99"}, value=log.sync_p99.total_seconds()),
            ],
            kind="summary",
        ),
        *_members(log),
        gauge(
            "store_info",
            "Always 1. The engine label holds the storage engine.",
            1,
            engine=status.engine.value,
        ),
        *(_etcd(log.etcd) if log.etcd is not None else ()),
        *exposition.certificate_expiry(certificate_end),
        metric_family(
            "backup_timestamp_seconds",
            "Unix time at which this manager last sent a complete backup.",
            [Sample(labels={}, value=backup_at.timestamp())] if backup_at is not None else (),
        ),
        *_objects(state),
        *_images(state),
        *((loop_lag,) if loop_lag is not None else ()),
        gauge(
            "nodes_silent",
            "Number of nodes without heartbeats that this leader has not marked as down yet.",
            silent_nodes,
        ),
        *_networks(state),
        _conditions(state),
        _runtimes(state),
        *service_metrics(state),
        *autoscale_metrics.of_services(state, autoscale or {}),
        *ranking_metrics.of_cluster(state),
    )


def _members(log: LogMetrics) -> tuple[Metric, ...]:
    """Returns one sample per member on the leader. A follower knows only itself."""

    def each(values: Iterable[tuple[str, float]]) -> list[Sample]:
        return [Sample(labels={"node_id": node_id}, value=value) for node_id, value in values]

    return (
        metric_family(
            "raft_member_voter",
            "1 if the member is a voter.",
            each((m.node_id, m.voter) for m in log.members),
        ),
        metric_family(
            "raft_member_match_index",
            "Index of the last entry that the member has stored on disk.",
            each((m.node_id, m.match_index) for m in log.members),
        ),
        metric_family(
            "raft_member_lag_entries",
            "Number of entries by which the member lags behind the leader.",
            each((m.node_id, m.lag_entries) for m in log.members),
        ),
        metric_family(
            "raft_member_silent_seconds",
            "Seconds since the member last responded to the leader.",
            each((m.node_id, _seconds(m.silent_for)) for m in log.members),
        ),
    )


def _etcd(etcd: EtcdView) -> tuple[Metric, ...]:
    """Returns this manager's view of etcd. A size that it does not know has no sample."""
    return (
        metric_family(
            "etcd_size_bytes",
            "Size of the largest etcd member's database in bytes.",
            [Sample(labels={}, value=etcd.size_bytes)] if etcd.size_bytes else (),
        ),
        metric_family(
            "etcd_quota_bytes",
            "Storage quota of etcd in bytes.",
            [Sample(labels={}, value=etcd.quota_bytes)] if etcd.quota_bytes else (),
        ),
        metric_family(
            "etcd_alarm",
            "1 if an etcd alarm is active.",
            [
                Sample(labels={"alarm": alarm}, value=alarm in etcd.alarms)
                for alarm in sorted({"CORRUPT", "NOSPACE", *etcd.alarms})
            ],
        ),
        metric_family(
            "etcd_endpoint_up",
            "1 if this manager can use an etcd member.",
            # Prometheus Operator sets a label named `endpoint` on every target.
            [
                Sample(labels={"url": each.endpoint}, value=not each.error)
                for each in etcd.endpoints
            ],
        ),
    )


def _images(state: ClusterState) -> tuple[Metric, ...]:
    stored, wanted = list(image_views.stored(state)), image_views.wanted_copies(state)
    return (
        gauge("pushed_images", "Number of images that were pushed to the cluster.", len(stored)),
        gauge(
            "pushed_images_bytes",
            "Total size of the pushed images. A shared layer counts once for each image.",
            sum(image.size for image in stored),
        ),
        gauge(
            "pushed_images_degraded",
            "Number of pushed images with too few copies on ready nodes.",
            sum(bool(image_views.problem(state, image, wanted)) for image in stored),
        ),
    )


def _objects(state: ClusterState) -> tuple[Metric, ...]:
    nodes = [node.status.state for node in state.nodes.values()]
    tasks = [task.status.state for task in state.tasks.values()]
    return (
        metric_family(
            "nodes",
            "Number of nodes by state.",
            [Sample(labels={"state": s.value}, value=nodes.count(s)) for s in NodeState],
        ),
        metric_family(
            "tasks",
            "Number of tasks by state.",
            [Sample(labels={"state": s.value}, value=tasks.count(s)) for s in TaskState],
        ),
        gauge("services", "Number of services.", len(state.services)),
        metric_family(
            "certificate_expires_timestamp_seconds",
            "Unix time at which a route certificate expires.",
            [
                Sample(labels={"secret": name}, value=each.facts.not_after.timestamp())
                for name, each in sorted(state.certificates.items())
                if each.facts is not None
            ],
        ),
        metric_family(
            "certificate_warning_timestamp_seconds",
            "Unix time by which a route certificate in use should have been renewed.",
            [
                Sample(labels={"secret": name}, value=renewal.warns_at(each.facts).timestamp())
                for name, each in sorted(state.certificates.items())
                if each.facts is not None and each.unneeded_since is None
            ],
        ),
        metric_family(
            "certificate_failures",
            "Number of consecutive failed orders for a certificate.",
            [
                Sample(labels={"secret": name}, value=each.failures)
                for name, each in sorted(state.certificates.items())
                if each.host
            ],
        ),
    )


def _networks(state: ClusterState) -> tuple[Metric, ...]:
    networks = capacity.of_cluster(state)
    return (
        metric_family(
            "network_allocations",
            "Number of mesh addresses, task subnets or virtual IPs in use.",
            [Sample(labels={"network": each.network}, value=each.used) for each in networks],
        ),
        metric_family(
            "network_capacity",
            "Number of mesh addresses, task subnets or virtual IPs that a network has room for.",
            [Sample(labels={"network": each.network}, value=each.capacity) for each in networks],
        ),
    )


def _conditions(state: ClusterState) -> Metric:
    """Returns the conditions of ready nodes. Other nodes' last reports may be out of date."""
    samples = [
        Sample(
            labels={"node": node.spec.name, "subsystem": condition.subsystem.value},
            value=condition.state is ConditionState.FAILING,
        )
        for node in sorted(state.nodes.values(), key=lambda node: node.spec.name)
        if node.status.state is NodeState.READY
        for condition in node.conditions
    ]
    return metric_family(
        "node_condition_failing", "1 if a subsystem of a ready node is failing.", samples
    )


def _runtimes(state: ClusterState) -> Metric:
    """Returns when each portable runtime was updated. An unknown time is 0, so that it alerts."""
    samples = [
        Sample(labels={"node": name}, value=runtime.updated.timestamp() if runtime.updated else 0)
        for name, runtime in sorted(
            (node.spec.name, node.description.host_runtime)
            for node in state.nodes.values()
            if node.description.host_runtime.is_portable
        )
    ]
    return metric_family(
        "node_runtime_updated_timestamp_seconds",
        "Unix time at which a node's portable runtime was last updated, or 0 if it is unknown.",
        samples,
    )


def service_metrics(state: ClusterState) -> tuple[Metric, ...]:
    """Returns per-service metrics. The resource usage of tasks is exported by their nodes."""
    services = [service for _, service in sorted(state.services.items())]
    silent = eligibility.silent_nodes(state)
    running = Counter(
        task.service
        for task in state.tasks.values()
        if task.status.state is TaskState.RUNNING and task.node_id not in silent
    )
    waiting = [
        task.status.since
        for task in state.tasks.values()
        if task.status.state is TaskState.PENDING and task.desired is DesiredState.RUNNING
    ]

    def each(values: Iterable[tuple[str, float]]) -> list[Sample]:
        return [Sample(labels={"service": name}, value=value) for name, value in values]

    return (
        metric_family(
            "service_replicas",
            "Configured number of replicas of a service. Absent for global services and jobs.",
            each(
                (service.spec.name, service.spec.replicas)
                for service in services
                if not service.spec.is_global and not service.spec.is_job
            ),
        ),
        metric_family(
            "service_tasks_desired",
            "Number of tasks of a replicated or global service that should be running.",
            each((s.spec.name, _desired(state, s)) for s in services if not s.spec.is_job),
        ),
        metric_family(
            "service_tasks_running",
            "Number of running tasks of a service.",
            each((service.spec.name, running[service.spec.name]) for service in services),
        ),
        metric_family(
            "service_rollout_failed",
            "1 if the revision of a service's latest rollout has failed.",
            each(
                (service.spec.name, service.rollout.failed)
                for service in services
                if service.rollout is not None
            ),
        ),
        metric_family(
            "job_last_run_failed",
            "1 if a job's latest finished run failed. Only succeeded and failed runs count.",
            each(
                (service.spec.name, run.state is RunState.FAILED)
                for service in services
                if (run := service.last_finished_run) is not None
            ),
        ),
        metric_family(
            "task_oldest_pending_timestamp_seconds",
            "Unix time since which the oldest pending task has been waiting for a node.",
            [Sample(labels={}, value=min(waiting).timestamp())] if waiting else (),
        ),
    )


def _desired(state: ClusterState, service: Service) -> int:
    """Counts the slots of a service, except those whose task has completed its work."""
    tasks = state.tasks_of(service.spec.name)
    done = {task.slot for task in tasks if task.done and task.revision == service.revision}
    if done and slots.is_server(state, service):
        done = set()
    return sum(slot not in done for slot in eligibility.slot_numbers(state, service, tasks))


def _seconds(duration: timedelta) -> float:
    """Returns the seconds, capped at one day for a member that has never responded."""
    return min(duration, timedelta(days=1)).total_seconds()
