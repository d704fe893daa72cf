"""Tests that clients learn within 10 s that the host of their task has lost power."""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from warren.model.clusters import ClusterSpec

from tests.harness.waiting import wait_until
from tests.hosts.support.service_mesh import TIMEOUT, a_callee, a_caller, deploy, deployed, on_node
from tests.hosts.support.tasks import run_in_task

API, ROUTE = "lost-api", "lost.example"
CALLERS = {"lost-on-13": ("m2", True), "lost-on-12": ("w2", True), "lost-plain": ("m3", False)}
WAIT = """
import contextlib, socket, sys, time
name, address, port, *request = sys.argv[1:]
connection = socket.create_connection((address, int(port)), timeout=120)
connection.sendall("".join(request).encode())
assert connection.recv(1000)
open(f"/tmp/{name}", "w").close()
with contextlib.suppress(ConnectionResetError):
    while connection.recv(1000):
        pass
print(time.time())
"""
UPGRADE = f"GET / HTTP/1.1\r\nHost: {ROUTE}\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\n"


@pytest.fixture
def default_patience(client):
    before = client.get_cluster().spec
    yield lambda: client.apply_cluster(ClusterSpec(name=before.name), ("node_down_after",))
    client.apply_cluster(before, ("node_down_after",))


def test_idle_connections_are_reset_on_every_path(client, fleet, addresses, default_patience):
    routes = [{"host": ROUTE, "tls": "off", "port": 8080}]
    api = a_callee(API, *CALLERS, routes=routes, placement=on_node("w1"))
    callers = (
        a_caller(name, proxy=has_proxy, placement=on_node(node))
        for name, (node, has_proxy) in CALLERS.items()
    )

    def hold(caller, name, *target):
        command = ("python3", "-c", WAIT, name, *target)
        waiting = pool.submit(client.execute, f"{caller}.1", command, timeout=TIMEOUT)
        wait_until(
            lambda: waiting.done() or run_in_task(client, caller, f"ls /tmp/{name}"), seconds=60
        )
        return {f"{caller} {name}": waiting}

    def hold_all(age):
        held = {}
        for caller in CALLERS:
            held |= hold(caller, f"{age}-session", API, "7000")
        for node in ("m1", "w2"):
            held |= hold("lost-plain", f"{age}-ingress-{node}", addresses[node], "80", UPGRADE)
        return held

    with deployed(client, api, *callers), ThreadPoolExecutor(10) as pool:
        held = hold_all("old")
        reloading = {"traffic_policy": {"retries": 1}, "routes": [{**routes[0], "timeout": "2m"}]}
        deploy(client, api | reloading)
        held |= hold_all("new")
        default_patience()
        try:
            fleet("kill", "w1")
            lost_at = time.time()
            results = {name: each.result() for name, each in held.items()}
        finally:
            fleet("start", "w1")
        wait_until(lambda: client.get_service(API).status.converged, seconds=180)

    assert {name: each.stderr for name, each in results.items() if each.exit_code} == {}
    seconds = {name: round(float(each.stdout) - lost_at, 1) for name, each in results.items()}
    print("seconds until the reset:", seconds)
    assert all(0 < each <= 10 for each in seconds.values()), seconds
