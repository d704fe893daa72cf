"""Starts three real managers with simulated workers, and waits for states of that cluster.

Observing the cluster must not load the leader. The leader is identified from the managers' logs,
progress is read from the simulator, and only the final confirmation is read from a follower.
"""

import re
import resource
import socket
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path

from warren.bootstrap import join, node_files
from warren.config import Config
from warren.drivers import mesh_key
from warren.model.clusters import ClusterSpec
from warren.model.errors import WarrenError
from warren.model.nodes import NodeRole, NodeSpec
from warren.model.stores import StoreEngine

from tests.bench.scale import snapshot, workload
from tests.bench.scale.simulator import Progress, Simulator, SimulatorProcess
from tests.bench.scale.worker import NodeIdentity
from tests.contract.support import manager_clusters, manager_processes
from tests.contract.support.etcd_servers import ROLE_LEASE_SECONDS, EtcdCluster
from tests.contract.support.manager_processes import Host

MANAGER_ADDRESSES = ("127.87.0.1", "127.87.0.2", "127.87.0.3")
PLAIN_PYTHON = {"PYTHONPATH": ""}
"""The variables that turn off `tests/harness/fast_start`, which changes garbage collection."""

_START_SECONDS = 90.0
_POLL_SECONDS = 0.025
_FOLLOWER_POLL_SECONDS = 0.1
_QUIET_SECONDS = 0.7
"""The time without an update to any node after which a change counts as fully delivered."""


class StepFailed(Exception):
    """The cluster did not do what a step expects within the time limit."""


class ScaleCluster:
    """A running cluster, with the numbers of nodes and tasks that it is expected to have."""

    def __init__(self, directory: Path, managers: list[Host], simulator: SimulatorProcess) -> None:
        self.directory, self.managers, self.simulator = directory, managers, simulator
        self.spec = managers[0].spec
        self.node_count = 0
        self.services: dict[str, int] = {}
        """The number of replicas by service name."""

    @property
    def task_count(self) -> int:
        return sum(self.services.values())

    def running_managers(self) -> list[Host]:
        return [host for host in self.managers if host.process is not None]

    def leader(self) -> Host:
        """Returns the running manager that has most recently won an election."""
        return max(self.running_managers(), key=lambda host: max(terms_won(host), default=0))

    def follower(self) -> Host:
        """Returns a manager other than the leader, unless the leader is the only one."""
        leader = self.leader()
        return next((host for host in self.running_managers() if host is not leader), leader)

    def progress(self) -> Progress:
        return self.simulator.call(Simulator.progress)

    def add_nodes(self, nodes: list[NodeIdentity]) -> None:
        self.simulator.call(Simulator.add_nodes, nodes)
        self.node_count += len(nodes)

    def wait_progress(
        self, condition: Callable[[Progress], bool], what: str, deadline: float
    ) -> Progress:
        """Polls the simulator until the condition holds. `deadline` is a monotonic time."""
        while not condition(progress := self.progress()):
            if time.monotonic() > deadline:
                raise StepFailed(
                    f"timed out waiting until {what}: {progress.sessions} of {self.node_count} "
                    f"nodes have sessions, and {progress.running_tasks} of {self.task_count} "
                    "tasks are running"
                )
            time.sleep(_POLL_SECONDS)
        return progress

    def wait_healthy(self, deadline: float) -> None:
        """Waits until workers and managers agree that all nodes are ready and all tasks run."""
        expected = (self.node_count, self.task_count)
        self.wait_progress(
            lambda progress: (progress.sessions, progress.running_tasks) == expected,
            "the cluster is healthy",
            deadline,
        )
        with self.follower().client() as client:
            while True:
                view = client.get_cluster(stale=True)
                if (view.nodes_ready, view.tasks_running) == expected:
                    return
                if time.monotonic() > deadline:
                    raise StepFailed(
                        f"timed out: the managers have {view.nodes_ready} of {self.node_count} "
                        f"nodes as ready, and {view.tasks_running} of {self.task_count} tasks as "
                        "running"
                    )
                time.sleep(_FOLLOWER_POLL_SECONDS)

    def wait_settled(self, deadline: float) -> None:
        """Waits until the cluster is healthy and the leader has nothing left to send."""
        self.wait_healthy(deadline)
        self.wait_progress(
            lambda progress: time.monotonic() - progress.last_update_at > _QUIET_SECONDS,
            "the leader stops sending updates",
            deadline,
        )

    def restart_managers(self) -> None:
        """Starts the managers that were killed, and waits until they have caught up."""
        for host in self.managers:
            if host.process is None:
                _start(host)
                self._wait_caught_up(host)

    def _wait_caught_up(self, host: Host) -> None:
        def applied_index(manager: Host) -> int:
            try:
                with manager.client() as client:
                    return client.get_cluster(stale=True).index
            except WarrenError:
                return 0

        leader = self.leader()
        other = next((m for m in self.running_managers() if m not in (host, leader)), leader)
        index = max(applied_index(other), 1)
        manager_processes.wait_until(
            lambda: applied_index(host) >= index, f"{host.name} catches up", _START_SECONDS
        )


