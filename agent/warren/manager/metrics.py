"""A manager's figures: its part in the replicated log, and what the cluster has. Pure."""

from collections import Counter
from collections.abc import Iterable
from datetime import datetime, timedelta

from warren.api import exposition
from warren.api.exposition import Metric, Sample, count, many, one
from warren.core.certificates import renewal
from warren.core.placement import eligible
from warren.model.conditions import ConditionState
from warren.model.jobs import RunState
from warren.model.nodes import NodeState
from warren.model.services import Service
from warren.model.tasks import DesiredState, TaskState
from warren.state.cluster import ClusterState
from warren.store.log import LogMetrics, LogStatus


def of_manager(
    log: LogMetrics,
    status: LogStatus,
    state: ClusterState,
    *,
    version: str,
    locked: bool,
    certificate_end: datetime | None = None,
    backup_at: datetime | None = None,
) -> tuple[Metric, ...]:
    """Everything that this manager has to say."""
    leads = status.is_leader
    return (
        one("info", "Always 1; the label says which version.", 1, version=version),
        one("secrets_locked", "1 while this manager is locked and opens no secret.", locked),
        one("raft_is_leader", "1 on the manager that leads.", leads),
        one("raft_has_leader", "1 while a leader is known.", status.leader is not None),
        one("raft_in_trouble", "1 while the disk or the peers keep it out.", bool(status.trouble)),
        one("raft_term", "Term of the log.", log.term),
        one("raft_last_index", "Newest entry of the log here.", log.last_index),
        one("raft_commit_index", "Newest entry known to be committed.", log.commit_index),
        one("raft_applied_index", "Newest entry applied here.", log.applied_index),
        one("raft_snapshot_index", "Entry up to which the newest snapshot is.", log.snapshot_index),
        one("raft_snapshot_bytes", "Size of the newest snapshot.", log.snapshot_bytes),
        one("raft_journal_bytes", "Size of the journal.", log.journal_bytes),
        count("raft_elections_won_total", "Elections won since the start.", log.elections_won),
        count(
            "raft_snapshots_written_total",
            "Snapshots written since the start.",
            log.snapshots_written,
        ),
        many(
            "raft_sync_seconds",
            "Time that a sync of the journal takes, of the last thousand.",
            [
                Sample(labels={"quantile": "0.5"}, value=log.sync_p50.total_seconds()),
                Sample(labels={"quantile": "0.99"}, value=log.sync_p99.total_seconds()),
            ],
            kind="summary",
        ),
        *_members(log),
        *exposition.certificate_end(certificate_end),
        many(
            "backup_timestamp_seconds",
            "When this manager last gave a whole backup, in Unix time.",
            [Sample(labels={}, value=backup_at.timestamp())] if backup_at is not None else (),
        ),
        *_objects(state),
        _conditions(state),
        *of_services(state),
    )


def _members(log: LogMetrics) -> tuple[Metric, ...]:
    """One line per member on the leader; a follower knows only of itself."""

    def each(values: Iterable[tuple[str, float]]) -> list[Sample]:
        return [Sample(labels={"node_id": node_id}, value=value) for node_id, value in values]

    return (
        many(
            "raft_member_voter",
            "1 for a member that counts.",
            each((m.node_id, m.voter) for m in log.members),
        ),
        many(
            "raft_member_match_index",
            "Entry up to which a member has the log, on its disk.",
            each((m.node_id, m.match_index) for m in log.members),
        ),
        many(
            "raft_member_lag_entries",
            "Entries that the leader has and a member has not.",
            each((m.node_id, m.lag_entries) for m in log.members),
        ),
        many(
            "raft_member_silent_seconds",
            "Time since a member last answered the leader.",
            each((m.node_id, _seconds(m.silent_for)) for m in log.members),
        ),
    )


