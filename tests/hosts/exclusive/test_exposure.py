"""Compares the exposure diff of each change with real connections and reads before and after it."""

import socket
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from http.client import HTTPConnection
from typing import Any

import pytest
from warren.client import rollouts, stacks
from warren.client.client import Client
from warren.model import declarations
from warren.model.declarations import Ownership

from tests.harness.shared import REGISTRY, on_host
from tests.harness.waiting import wait_until
from tests.hosts.support.tasks import run_in_task

OWNER = Ownership(owner="exposure", prune=True, allow_empty=True)
TIMEOUT = timedelta(minutes=2)
PORT, HOST = 15432, "exposure.example"
ELSEWHERE = "192.0.2.0/24"
"""A network that no host of the fleet is in."""
SERVE = "busybox mkdir -p /www/admin && echo ok > /www/admin/index.html && . /bin/hello.sh"
CONNECT = """
import socket, sys
with socket.socket() as probe:
    probe.settimeout(2)
    print(probe.connect_ex((sys.argv[1], int(sys.argv[2]))))
"""


def service(on: str, **more: Any) -> dict[str, Any]:
    return {
        "image": f"{REGISTRY}/hello:1",
        "command": ["/bin/catatonit", "--", "/bin/busybox", "sh", "-c", SERVE],
        "placement": {"constraints": [f"node.name == {on}"]},
        "drain_delay": "0s",
        "update": {"monitor": "0s"},
        **more,
    }


def db(*allow_from: str) -> dict[str, Any]:
    return service("w1", ports=[{"target": 8080, "published": PORT}], allow_from=allow_from)


def web(*routes: dict[str, Any]) -> dict[str, Any]:
    every = [{"host": HOST, "tls": "off", **each} for each in ({}, *routes)]
    return service("w2", ports=[{"target": 8080}], allow_from=["x-web"], routes=every)


def probes(client: Client, addresses: Mapping[str, str]) -> dict[str, Callable[[], bool]]:
    """Returns the real attempts by name. Each is True if it succeeds."""

    def in_task(name: str, command: str) -> bool:
        exists = any(view.service.spec.name == name for view in client.list_services())
        return exists and run_in_task(client, name, f"{command} > /dev/null && echo yes") == "yes"

    def from_outside() -> bool:
        with socket.socket() as probe:
            probe.settimeout(2)
            return probe.connect_ex((addresses["m2"], PORT)) == 0

    def from_m1() -> bool:
        return on_host("m1", f"python3 -c '{CONNECT}' {addresses['m2']} {PORT}").strip() == "0"

    def gets(path: str) -> bool:
        connection = HTTPConnection(addresses["m1"], timeout=5)
        try:
            connection.request("GET", path, headers={"Host": HOST})
            return connection.getresponse().status == 200
        except OSError:
            return False
        finally:
            connection.close()

    call = "busybox timeout 3 busybox wget -qO- http://x-db:8080/"
    return {
        "outside to db": from_outside,
        "m1 to db": from_m1,
        "cron to db": lambda: in_task("x-cron", call),
        "late to db": lambda: in_task("x-late", call),
        "web to db": lambda: in_task("x-web", call),
        "/": lambda: gets("/"),
        "/admin": lambda: gets("/admin/"),
        "secret": lambda: in_task("x-cron", "busybox cat /run/secrets/x-password"),
        "raw socket": lambda: in_task("x-cron", "busybox ping -c 1 127.0.0.1"),
    }


def apply(client: Client, services: Mapping[str, Any], *, dry_run: bool) -> tuple[str, ...]:
    sections = {
        "services": [{"name": name, **each} for name, each in services.items()],
        "secrets": [{"name": "x-password", "value": "hunter2"}],
    }
    declaration = declarations.parse(sections, lambda _: b"")
    applied = client.apply_declaration(declaration, OWNER, dry_run=dry_run)
    if not dry_run:
        rollouts.wait_all_applied(client, applied.services, timeout=TIMEOUT)
    return applied.exposure


@pytest.fixture
def cleanup(client: Client) -> Iterator[None]:
    yield
    removed = client.apply_declaration(declarations.Declaration(), OWNER).pruned
    stacks.wait_gone(client, removed, timeout=TIMEOUT)
    client.delete_secret("x-password")


@pytest.mark.usefixtures("cleanup")
def test_what_is_predicted_opens_and_nothing_else_does(
    client: Client, addresses: dict[str, str]
) -> None:
    m1, port = addresses["m1"], f"port {PORT} of x-db (target 8080) becomes reachable from"
    closed = {"path": "/admin", "allow": [ELSEWHERE]}
    no_raw = {"capabilities": {"drop": ["NET_RAW"]}}
    opened_by = {
        "x-db becomes reachable from x-cron": {"cron to db"},
        "x-db becomes reachable from x-late": {"late to db"},
        "x-db becomes reachable from all services": {"cron to db", "late to db", "web to db"},
        f"{port} {m1}": {"m1 to db"},
        f"{port} any address": {"m1 to db", "outside to db"},
        f"{HOST}/admin of x-web loses its allow list": {"/admin"},
        "x-cron can now read secret x-password": {"secret"},
        "x-cron gains the capability NET_RAW": {"raw socket"},
    }
    """The attempts that each line allows. Any other line fails the test."""
    services = {
        "x-db": db("x-late", ELSEWHERE),
        "x-web": web(closed),
        "x-cron": service("w2", security=no_raw, secrets=[]),
    }
    changes = (
        ({"x-db": db("x-late", "192.0.2.0/25", "192.0.2.128/25")}, set()),
        ({"x-db": db("x-late", "x-cron", ELSEWHERE)}, set()),
        ({"x-late": service("m1")}, set()),
        ({"x-db": db("x-late", m1)}, {"cron to db"}),
        ({"x-db": db()}, set()),
        ({"x-web": web({"path": "/admin"})}, set()),
        ({"x-web": web(closed)}, {"/admin"}),
        ({"x-web": web()}, set()),
        ({"x-cron": service("w2", security=no_raw, secrets=[{"name": "x-password"}])}, set()),
        ({"x-cron": service("w2", security={}, secrets=[])}, {"secret"}),
    )
    """Each change, with the attempts that stop to succeed."""
    attempts = probes(client, addresses)

    def succeeding() -> set[str]:
        with ThreadPoolExecutor(len(attempts)) as pool:
            results = pool.map(lambda attempt: attempt(), attempts.values())
            return {name for name, result in zip(attempts, results, strict=True) if result}

    def wait_exactly(expected: set[str]) -> None:
        wait_until(lambda: succeeding() >= expected, seconds=30)
        assert succeeding() == expected

    apply(client, services, dry_run=False)
    before = {"/"}
    wait_exactly(before)
    for change, closes in changes:
        services |= change

        lines = apply(client, services, dry_run=True)

        assert [line for line in lines if opened_by[line] <= before] == []
        assert apply(client, services, dry_run=False) == lines
        before = before.union(*(opened_by[line] for line in lines)) - closes
        wait_exactly(before)
    assert before == attempts.keys() - {"secret"}