def join_host(directory: Path, number: int, token: str, managers: Sequence[Host]) -> NodeIdentity:
    """Joins a new host with the product's own code, and keeps its files below `directory`."""
    name, address = snapshot.node_name(number), snapshot.node_address(number)
    config = Config(state_dir=directory / name, run_dir=directory / name, advertise_address=address)
    endpoints = [f"{host.address}:{host.spec.join_port}" for host in managers]
    join.join(config, token, endpoints, NodeSpec(name=name))
    return NodeIdentity(
        name=name,
        address=address,
        public_key=mesh_key.public_key(config.mesh_key_path),
        certificate=node_files.pki_path(config) / "node.crt",
        key=node_files.pki_path(config) / "node.key",
    )


def terms_won(host: Host) -> list[int]:
    return [int(term) for term in re.findall(r"became the leader in term (\d+)", host.log)]


@contextmanager
def running(
    directory: Path,
    node_count: int,
    *,
    tasks_per_node: int = 0,
    store: StoreEngine = StoreEngine.RAFT,
) -> Iterator[ScaleCluster]:
    """Yields a cluster whose workers have not started yet, and ends its processes on exit."""
    _, file_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (file_limit, file_limit))
    spec, services = cluster_spec(), workload.services_for(node_count * tasks_per_node)
    with ExitStack() as stack:
        managers = [
            Host(directory, number, spec=spec, address=address)
            for number, address in enumerate(MANAGER_ADDRESSES, 1)
        ]
        for host in managers:
            host.node = NodeSpec(name=host.name, roles=(NodeRole.MANAGER,))
            stack.callback(host.kill)
        if store is StoreEngine.ETCD:
            etcd = stack.enter_context(EtcdCluster(directory / "etcd"))
            manager_clusters.configure_etcd(managers, etcd, lease_seconds=ROLE_LEASE_SECONDS)
        managers[0].create(store)
        ca_certificate, nodes = snapshot.write(managers[0].config, directory, node_count, services)
        _start(managers[0])
        addresses = tuple(f"{address}:{spec.api_port}" for address in MANAGER_ADDRESSES)
        simulator = SimulatorProcess(ca_certificate, addresses)
        stack.callback(simulator.close)
        cluster = ScaleCluster(directory, managers, simulator)
        cluster.services.update(services)
        cluster.add_nodes(nodes)
        _join_managers(*managers)
        yield cluster


def _start(host: Host) -> None:
    host.start(**PLAIN_PYTHON)


def _join_managers(first: Host, *others: Host) -> None:
    manager_processes.wait_until(first.cluster, "the first manager serves", _START_SECONDS)
    token = manager_processes.manager_token(first)
    for host in others:
        host.join(token, first)
        _start(host)
    for host in others:
        manager_processes.wait_until(host.cluster, f"{host.name} serves", _START_SECONDS)

    def all_are_voters() -> bool:
        with first.client() as client:
            views = client.get_cluster(members=True).managers
        return all(view.member is not None and view.member.voter for view in views)

    manager_processes.wait_until(all_are_voters, "all managers are voters", _START_SECONDS)


def cluster_spec() -> ClusterSpec:
    """Returns the default settings with loopback networks and unused ports."""
    with ExitStack() as stack:
        address = (MANAGER_ADDRESSES[0], 0)
        sockets = [stack.enter_context(socket.create_server(address)) for _ in range(3)]
        api_port, join_port, raft_port = (each.getsockname()[1] for each in sockets)
    return ClusterSpec(
        name="scale",
        mesh_network="127.86.0.0/16",
        task_network="100.64.0.0/10",
        vip_network="198.18.0.0/16",
        api_port=api_port,
        join_port=join_port,
        raft_port=raft_port,
    )
