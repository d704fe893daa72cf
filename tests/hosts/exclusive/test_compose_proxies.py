"""Runs the examples of docs/deploy/compose-proxies.md on real hosts that are all edge nodes."""

import contextlib
import socket
import ssl
from concurrent.futures import ThreadPoolExecutor

import pytest
import yaml

from tests.harness.documented import blocks_in
from tests.harness.shared import REGISTRY
from tests.harness.waiting import wait_until
from tests.hosts.support.compose_applications import Application
from tests.hosts.support.ingress import request_via

NODES = ("m1", "w2")
"""These nodes cover both Debian releases."""
STATUS = ("--no-fail", "--output", "/dev/null", "--write-out", "%{http_code}")
WITH_TLS_PORT = "busybox nc -ll -p 8443 -e busybox head -c 1 & exec busybox sh /bin/hello.sh"
"""No image of the fleet speaks TLS, so the task returns the first byte of the handshake."""


@pytest.fixture
def files(client, tmp_path):
    shop, _, site = map(yaml.safe_load, blocks_in("deploy/compose-proxies.md"))
    site["services"]["web"]["entrypoint"] = ["/bin/busybox", "sh", "-c", WITH_TLS_PORT]
    shop["services"]["web"]["x-warren"] = {"allow_from": ["site-web"]}  # Edge nodes still connect.
    found = []
    for project in (shop, site):
        quick = {"image": f"{REGISTRY}/hello:1", "init": True, "stop_grace_period": "1s"}
        project["services"]["web"] |= quick
        found.append(tmp_path / f"{project['name']}.yaml")
        found[-1].write_text(yaml.safe_dump(project))
    yield list(map(str, found))
    compose = Application(name="greeting", client=client).run
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda file: compose("-f", str(file), "down"), found))


def first_byte_after_hello(address, name):
    sent = ssl.MemoryBIO()
    client = ssl.create_default_context().wrap_bio(ssl.MemoryBIO(), sent, server_hostname=name)
    with contextlib.suppress(ssl.SSLWantReadError):
        client.do_handshake()
    with contextlib.suppress(OSError), socket.create_connection((address, 443), 2) as connection:
        connection.sendall(sent.read())
        return connection.recv(100)
    return b""


def test_labels_and_published_ports_are_served_by_the_edge_nodes(client, addresses, files):
    compose = Application(name="greeting", client=client).run

    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda file: compose("-f", file, "up", "--wait-timeout", "1m"), files))

    for address in (addresses[node] for node in NODES):
        wait_until(
            lambda a=address: first_byte_after_hello(a, "own.example") == b"\x16", seconds=10
        )
        assert request_via(address, "http://shop.example/").startswith("hello from shop-web.1")
        assert request_via(address, "http://own.example/").startswith("hello from site-web.1")
        assert request_via(address, "http://shop.example/admin.php", *STATUS) == "401"
        signed_in = ("--user", "ann:secret", "--no-fail")
        assert "404 Not Found" in request_via(address, "http://shop.example/admin", *signed_in)
    for file, name in zip(files, ("shop-web", "site-web"), strict=True):
        assert f"{name}: no changes" in compose("-f", file, "up", "--dry-run")
