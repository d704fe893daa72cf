"""Defines the steps of the benchmark. Each starts with a healthy cluster and leaves one behind.

A step returns its own values, and `runner.py` adds those that all steps report. A step that does
not reach its goal within the time limit raises `StepFailed`.
"""

import os
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from datetime import timedelta
from functools import partial
from pathlib import Path

from warren.core.cluster import outages
from warren.model.nodes import NodeRole
from warren.model.stores import StoreEngine

from tests.bench import write_pauses
from tests.bench.scale import processes, workload
from tests.bench.scale.cluster import PLAIN_PYTHON, ScaleCluster, StepFailed, join_host
from tests.bench.scale.measurement import Measurement
from tests.bench.scale.simulator import Simulator

TASKS_PER_NODE = 10
DEPLOYING_CLIENTS = 8
CONCURRENT_JOINS = 20
RACK_SHARE = 0.04
OUTAGE_SECONDS = 15

_REST_SECONDS = 6.0
_WRITES, _WRITE_PERIOD_SECONDS = 40, 2.0
_ENDPOINT_CHANGES, _ENDPOINT_PAUSE_SECONDS = 6, 0.5
_TOKEN_LIFETIME = timedelta(hours=1)

Values = dict[str, float]


@dataclass(frozen=True, slots=True, kw_only=True)
class StepContext:
    """The cluster and the clock of one step."""

    cluster: ScaleCluster
    measurement: Measurement
    limit: float
    """The time limit in seconds."""
    started_at: float = field(default_factory=time.monotonic)

    @property
    def deadline(self) -> float:
        return self.started_at + self.limit

    @property
    def elapsed(self) -> float:
        return time.monotonic() - self.started_at


def connect(step: StepContext) -> Values:
    """Starts all workers at once, and waits until their nodes are ready."""
    step.cluster.simulator.call(Simulator.start_workers)
    step.cluster.wait_healthy(step.deadline)
    return {"seconds": step.elapsed}


def tasks(step: StepContext) -> Values:
    """Deploys 10 more tasks per node from eight clients, and waits until they are running."""
    cluster, leader = step.cluster, step.cluster.leader()
    count = TASKS_PER_NODE * cluster.node_count
    services = workload.services_for(count, existing=len(cluster.services))

    def deploy(name: str) -> float:
        if step.elapsed > step.limit:
            raise StepFailed(f"timed out before service {name} was created")
        started_at = time.monotonic()
        with leader.client(step.limit) as client:
            client.apply_service(*workload.service(name, services[name]))
        cluster.services[name] = services[name]
        return time.monotonic() - started_at

    with ThreadPoolExecutor(DEPLOYING_CLIENTS) as pool:
        latencies = list(pool.map(deploy, services))
    cluster.wait_healthy(step.deadline)
    return {"seconds": step.elapsed, "median_apply_seconds": statistics.median(latencies)}


def rest(step: StepContext) -> Values:
    """Measures the leader's CPU usage while nothing changes."""
    return {"cpu_percent": 100 * _idle_cpu_share(step.cluster, _REST_SECONDS)}


def write(step: StepContext) -> Values:
    """Creates join tokens, which concern no node. The CPU time excludes the usage at rest."""
    leader = step.cluster.leader()
    pid, latencies = processes.pid_of(leader), []
    idle_share = _idle_cpu_share(step.cluster, _WRITE_PERIOD_SECONDS)
    with leader.client(step.limit) as client:
        started_at, cpu_before = time.monotonic(), processes.cpu_seconds(pid)
        for number in range(1, _WRITES + 1):
            sent_at = time.monotonic()
            client.create_join_token(NodeRole.WORKER, _TOKEN_LIFETIME)
            latencies.append(time.monotonic() - sent_at)
            _sleep_until(started_at + _WRITE_PERIOD_SECONDS * number / _WRITES)
        cpu = processes.cpu_seconds(pid) - cpu_before - idle_share * (time.monotonic() - started_at)
    return {"latency_ms": 1000 * statistics.median(latencies), "cpu_ms": 1000 * cpu / _WRITES}


def endpoint(step: StepContext) -> Values:
    """Changes the health of one task of 100, and waits until every node has the change."""
    times = []
    for _ in range(_ENDPOINT_CHANGES):
        times.append(_change_endpoint(step))
        time.sleep(_ENDPOINT_PAUSE_SECONDS)
    sent = step.cluster.simulator.call(Simulator.counters).traffic.assignment_bytes
    return {
        "seconds": statistics.median(times),
        "slowest_seconds": max(times),
        "kb_per_change": sent / _ENDPOINT_CHANGES / 1000,
    }


