"""Runs the manager of an earlier release, from the git history, on a loopback address."""

import shlex
import socket
import subprocess
import sys
import sysconfig
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from google.protobuf import descriptor_pb2
from warren.client.client import Client, connect
from warren.model.errors import WarrenError

from tests.contract.support.manager_processes import wait_until

ROOT = Path(__file__).parents[3]
VERSIONS = {"c011b27": 4, "4087e76": 5, "fde201a": 6}
"""The command set version of each release."""

_PROGRAM = """
import sys
from pathlib import Path
from warren.api import warren_pb2
from warren.bootstrap import create, host_routes
from warren.config import Config
from warren.drivers import mesh_key
from warren.manager.main import main
from warren.model.clusters import ClusterSpec
from warren.model.nodes import NodeRole, NodeSpec

home, (api, join, raft) = Path.cwd(), map(int, sys.argv[1:])
assert Path(warren_pb2.__file__).is_relative_to(home)
(home / "schema").write_bytes(warren_pb2.DESCRIPTOR.serialized_pb)
settings = {name: home / name for name in ("state_dir", "run_dir", "audit_dir", "volumes_dir")}
settings |= {"advertise_address": "127.0.1.77", "listen_address": "127.0.1.77"}
settings = {key: value for key, value in settings.items() if hasattr(Config, key)}
(home / "warren.toml").write_text("".join(f'{k} = "{v}"\\n' for k, v in settings.items()))
config = Config(**settings)
host_routes.read = lambda _: ()  # The cluster runs no tasks, so its networks cannot conflict.
create.create_cluster(
    config,
    ClusterSpec(mesh_network="127.0.77.0/29", api_port=api, join_port=join, raft_port=raft),
    NodeSpec(name="m1", roles=(NodeRole.MANAGER, NodeRole.WORKER)),
    mesh_key.public_key(config.mesh_key_path),
)
sys.argv[1:] = ["--config", "warren.toml"]
main()
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class ReleasedManager:
    """The only manager of a cluster."""

    version: int
    endpoint: str
    client: Client
    schema: descriptor_pb2.FileDescriptorProto


def install(release: str, directory: Path) -> Path:
    """Extracts the release's package, and returns a Python that imports it."""
    archive = subprocess.check_output(["git", "-C", ROOT, "archive", f"{release}:agent", "warren"])
    subprocess.run(["tar", "-x", "-C", directory], input=archive, check=True)
    path = shlex.quote(f"{directory}:{sysconfig.get_path('purelib')}")
    python = directory / "python"
    # Without -S, the editable installation would supply the modules that the release lacks.
    python.write_text(f'#!/bin/sh\nPYTHONPATH={path} exec {shlex.quote(sys.executable)} -S "$@"\n')
    python.chmod(0o755)
    return python


@contextmanager
def running(release: str, directory: Path) -> Iterator[ReleasedManager]:
    """Creates a cluster with the code of the release, and waits until its manager leads."""
    command = [str(install(release, directory)), "-c", _PROGRAM, *map(str, _free_ports(3))]
    endpoint = f"unix:{directory}/run_dir/warren.sock"
    with subprocess.Popen(command, cwd=directory) as process:
        try:
            wait_until(lambda: leads(process, endpoint), "the manager leads", 120)
            with connect(endpoints=[endpoint], timeout=60) as client:
                schema = (directory / "schema").read_bytes()
                yield ReleasedManager(
                    version=VERSIONS[release],
                    endpoint=endpoint,
                    client=client,
                    schema=descriptor_pb2.FileDescriptorProto.FromString(schema),
                )
        finally:
            process.kill()


def leads(process: "subprocess.Popen[bytes]", endpoint: str) -> bool:
    assert process.poll() is None, "the manager has exited"
    try:
        with connect(endpoints=[endpoint]) as client:
            return bool(client.get_cluster().leader)
    except WarrenError:
        return False


def _free_ports(count: int) -> list[int]:
    address = ("127.0.1.77", 0)
    with ExitStack() as stack:
        servers = [stack.enter_context(socket.create_server(address)) for _ in range(count)]
        return [each.getsockname()[1] for each in servers]
