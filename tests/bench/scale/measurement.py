"""Collects the values that every step reports: the damage to the cluster, and the leader's costs.

The managers are queried only before and after the period whose CPU time and traffic are counted.
"""

import re
import time
from collections.abc import Mapping
from dataclasses import dataclass

from warren.client import daemon_pages
from warren.model.nodes import NodeState, NodeStatus

from tests.bench.scale import processes
from tests.bench.scale.cluster import ScaleCluster, terms_won
from tests.bench.scale.simulator import Simulator
from tests.contract.support.manager_processes import Host

_LAG = "warren_manager_event_loop_lag_seconds"
_QUERY_SECONDS = 60.0


@dataclass(frozen=True, slots=True, kw_only=True)
class _ManagerMetrics:
    lost_tasks: float
    long_holds: float | None
    """The number of times that the event loop was more than 100 ms late, if it is exported."""


class Measurement:
    """Measures from its creation until `finish` is called."""

    def __init__(self, cluster: ScaleCluster) -> None:
        self._cluster = cluster
        managers = cluster.running_managers()
        self._statuses = _node_statuses(cluster.follower())
        self._metrics = {host.name: _read_metrics(host) for host in managers}
        self._elections, self._tracebacks = _elections(cluster), _tracebacks(cluster)
        for host in managers:
            processes.reset_peak_memory(processes.pid_of(host))
        cluster.simulator.call(Simulator.reset_counters)
        self._cpu = {host.name: processes.cpu_seconds(processes.pid_of(host)) for host in managers}
        self._simulator_cpu = processes.cpu_seconds(cluster.simulator.pid)
        self._started_at = time.monotonic()
        self.silent_nodes: Mapping[str, int] = {}
        """The nodes that the step has cut off, which may be declared down."""
        self.failed_nodes: Mapping[str, int] = {}
        """The number of tasks by name of those silent nodes whose tasks should be replaced."""

    def finish(self) -> dict[str, float]:
        """Returns the values. The leader is the manager that leads at the end."""
        cluster = self._cluster
        leader, follower = cluster.leader(), cluster.follower()
        pid = processes.pid_of(leader)
        counters = cluster.simulator.call(Simulator.counters)
        costs = {
            "measured_seconds": time.monotonic() - self._started_at,
            "leader_cpu_seconds": processes.cpu_seconds(pid) - self._cpu[leader.name],
            "leader_peak_mb": processes.peak_megabytes(pid),
            "sent_mb": counters.traffic.total_bytes / 1e6,
            "sent_messages": counters.traffic.messages,
            "full_assignments": counters.traffic.full_assignments,
            "longest_round_trip_seconds": counters.traffic.longest_round_trip,
            "worker_timeouts": counters.traffic.timeouts,
            "elections": _elections(cluster) - self._elections,
            "tracebacks": _tracebacks(cluster) - self._tracebacks,
            "simulator_cpu_seconds": (
                processes.cpu_seconds(cluster.simulator.pid) - self._simulator_cpu
            ),
            "simulator_delay_seconds": counters.longest_delay,
        }
        before, after = self._metrics[leader.name].long_holds, _read_metrics(leader).long_holds
        if before is not None and after is not None:
            costs["long_holds"] = after - before
        return {
            "nodes_down": self._healthy_nodes_declared_down(follower),
            "tasks_lost": self._tasks_lost(follower, counters.lost_tasks),
            **costs,
        }

    def _healthy_nodes_declared_down(self, follower: Host) -> int:
        """Counts the nodes that are down, or whose status shows that they were down meanwhile."""
        count = 0
        for name, status in _node_statuses(follower).items():
            before = self._statuses.get(name)
            is_unchanged = before and (status.state, status.since) == (before.state, before.since)
            if name in self.silent_nodes or is_unchanged:
                continue
            was_ready = before is not None and before.state is NodeState.READY
            count += was_ready or status.state is NodeState.DOWN
        return count

    def _tasks_lost(self, follower: Host, seen_by_workers: Mapping[str, int]) -> float:
        """Counts lost tasks at both ends, because a worker without a session does not learn of a
        loss, and the managers delete old tasks.
        """
        by_workers = sum(n for name, n in seen_by_workers.items() if name not in self.failed_nodes)
        by_managers = _read_metrics(follower).lost_tasks - self._metrics[follower.name].lost_tasks
        return max(by_workers, by_managers - sum(self.failed_nodes.values()))


def _node_statuses(follower: Host) -> dict[str, NodeStatus]:
    with follower.client(_QUERY_SECONDS) as client:
        return {view.node.spec.name: view.node.status for view in client.list_nodes(stale=True)}


def _read_metrics(host: Host) -> _ManagerMetrics:
    page = daemon_pages.read(host.config.metrics_socket_path, "/metrics", timeout=_QUERY_SECONDS)

    def sample(series: str) -> float | None:
        found = re.search(rf"^{re.escape(series)} (\S+)$", page, re.MULTILINE)
        return float(found[1]) if found else None

    lost = sample('warren_tasks{state="lost"}')
    assert lost is not None, f"{host.name} does not export the number of lost tasks"
    total, short = sample(f"{_LAG}_count"), sample(f'{_LAG}_bucket{{le="0.1"}}')
    long_holds = None if total is None or short is None else total - short
    return _ManagerMetrics(lost_tasks=lost, long_holds=long_holds)


def _elections(cluster: ScaleCluster) -> int:
    return sum(len(terms_won(host)) for host in cluster.managers)


def _tracebacks(cluster: ScaleCluster) -> int:
    return sum(host.log.count("Traceback (most recent call last)") for host in cluster.managers)
