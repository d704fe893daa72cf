"""Controls Warren on the hosts of `tools/bench.py` through the manager API.

Task progress comes from the service's watch. As with Swarm, requests use a Unix socket.
"""

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from datetime import timedelta
from pathlib import Path

from warren.client.client import Client
from warren.client.connection import Connection
from warren.client.waits import wait_service_gone
from warren.core.placement.condition_filters import is_starting
from warren.model.errors import WarrenError
from warren.model.rollouts import UpdatePolicy
from warren.model.security import Security
from warren.model.services import ServiceSpec
from warren.model.tasks import TaskState

from tests.bench import command_line, hosts, rollouts
from tests.bench.hosts import until

WAIT_TIMEOUT = 120.0
CONTAINERS = "run/containerd/io.containerd.grpc.v1.cri/containers/*"
"""The pattern of task containers. It excludes sandboxes, some of which are kept in reserve."""


class Warren:
    """A Warren client that calls one manager, by default the leader."""

    who = "Warren"
    hosts = hosts.OF_WARREN
    units = "warren-[a-z]+|containerd"
    leading_unit = "warren-manager"

    def __init__(self, security: Security | None = None) -> None:
        """Applies `security` to all services that it creates."""
        self._more = {"security": security} if security else {}
        self._client = Client(Connection(endpoints=(), credentials=None, source="bench"))
        self._variables: dict[str, str] = {}
        """The environment variables that point commands at the same manager."""

    def ask(self, host: str) -> None:
        """Sends further requests to this host's manager."""
        socket = hosts.files(host) / "run/warren/warren.sock"
        connection = Connection(endpoints=(f"unix://{socket}",), credentials=None, source="bench")
        self._client.go_on_with(connection)
        self._variables = {"WARREN_ENDPOINTS": connection.endpoints[0]}

    def leader(self) -> str:
        return self._client.get_cluster().leader

    def wait_whole(self) -> None:
        """Waits until all managers are ready and all nodes accept tasks, and switches to the
        leader.
        """
        for _ in until(WAIT_TIMEOUT, "all nodes of the cluster are ready", pause=0.2):
            with suppress(WarrenError, OSError, StopIteration):
                self.ask(self.hosts[0])
                view = self._client.get_cluster()
                if (
                    view.nodes_ready == len(self.hosts)
                    and all(manager.reachable for manager in view.managers)
                    and not any(is_starting(each.node) for each in self._client.list_nodes())
                ):
                    self.ask(view.leader)
                    return

    def create(self, name: str, replicas: int) -> None:
        spec = ServiceSpec(name=name, image=hosts.IMAGE, replicas=replicas, **self._more)
        self._client.apply_service(spec, ("name", "image", "replicas", *self._more))

    def create_again(self, name: str) -> None:
        """Creates a service without tasks, retrying until it succeeds."""
        for _ in until(WAIT_TIMEOUT, f"{name} is created"):
            with suppress(WarrenError):
                self.create(name, 0)
                return

    def wait_running(self, services: Mapping[str, int]) -> None:
        for name, wanted in services.items():
            for view in self._client.watch_service(name, timeout=WAIT_TIMEOUT):
                if view.status.running >= wanted:
                    break

    def replicas_on(self, name: str, host: str) -> int:
        return self._client.get_service(name).node_names.count(host)

    def wait_elsewhere(self, name: str, replicas: int, lost: str) -> None:
        for view in self._client.watch_service(name, timeout=WAIT_TIMEOUT):
            running = [
                task
                for task, node in zip(view.tasks, view.node_names, strict=True)
                if task.status.state is TaskState.RUNNING and node != lost
            ]
            if len(running) >= replicas:
                return

    def replace(self, _replicas: int, revision: int) -> None:
        """Rolls out a new environment and waits for it: two at a time, start-first, no monitor
        period.
        """
        policy = UpdatePolicy(parallelism="2", monitor=timedelta())
        rollouts.roll(self._client, hosts.IMAGE, policy, revision)

    def clear(self) -> None:
        """Removes all services and waits until their tasks are gone."""
        names = [view.service.spec.name for view in self._client.list_services()]
        for name in names:
            self._client.delete_service(name)
        for name in names:
            wait_service_gone(self._client, name, timeout=timedelta(seconds=WAIT_TIMEOUT))
        for _ in until(WAIT_TIMEOUT, "all containers are removed", pause=0.05):
            if not any(any(hosts.files(each).glob(CONTAINERS)) for each in self.hosts):
                return

    def deploy_with_cli(self, services: int) -> float:
        with command_line.services_file(services, hosts.IMAGE) as path:
            return command_line.wall_seconds(compose_up(path), self._variables)

    def cli_cpu_ms(self, *arguments: str) -> float:
        return command_line.cpu_ms(("warren", *arguments), self._variables)

    def seconds_after_slowest(self, command: Callable[[Path], Sequence[str]], count: int) -> float:
        """Deploys new services with the command, and returns how long it outlasts the slowest."""
        with command_line.services_file(count, hosts.IMAGE) as path:
            return command_line.seconds_after_slowest(self._client, command(path), self._variables)


def compose_up(path: Path) -> Sequence[str]:
    return ("warren", "compose", "-f", str(path), "-p", "stack", "up")


def deploy_service(path: Path) -> Sequence[str]:
    return ("ansible-playbook", "-i", "localhost,", "deploy-service.yml", "-e", f"@{path}")