def rollout(step: StepContext) -> Values:
    """Updates a service with 100 replicas, ten at a time, while a client watches it."""
    name, replicas = workload.FIRST_SERVICE, _first_service_replicas(step.cluster)
    with step.cluster.leader().client(step.limit) as client:
        spec, fields = workload.service(name, replicas, version=time.time_ns())
        version = client.apply_service(spec, fields).version
        views = client.watch_service(name, timeout=step.limit)
        if not any(view.status.converged and view.service.version >= version for view in views):
            raise StepFailed(f"service {name} did not converge")
        return {"seconds": step.elapsed}


def join(step: StepContext) -> Values:
    """Joins one host, starts its worker, and waits until the node is ready."""
    return _join_hosts(step, 1)


def joins(step: StepContext) -> Values:
    """Joins 20 hosts at once, starts their workers, and waits until the nodes are ready."""
    return _join_hosts(step, CONCURRENT_JOINS)


def node_ls(step: StepContext) -> Values:
    """Runs `warren node ls`."""
    return _run_list_command(step, "node", step.cluster.node_count)


def service_ls(step: StepContext) -> Values:
    """Runs `warren service ls`."""
    return _run_list_command(step, "service", len(step.cluster.services))


def mesh(step: StepContext) -> Values:
    """Runs the mesh check of `site.yml`."""
    with step.cluster.leader().client() as client:
        view = client.measure_mesh()
    seconds, managers = step.elapsed, {host.name for host in step.cluster.managers}
    if failed := [node for node in view.nodes if node.trouble and node.name not in managers]:
        raise StepFailed(f"{len(failed)} nodes were not measured: {failed[0].trouble}")
    return {"seconds": seconds, "links": len(view.links)}


def settings(step: StepContext) -> Values:
    """Changes a cluster setting, and waits until every node has it."""
    cluster = step.cluster
    forwarders = () if cluster.spec.dns_forwarders else ("192.0.2.53",)
    cluster.spec = replace(cluster.spec, dns_forwarders=forwarders)
    with cluster.leader().client(step.limit) as client:
        client.apply_cluster(cluster.spec, ("dns_forwarders",))
    cluster.wait_progress(
        lambda progress: progress.settings_changed_at > step.started_at,
        "all nodes have the new settings",
        step.deadline,
    )
    return {"seconds": step.elapsed}


def kill(step: StepContext) -> Values:
    """Kills the leader, and waits until all nodes have sessions with its successor."""
    step.cluster.leader().kill()
    seconds = _wait_new_sessions(step)
    _wait_until_nodes_can_be_down(step.cluster, seconds)
    return {"seconds": seconds}


def node_silent(step: StepContext) -> Values:
    """Cuts off one node, and waits until its tasks are running on other nodes."""
    return _fail_nodes(step, 1)


def rack_silent(step: StepContext) -> Values:
    """Cuts off 4 % of the nodes, and waits until their tasks are running on other nodes."""
    return _fail_nodes(step, max(1, round(RACK_SHARE * step.cluster.node_count)))


def half_silent(step: StepContext) -> Values:
    """Cuts off half of the nodes for 15 s, and measures their return. No task may be lost."""
    cluster = step.cluster
    count = cluster.node_count // 2
    step.measurement.silent_nodes = cluster.simulator.call(Simulator.cut_off, count)
    time.sleep(OUTAGE_SECONDS)
    cluster.simulator.call(Simulator.restore_network)
    restored_at = time.monotonic()
    cluster.wait_healthy(step.deadline)
    return {"seconds": time.monotonic() - restored_at}


def move_to_raft(step: StepContext) -> Values:
    """Moves the log to Raft while a client writes. It needs `--store etcd`."""
    return _move(step, StoreEngine.RAFT)


def move_to_etcd(step: StepContext) -> Values:
    """Moves the log back to etcd while a client writes."""
    return _move(step, StoreEngine.ETCD)


STEPS: dict[str, Callable[[StepContext], Values]] = {
    step.__name__.replace("_", "-"): step
    for step in (
        *(connect, tasks, rest, write, endpoint, rollout, node_ls, service_ls, mesh, settings),
        *(kill, node_silent, rack_silent, half_silent, join, joins, move_to_raft, move_to_etcd),
    )
}
"""All steps by name, in their default order."""


def steps_for(store: StoreEngine) -> list[str]:
    """Returns the names of the steps that a cluster on this engine can run."""
    return [name for name in STEPS if store is StoreEngine.ETCD or not name.startswith("move-")]


