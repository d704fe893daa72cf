"""Runs real `warren-manager` processes on loopback addresses.

The mesh network is part of 127/8, so managers reach each other's Raft addresses without a mesh.
"""

import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import timedelta
from pathlib import Path
from typing import TypeVar

from warren.bootstrap import create, join
from warren.client import Client
from warren.client.connection import Connection
from warren.config import Config
from warren.drivers import mesh_key
from warren.model.clusters import ClusterSpec
from warren.model.errors import WarrenError
from warren.model.nodes import NodeRole, NodeSpec
from warren.model.stores import StoreEngine
from warren.model.views import ClusterView

from tests.contract.support.forked_managers import ForkedManager

T = TypeVar("T")

DEADLINE = 30.0
SPEC = ClusterSpec(
    name="demo",
    mesh_network="127.0.0.0/29",
    api_port=21443,
    join_port=21444,
    raft_port=21445,
)


class Host:
    """A host that can run a manager. Host numbers start at 1."""

    forks = False
    """True if managers are forked to start faster. Forks share memory, so benchmarks must not use
    them.
    """

    def __init__(
        self,
        directory: Path,
        number: int,
        *,
        spec: ClusterSpec = SPEC,
        address: str = "",
        namespace: str = "",
    ) -> None:
        """Creates the host. `namespace` is the manager's network namespace, by default the current
        one.
        """
        self.name = f"m{number}"
        self.address = address or f"127.0.1.{number}"
        self.spec = spec
        self.namespace = namespace
        self.directory = directory / self.name
        self.directory.mkdir()
        self.config = Config(
            state_dir=self.directory / "state",
            run_dir=self.directory / "run",
            audit_dir=self.directory / "audit",
            etcd_settings=self.directory / "etcd.toml",
            advertise_address=self.address,
            listen_address=self.address,
        )
        self.node = NodeSpec(name=self.name, roles=(NodeRole.MANAGER, NodeRole.WORKER))
        self.process: subprocess.Popen[bytes] | ForkedManager | None = None
        (self.directory / "warren.toml").write_text(
            "".join(
                f'{key} = "{getattr(self.config, key)}"\n'
                for key in (
                    "state_dir",
                    "run_dir",
                    "audit_dir",
                    "etcd_settings",
                    "advertise_address",
                    "listen_address",
                )
            )
        )

    @property
    def log(self) -> str:
        """Returns the manager's stderr from all of its runs."""
        return (self.directory / "log").read_text()

    def create(self, store: StoreEngine = StoreEngine.RAFT) -> None:
        """Creates a cluster on this host. For etcd, the file `config.etcd_settings` must exist."""
        public_key = mesh_key.public_key(self.config.mesh_key_path)
        create.create_cluster(self.config, self.spec, self.node, public_key, store=store)

    def join(self, token: str, *others: "Host") -> None:
        """Joins the cluster through any of `others`."""
        endpoints = [f"{other.address}:{self.spec.join_port}" for other in others]
        join.join(self.config, token, endpoints, self.node)

    def start(self, **variables: str) -> None:
        """Starts the manager with these environment variables, without waiting until it serves."""
        # The client in this process silences gRPC logging, and managers must not inherit that.
        inherited = {k: v for k, v in os.environ.items() if k != "GRPC_VERBOSITY"}
        environment = {**inherited, **variables}
        words = ("--config", str(self.directory / "warren.toml"))
        if self.forks and not variables:
            (self.directory / "log").touch()
            self.process = ForkedManager(words, environment, self.directory / "log", self.namespace)
            return
        with (self.directory / "log").open("ab") as log:
            self.process = subprocess.Popen(
                [
                    *(("ip", "netns", "exec", self.namespace) if self.namespace else ()),
                    sys.executable,
                    "-c",
                    "from warren.manager.main import main; main()",
                    *words,
                ],
                env=environment,
                stderr=log,
            )

    def kill(self) -> None:
        """Kills the manager, like a power failure except that the kernel's buffers survive."""
        if self.process is not None:
            self.process.kill()
            self.process.wait()
        self.process = None

    def terminate(self) -> int:
        """Stops the manager as systemd would, and returns its exit status."""
        assert self.process is not None
        self.process.terminate()
        status = self.process.wait(timeout=DEADLINE)
        self.process = None
        return status

    @contextmanager
    def client(self, timeout: float = 10.0) -> Iterator[Client]:
        """Yields a client on the host's Unix socket."""
        connection = Connection(
            endpoints=(f"unix:{self.config.socket_path}",), credentials=None, source="test"
        )
        with Client(connection, timeout=timeout) as client:
            yield client

    def cluster(self) -> ClusterView | None:
        """Returns this manager's current view of the cluster, or None if the request fails."""
        try:
            with self.client(timeout=3.0) as client:
                return client.get_cluster()
        except WarrenError:
            return None


def wait_until(condition: Callable[[], T | None], what: str, deadline: float = DEADLINE) -> T:
    """Returns the first truthy result of `condition`. Raises AssertionError with `what` on
    timeout.
    """
    end = time.monotonic() + deadline
    while time.monotonic() < end:
        answer = condition()
        if answer:
            return answer
        time.sleep(0.05)
    raise AssertionError(f"not within {deadline:g} s: {what}")


def manager_token(host: Host) -> str:
    """Returns a new join token for managers."""
    with host.client() as client:
        return client.create_join_token(NodeRole.MANAGER, timedelta(hours=1)).token


@contextmanager
def hosts(directory: Path, count: int, *, spec: ClusterSpec = SPEC) -> Iterator[list[Host]]:
    """Yields hosts without a cluster, and kills their managers on exit."""
    made = [Host(directory, number, spec=spec) for number in range(1, count + 1)]
    try:
        yield made
    finally:
        for host in made:
            host.kill()


def form_cluster(made: list[Host], store: StoreEngine = StoreEngine.RAFT) -> Host:
    """Forms a cluster from the hosts, and returns the first one, which created it."""
    first, *others = made
    first.create(store)
    first.start()
    wait_until(first.cluster, "m1 serves")
    token = manager_token(first)
    for host in others:
        host.join(token, first)
        host.start()
    return first


def members(view: ClusterView | None) -> list[str]:
    """Returns the names of the managers that the responding manager is in contact with."""
    return [] if view is None else [m.node.spec.name for m in view.managers if m.reachable]
