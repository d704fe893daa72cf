"""Warren on the hosts of `tools/bench.py`, spoken to through the API of its managers.

What tasks do is heard from the watch of their service. A manager is asked by its Unix socket, as
Swarm's is.
"""

from collections.abc import Mapping
from contextlib import suppress
from datetime import timedelta

from warren.client.client import Client
from warren.client.connection import Connection
from warren.client.waits import wait_service_gone
from warren.model.errors import WarrenError
from warren.model.rollouts import UpdatePolicy
from warren.model.security import Security
from warren.model.services import ServiceSpec
from warren.model.tasks import TaskState

from tests.bench import hosts, rollouts
from tests.bench.hosts import until

PATIENCE = 120.0
CONTAINERS = "run/containerd/io.containerd.grpc.v1.cri/containers/*"
"""Of tasks: sandboxes are elsewhere, and some are kept in reserve."""


class Warren:
    """Asked through one manager, the leader unless said otherwise."""

    who = "Warren"
    hosts = hosts.OF_WARREN
    units = "warren-[a-z]+|containerd"
    leading_unit = "warren-manager"

    def __init__(self, security: Security | None = None) -> None:
        """`security`: of the services that it creates."""
        self._more = {"security": security} if security else {}
        self._client = Client(Connection(endpoints=(), credentials=None, source="bench"))

    def ask(self, host: str) -> None:
        """From now on, ask this host's manager."""
        socket = hosts.files(host) / "run/warren/warren.sock"
        connection = Connection(endpoints=(f"unix://{socket}",), credentials=None, source="bench")
        self._client.go_on_with(connection)

    def leader(self) -> str:
        return self._client.get_cluster().leader

    def wait_whole(self) -> None:
        """Until all managers and workers take part; then the leader is asked."""
        for _ in until(PATIENCE, "all nodes of the cluster are ready", pause=0.2):
            with suppress(WarrenError, OSError, StopIteration):
                self.ask(self.hosts[0])
                view = self._client.get_cluster()
                if view.nodes_ready == len(self.hosts) and all(m.reachable for m in view.managers):
                    self.ask(view.leader)
                    return

    def create(self, name: str, replicas: int) -> None:
        spec = ServiceSpec(name=name, image=hosts.IMAGE, replicas=replicas, **self._more)
        self._client.apply_service(spec, ("name", "image", "replicas", *self._more))

    def create_again(self, name: str) -> None:
        """Create a service without tasks, however often it takes."""
        for _ in until(PATIENCE, f"{name} is created"):
            with suppress(WarrenError):
                self.create(name, 0)
                return

    def wait_running(self, services: Mapping[str, int]) -> None:
        for name, wanted in services.items():
            for view in self._client.watch_service(name, timeout=PATIENCE):
                if view.status.running >= wanted:
                    break

    def wait_elsewhere(self, name: str, replicas: int, lost: str) -> None:
        for view in self._client.watch_service(name, timeout=PATIENCE):
            running = [
                task
                for task, node in zip(view.tasks, view.node_names, strict=True)
                if task.status.state is TaskState.RUNNING and node != lost
            ]
            if len(running) >= replicas:
                return

    def replace(self, _replicas: int, revision: int) -> None:
        """Another environment, two tasks at a time, start first, not watched; until it is done."""
        policy = UpdatePolicy(parallelism="2", monitor=timedelta())
        rollouts.roll(self._client, hosts.IMAGE, policy, revision)

    def clear(self) -> None:
        """Remove all services, and wait until their last task is gone."""
        names = [view.service.spec.name for view in self._client.list_services()]
        for name in names:
            self._client.delete_service(name)
        for name in names:
            wait_service_gone(self._client, name, timeout=timedelta(seconds=PATIENCE))
        for _ in until(PATIENCE, "all containers are removed", pause=0.05):
            if not any(any(hosts.files(each).glob(CONTAINERS)) for each in self.hosts):
                return
