"""Tests that the examples of Redis and PostgreSQL fail over, and lose no acknowledged write.

Both run on the same three workers, so each drain and power cut affects both, and Patroni's etcd.
A task on the manager writes to both throughout. The hosts have no upstream DNS server.
"""

import time
from collections.abc import Iterator
from datetime import timedelta
from itertools import pairwise
from pathlib import Path
from typing import Any, NamedTuple

import pytest
import yaml
from warren.client import drains
from warren.client.client import Client
from warren.client.waits import wait_service
from warren.model.nodes import Availability

from tests.harness import ROOT, etcd_service
from tests.harness.cluster import Cluster
from tests.harness.commands import run
from tests.harness.waiting import wait_for

CLUSTER = Cluster(
    name="databases",
    managers=("m1",),
    workers=("w1", "w2", "w3"),
    release="bookworm",
    other_releases={"w3": "trixie"},
    variables={"warren_cluster_node_down_after": "20s"},
    debian_only=True,
)
EXAMPLES = {"etcd": "etcd.yml", "redis": "redis-sentinel.yml", "postgres": "patroni/postgres.yml"}
IMAGES = {"etcd": "etcd:debian", "redis": "apps/redis:1", "postgres": "apps/patroni:1"}
DATABASES = ("redis", "postgres")
TIMEOUT = timedelta(minutes=6)


class Write(NamedTuple):
    number: int
    time: float
    slot: int


@pytest.fixture(scope="module")
def client(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Client]:
    with CLUSTER.installed(), CLUSTER.client() as client:
        if not client.list_services():
            registry = CLUSTER.registry
            run(
                "tests/harness/images/applications/build.sh", registry, "redis", "patroni", "python"
            )
            etcd_service.push_image(f"{registry}/{IMAGES['etcd']}", tmp_path_factory.mktemp("etcd"))
            deploy_writer()
            drains.set_availability(client, "m1", Availability.PAUSE)
            apply(*map(example, EXAMPLES))
        yield client


@pytest.fixture(autouse=True)
def no_write_is_lost(client: Client) -> Iterator[None]:
    """Checks the data once all members replicate again, and prints the writer's results."""
    before = {service: wait_writes(client, service) for service in DATABASES}
    yield
    for service in EXAMPLES:
        wait_service(client, service, timeout=TIMEOUT)
    for service in DATABASES:
        assert lost_writes(client, service) == set()
        writes = acknowledged(client, service)[len(before[service]) - 1 :]
        pause = max(later.time - earlier.time for earlier, later in pairwise(writes))
        print(f"\n{service}: {len(writes) - 1} writes, none lost, longest pause {pause:.1f} s")


@pytest.mark.parametrize("service", DATABASES)
def test_an_update_replaces_every_member_on_its_node(client: Client, service: str) -> None:
    before = members(client, service)

    apply(example(service, VERSION=str(time.time())))

    after = members(client, service)
    assert {slot: node for slot, (_, node) in after.items()} == {
        slot: node for slot, (_, node) in before.items()
    }
    assert not set(before.values()) & set(after.values())


@pytest.mark.parametrize("service", DATABASES)
def test_writes_resume_while_the_primarys_node_is_drained(client: Client, service: str) -> None:
    slot, node = primary(client, service)

    drains.set_availability(client, node, Availability.DRAIN)
    try:
        drains.wait_drained(client, node, timeout=TIMEOUT)

        assert [lost_writes(client, each) for each in DATABASES] == [set(), set()]
        assert primary(client, service)[0] != slot
    finally:
        drains.set_availability(client, node, Availability.ACTIVE)


@pytest.mark.parametrize("service", DATABASES)
def test_writes_resume_while_the_primarys_node_has_no_power(client: Client, service: str) -> None:
    slot, node = primary(client, service)

    CLUSTER.fleet("kill", node)
    try:
        wait_for(lambda: lookup_error(client, f"{slot}.tasks.{service}"), bool)

        assert lookup_error(client, f"{slot}.tasks.{service}") == "EAI_NONAME"
        assert [lost_writes(client, each) for each in DATABASES] == [set(), set()]
        assert primary(client, service)[0] != slot
    finally:
        CLUSTER.fleet("start", node)


def example(service: str, **env: str) -> dict[str, Any]:
    """Returns the shipped manifest, with Debian's programs as its images."""
    declaration: dict[str, Any] = yaml.safe_load(
        (ROOT / "examples" / EXAMPLES[service]).read_text()
    )
    spec = declaration.get("service") or declaration["services"][service]
    spec.pop("build", None)
    spec["env"] = spec.get("env", {}) | env
    for container in (spec, *spec.get("sidecars", ())):
        container["image"] = f"{CLUSTER.registry}/{IMAGES[service]}"
    return declaration


def deploy_writer() -> None:
    writer = {
        "image": f"{CLUSTER.registry}/apps/python:1",
        "command": ["python3", "/writer.py"],
        "env": {"PASSWORD": "test"},
        "configs": [{"name": "writer", "target": "/writer.py"}],
        "placement": {"constraints": ["node.name == m1"]},
    }
    apply(
        {
            "services": {"writer": writer},
            "configs": {"writer": {"src": str(Path(__file__).with_name("writer.py"))}},
            "secrets": {f"{service}-password": {"value": "test"} for service in DATABASES},
        }
    )


def apply(*declarations: dict[str, Any]) -> None:
    files = [CLUSTER.directory / f"{number}.yml" for number in range(len(declarations))]
    for file, declaration in zip(files, declarations, strict=True):
        file.write_text(yaml.safe_dump(declaration))
    CLUSTER.warren("apply", "--wait-timeout=10m", *(f"--file={file}" for file in files))


def members(client: Client, service: str) -> dict[int, tuple[str, str]]:
    """Returns the ID and the node of each slot's task."""
    view = client.get_service(service)
    pairs = zip(view.tasks, view.node_names, strict=True)
    return {task.slot: (task.id, node) for task, node in pairs if task.wanted}


def primary(client: Client, service: str) -> tuple[int, str]:
    """Returns the slot and the node of the member that has acknowledged the last write."""
    slot = acknowledged(client, service)[-1].slot
    return slot, members(client, service)[slot][1]


def lost_writes(client: Client, service: str) -> set[int]:
    """Waits until writes succeed, and returns the acknowledged numbers that the primary lacks."""
    numbers = {write.number for write in wait_writes(client, service)}
    stored = wait_for(lambda: in_writer(client, "python3", "/writer.py", service), bool)
    return numbers - set(map(int, stored.split()))


def wait_writes(client: Client, service: str) -> list[Write]:
    """Waits until more writes have been acknowledged, and returns all of them."""
    enough = len(acknowledged(client, service)) + 20
    return wait_for(lambda: acknowledged(client, service), lambda found: len(found) >= enough)


def acknowledged(client: Client, service: str) -> list[Write]:
    lines = map(str.split, in_writer(client, "cat", f"/tmp/{service}").split("\n")[:-1])
    return [Write(int(number), float(at), int(host[0])) for number, at, host in lines]


def lookup_error(client: Client, name: str) -> str:
    """Returns the error of getaddrinfo for the name, or "" if it resolves."""
    return in_writer(client, "python3", "-c", LOOKUP, name).strip()


def in_writer(client: Client, *command: str) -> str:
    return client.execute("writer.1", command, timeout=timedelta(minutes=1)).stdout.decode()


LOOKUP = """
import socket, sys
try:
    socket.getaddrinfo(sys.argv[1], 0)
except socket.gaierror as error:
    print("EAI_NONAME" if error.errno == socket.EAI_NONAME else error)
"""