def _objects(state: ClusterState) -> tuple[Metric, ...]:
    nodes = [node.status.state for node in state.nodes.values()]
    tasks = [task.status.state for task in state.tasks.values()]
    return (
        many(
            "nodes",
            "Nodes by state.",
            [Sample(labels={"state": s.value}, value=nodes.count(s)) for s in NodeState],
        ),
        many(
            "tasks",
            "Tasks by state.",
            [Sample(labels={"state": s.value}, value=tasks.count(s)) for s in TaskState],
        ),
        one("services", "Services.", len(state.services)),
        many(
            "certificate_expires_timestamp_seconds",
            "When a certificate of routes expires, in Unix time.",
            [
                Sample(labels={"secret": name}, value=each.facts.not_after.timestamp())
                for name, each in sorted(state.certificates.items())
                if each.facts is not None
            ],
        ),
        many(
            "certificate_warning_timestamp_seconds",
            "When a certificate that routes need should have been renewed, in Unix time.",
            [
                Sample(labels={"secret": name}, value=renewal.warns_at(each.facts).timestamp())
                for name, each in sorted(state.certificates.items())
                if each.facts is not None and each.unneeded_since is None
            ],
        ),
        many(
            "certificate_failures",
            "Orders of a certificate that failed since the last that did not.",
            [
                Sample(labels={"secret": name}, value=each.failures)
                for name, each in sorted(state.certificates.items())
                if each.host
            ],
        ),
    )


def _conditions(state: ClusterState) -> Metric:
    """Leaves out nodes that are not ready: their last report may be out of date."""
    samples = [
        Sample(
            labels={"node": node.spec.name, "subsystem": condition.subsystem.value},
            value=condition.state is ConditionState.FAILING,
        )
        for node in sorted(state.nodes.values(), key=lambda node: node.spec.name)
        if node.status.state is NodeState.READY
        for condition in node.conditions
    ]
    return many("node_condition_failing", "1 while a subsystem of a ready node fails.", samples)


def of_services(state: ClusterState) -> tuple[Metric, ...]:
    """Sums of each service: what single tasks use, their nodes tell."""
    services = [service for _, service in sorted(state.services.items())]
    running = Counter(
        task.service for task in state.tasks.values() if task.status.state is TaskState.RUNNING
    )
    waiting = [
        task.status.since
        for task in state.tasks.values()
        if task.status.state is TaskState.PENDING and task.desired is DesiredState.RUNNING
    ]

    def each(values: Iterable[tuple[str, float]]) -> list[Sample]:
        return [Sample(labels={"service": name}, value=value) for name, value in values]

    return (
        many(
            "service_replicas",
            "Tasks that a service should have; global services and jobs have no such number.",
            each(
                (service.spec.name, service.spec.replicas)
                for service in services
                if not service.spec.is_global and not service.spec.is_job
            ),
        ),
        many(
            "service_tasks_desired",
            "Tasks of a replicated or global service that should be running.",
            each((s.spec.name, _desired(state, s)) for s in services if not s.spec.is_job),
        ),
        many(
            "service_tasks_running",
            "Tasks of a service that run.",
            each((service.spec.name, running[service.spec.name]) for service in services),
        ),
        many(
            "service_rollout_failed",
            "1 while the newest rollout of a service is one whose revision was found bad.",
            each(
                (service.spec.name, service.rollout.failed)
                for service in services
                if service.rollout is not None
            ),
        ),
        many(
            "job_last_run_failed",
            "1 if the newest run of a job that succeeded or failed has failed.",
            each(
                (service.spec.name, run.state is RunState.FAILED)
                for service in services
                if (run := service.last_finished_run) is not None
            ),
        ),
        many(
            "task_oldest_pending_timestamp_seconds",
            "Since when the task waits for a node that waits for longest, in Unix time.",
            [Sample(labels={}, value=min(waiting).timestamp())] if waiting else (),
        ),
    )


def _desired(state: ClusterState, service: Service) -> int:
    """Counts the slots of a service, except those whose task has completed for good."""
    tasks = state.tasks_of(service.spec.name)
    done = {task.slot for task in tasks if task.done and task.revision == service.revision}
    return sum(slot not in done for slot in eligible.numbers(state, service, tasks))


def _seconds(duration: timedelta) -> float:
    """At most a day: a member that never answered has been silent for ever."""
    return min(duration, timedelta(days=1)).total_seconds()