def _move(step: StepContext, engine: StoreEngine) -> Values:
    cluster, leader = step.cluster, step.cluster.leader()
    with (
        leader.client(step.limit) as writer,
        leader.client(step.limit) as client,
        write_pauses.measured(writer) as pauses,
    ):
        if not client.move_store(engine).changed:
            raise StepFailed(f"the cluster already uses {engine.value}")
        seconds = _wait_new_sessions(step)
    _wait_until_nodes_can_be_down(cluster, seconds)
    return {"seconds": seconds, "pause_seconds": max(pauses)}


def _wait_new_sessions(step: StepContext) -> float:
    """Returns the seconds from the start of the step until every node has a new session."""
    step.cluster.wait_progress(
        lambda progress: (
            progress.sessions == step.cluster.node_count
            and progress.oldest_session_at > step.started_at
        ),
        "all nodes have new sessions",
        step.deadline,
    )
    return step.elapsed


def _wait_until_nodes_can_be_down(cluster: ScaleCluster, reconnection: float) -> None:
    """Waits for the part of a new leader's term in which it cannot declare a node down."""
    end = outages.reconnection_end(cluster.spec, cluster.node_count, 0.0, reconnection)
    time.sleep(end - reconnection)


def _idle_cpu_share(cluster: ScaleCluster, seconds: float) -> float:
    pid = processes.pid_of(cluster.leader())
    started_at, before = time.monotonic(), processes.cpu_seconds(pid)
    time.sleep(seconds)
    return (processes.cpu_seconds(pid) - before) / (time.monotonic() - started_at)


def _sleep_until(moment: float) -> None:
    time.sleep(max(0.0, moment - time.monotonic()))


def _first_service_replicas(cluster: ScaleCluster) -> int:
    if workload.FIRST_SERVICE not in cluster.services:
        raise StepFailed("there are no tasks: run the step `tasks` first, or use --with-tasks")
    return cluster.services[workload.FIRST_SERVICE]


def _change_endpoint(step: StepContext) -> float:
    """Returns the seconds from a worker's report until the last node has received the change."""
    _first_service_replicas(step.cluster)
    changed_at = time.monotonic()
    step.cluster.simulator.call(Simulator.toggle_health, workload.FIRST_SERVICE)
    progress = step.cluster.wait_progress(
        lambda progress: progress.endpoints_changed_at[0] > changed_at,
        "all nodes have the changed endpoint",
        step.deadline,
    )
    return progress.endpoints_changed_at[1] - changed_at


def _join_hosts(step: StepContext, count: int) -> Values:
    cluster = step.cluster
    with cluster.leader().client(step.limit) as client:
        token = client.create_join_token(NodeRole.WORKER, _TOKEN_LIFETIME).token
    numbers = range(cluster.node_count, cluster.node_count + count)
    join_one = partial(join_host, cluster.directory, token=token, managers=cluster.managers)
    started_at = time.monotonic()
    with ThreadPoolExecutor(count) as pool:
        nodes = list(pool.map(join_one, numbers))
    joined_at = time.monotonic()
    cluster.add_nodes(nodes)
    cluster.simulator.call(Simulator.start_workers)
    cluster.wait_healthy(step.deadline)
    return {"seconds": time.monotonic() - started_at, "join_seconds": joined_at - started_at}


def _run_list_command(step: StepContext, noun: str, expected_rows: int) -> Values:
    cluster = step.cluster
    environment = os.environ | {
        **PLAIN_PYTHON,
        "WARREN_ENDPOINTS": f"unix:{cluster.leader().config.socket_path}",
        "WARREN_CONTEXT": cluster.spec.name,
        "HOME": str(cluster.directory),
    }
    command = (str(Path(sys.executable).with_name("warren")), noun, "ls")
    started_at = time.monotonic()
    try:
        done = subprocess.run(
            command, env=environment, capture_output=True, text=True, timeout=step.limit
        )
    except subprocess.TimeoutExpired:
        raise StepFailed(f"`warren {noun} ls` timed out") from None
    seconds, lines = time.monotonic() - started_at, done.stdout.count("\n")
    if done.returncode or lines < expected_rows:
        raise StepFailed(f"`warren {noun} ls` printed {lines} lines: {done.stderr.strip()}")
    return {"seconds": seconds}


def _fail_nodes(step: StepContext, count: int) -> Values:
    cluster, measurement = step.cluster, step.measurement
    _first_service_replicas(cluster)
    failed = cluster.simulator.call(Simulator.cut_off, count)
    measurement.silent_nodes = measurement.failed_nodes = failed
    try:
        cluster.wait_progress(
            lambda progress: progress.running_tasks >= cluster.task_count,
            "the tasks of the silent nodes are replaced",
            step.deadline,
        )
        return {"seconds": step.elapsed, "replaced_tasks": sum(failed.values())}
    finally:
        cluster.simulator.call(Simulator.restore_network)
