"""Controls Docker Swarm on the hosts of `tools/bench.py` through the dockerd API.

Swarm has no stream of task events, so this polls every 10 ms, which costs dockerd less than a
millisecond. Like the docker command, it names the image by digest, so that no host contacts the
registry for an image that it has.
"""

import http.client
import json
import socket
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any
from urllib.parse import quote

from tests.bench import command_line, hosts, swarm_hosts
from tests.bench.hosts import until
from tests.bench.rollouts import SERVICE

PREFIX = "/v1.44"
WAIT_TIMEOUT = 120.0
ANSWER = 1.0
"""The seconds after which a write is retried during a failover, so that a request that was lost
with the old leader does not delay the measurement.
"""


class DockerApiError(Exception):
    """An error response from dockerd."""

    def __init__(self, status: int, message: str) -> None:
        super().__init__(f"{status}: {message}")
        self.status = status


TRANSIENT_ERRORS = (DockerApiError, OSError, http.client.HTTPException, StopIteration)
"""The errors that occur while the swarm has no leader or dockerd is starting."""


class Swarm:
    """A Swarm client that calls one manager, by default the leader."""

    who = "Swarm"
    hosts = hosts.OF_SWARM
    units = "docker|containerd"
    leading_unit = "docker"

    def __init__(self) -> None:
        self._socket = ""
        self._image = ""

    def ask(self, host: str) -> None:
        """Sends further requests to this host's manager."""
        self._socket = str(hosts.files(host) / "run/docker.sock")

    def leader(self) -> str:
        nodes = self._call("GET", "/nodes")
        leads = (each for each in nodes if each.get("ManagerStatus", {}).get("Leader"))
        return str(next(leads)["Description"]["Hostname"])

    def wait_whole(self) -> None:
        """Waits until all managers and workers are ready, and switches to the leader."""
        for _ in until(WAIT_TIMEOUT, "all nodes of the swarm are ready", pause=0.2):
            with suppress(*TRANSIENT_ERRORS):
                self.ask(self.hosts[0])
                nodes = self._call("GET", "/nodes", timeout=5.0)
                if len(nodes) == len(self.hosts) and all(map(_is_well, nodes)):
                    self.ask(self.leader())
                    return

    def create(self, name: str, replicas: int) -> None:
        self._call("POST", "/services/create", self._spec(name, replicas))

    def create_again(self, name: str) -> None:
        """Creates a service without tasks, retrying until it succeeds."""
        for _ in until(WAIT_TIMEOUT, f"{name} is created"):
            with suppress(*TRANSIENT_ERRORS):
                self._create_once(name)
                return

    def _create_once(self, name: str) -> None:
        try:
            self._call("POST", "/services/create", self._spec(name, 0), timeout=ANSWER)
        except DockerApiError as refusal:
            if refusal.status != http.client.CONFLICT:  # an earlier attempt succeeded
                raise

    def wait_running(self, services: Mapping[str, int]) -> None:
        for _ in until(WAIT_TIMEOUT, f"{len(services)} services run"):
            status = {
                each["Spec"]["Name"]: each["ServiceStatus"]["RunningTasks"]
                for each in self._call("GET", "/services?status=true")
            }
            if all(status.get(name, 0) >= wanted for name, wanted in services.items()):
                return

    def replicas_on(self, name: str, host: str) -> int:
        asked = {"service": [name], "node": [host], "desired-state": ["running"]}
        return len(self._call("GET", f"/tasks?filters={quote(json.dumps(asked))}"))

    def wait_elsewhere(self, name: str, replicas: int, lost: str) -> None:
        nodes = self._call("GET", "/nodes")
        there = {each["ID"] for each in nodes if each["Description"]["Hostname"] != lost}
        asked = quote(json.dumps({"service": [name], "desired-state": ["running"]}))
        for _ in until(WAIT_TIMEOUT, f"{name} runs elsewhere"):
            tasks = self._call("GET", f"/tasks?filters={asked}")
            running = [
                task
                for task in tasks
                if task["Status"]["State"] == "running" and task["NodeID"] in there
            ]
            if len(running) >= replicas:
                return

    def replace(self, replicas: int, revision: int) -> None:
        """Rolls out a new environment and waits for it: two at a time, start-first, no monitor
        period.
        """
        name = SERVICE
        service = self._call("GET", f"/services/{name}")
        spec = self._spec(name, replicas, revision)
        version = service["Version"]["Index"]
        self._call("POST", f"/services/{name}/update?version={version}", spec)
        for _ in until(WAIT_TIMEOUT, f"{name} is updated"):
            service = self._call("GET", f"/services/{name}")
            if service["Version"]["Index"] > version:
                state = service.get("UpdateStatus", {}).get("State")
                if state == "completed":
                    return
                if state not in (None, "", "updating"):
                    raise DockerApiError(0, f"the update of {name} is {state}")

    def clear(self) -> None:
        """Removes all services and waits until their tasks are gone."""
        for service in self._call("GET", "/services"):
            self._call("DELETE", f"/services/{service['ID']}")
        for _ in until(WAIT_TIMEOUT, "all tasks are gone", pause=0.05):
            if not self._call("GET", "/tasks"):
                return

    def deploy_with_cli(self, services: int) -> float:
        """Deploys a stack. As in the other benchmarks, its tasks have no overlay network."""
        networks = {"default": {"name": "bridge", "external": True}}
        with command_line.services_file(services, self._pinned_image(), networks=networks) as path:
            deploy = ("stack", "deploy", "--detach=false", "--resolve-image=never")
            command = (swarm_hosts.cli(), *deploy, "-c", str(path), "stack")
            return command_line.wall_seconds(command, self._variables)

    def cli_cpu_ms(self, *arguments: str) -> float:
        return command_line.cpu_ms((swarm_hosts.cli(), *arguments), self._variables)

    @property
    def _variables(self) -> Mapping[str, str]:
        return {"DOCKER_HOST": f"unix://{self._socket}"}

    # ------------------------------------------------------------ set-up

    def found(self) -> None:
        """Creates a swarm in which every host is a manager and a worker and has the image."""
        first, *others = self.hosts
        self.ask(first)
        for _ in until(WAIT_TIMEOUT, "dockerd answers"):
            with suppress(*TRANSIENT_ERRORS):
                self._call("GET", "/info")
                break
        place = {"ListenAddr": "0.0.0.0:2377", "AdvertiseAddr": hosts.CLUSTER.address(first)}
        self._call("POST", "/swarm/init", place)
        token = self._call("GET", "/swarm")["JoinTokens"]["Manager"]
        remote = {"RemoteAddrs": [f"{hosts.CLUSTER.address(first)}:2377"], "JoinToken": token}
        for host in others:
            self.ask(host)
            place["AdvertiseAddr"] = hosts.CLUSTER.address(host)
            self._call("POST", "/swarm/join", {**place, **remote})
        for host in self.hosts:
            self.ask(host)
            self._call("POST", f"/images/create?fromImage={quote(hosts.IMAGE, safe='')}")

    def _spec(self, name: str, replicas: int, revision: int = 1) -> dict[str, Any]:
        container = {"Image": self._pinned_image(), "Env": [f"REVISION={revision}"]}
        return {
            "Name": name,
            "TaskTemplate": {"ContainerSpec": container},
            "Mode": {"Replicated": {"Replicas": replicas}},
            "UpdateConfig": {"Parallelism": 2, "Order": "start-first", "Monitor": 1_000_000},
        }

    def _pinned_image(self) -> str:
        if not self._image:
            image = self._call("GET", f"/images/{quote(hosts.IMAGE, safe='')}/json")
            self._image = image["RepoDigests"][0]
        return self._image

    def _call(
        self, method: str, path: str, body: object = None, timeout: float = WAIT_TIMEOUT
    ) -> Any:
        """Returns the JSON response. Each call uses a new connection, which takes microseconds."""
        connection = _Connection(self._socket, timeout)
        try:
            text = None if body is None else json.dumps(body)
            headers = {"Content-Type": "application/json"}
            connection.request(method, PREFIX + path, text, headers)
            response = connection.getresponse()
            answer = response.read()
        finally:
            connection.close()
        if response.status >= 400:
            raise DockerApiError(response.status, answer.decode(errors="replace").strip())
        if response.headers.get_content_type() != "application/json" or not answer.strip():
            return None
        lines: Sequence[bytes] = answer.splitlines()
        return json.loads(answer) if len(lines) == 1 else [json.loads(line) for line in lines]


class _Connection(http.client.HTTPConnection):
    """An HTTP connection over a Unix socket."""

    def __init__(self, path: str, timeout: float) -> None:
        super().__init__("docker", timeout=timeout)
        self._path = path

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        self.sock.settimeout(self.timeout)
        self.sock.connect(self._path)


def _is_well(node: Mapping[str, Any]) -> bool:
    manager = node.get("ManagerStatus", {})
    return node["Status"]["State"] == "ready" and manager.get("Reachability") == "reachable"
