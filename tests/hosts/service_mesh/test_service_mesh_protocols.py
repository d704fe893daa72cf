"""Sends unusual traffic through proxies, between the HAProxies of Debian 13 (w1) and 12 (w2)."""

import json
from concurrent.futures import ThreadPoolExecutor

import pytest
from warren.client.client import connect

from tests.harness.shared import FLEET
from tests.harness.waiting import wait_until
from tests.hosts.support import service_mesh
from tests.hosts.support.service_mesh import GRPC, HTTP, TIMEOUT, a_callee, a_caller, call, on_node

API, WEB, LATER = "protocols-api".ljust(63, "i"), "protocols-web".ljust(63, "b"), "protocols-later"
RANGE = {"target": "6999-7001"}
"""The application listens on port 7000, speaks first, and then echoes."""

UNUSUAL_CALLS = """
import http.client, json, socket, sys

def caller(method, **parts):
    connection = http.client.HTTPConnection(sys.argv[1], 8080, timeout=60)
    connection.request(method, "/", **parts)
    return json.load(connection.getresponse())["caller"]

tcp = socket.create_connection((sys.argv[1], 7000), 20).makefile("rwb", 0)
greeting = tcp.readline()
tcp.write(b"half")
tcp._sock.shutdown(socket.SHUT_WR)
print(json.dumps({
    "large headers": caller("GET", headers={"Cookie": "c" * 20_000}),
    "large body": caller("POST", body=bytes(100_000_000)),
    "greeted": bool(greeting),
    "after half-close": tcp.read().decode(),
}))
"""
LONG_CONNECTIONS = """
import os, queue, socket, sys, time, grpc

tcp = socket.create_connection((sys.argv[1], 7000), 20)
tcp.recv(100)
upgraded = socket.create_connection((sys.argv[1], 8080), 20)
upgraded.send(b"GET / HTTP/1.1\\r\\nHost: a\\r\\nConnection: Upgrade\\r\\nUpgrade: raw\\r\\n\\r\\n")
assert upgraded.recv(1000).startswith(b"HTTP/1.1 101")
messages = queue.Queue()
options = [("grpc.dns_enable_srv_queries", 0), ("grpc.service_config_disable_resolution", 1)]
channel = grpc.insecure_channel(sys.argv[1] + ":9090", options)
replies = channel.stream_stream("/mesh.App/Chat")(iter(messages.get, None), timeout=170)
is_last = False
while not is_last:
    is_last = os.path.exists("/dev/shm/done")
    for each in (tcp, upgraded):
        each.send(b"x")
        assert each.recv(1) == b"x"
    messages.put(b"x")
    assert next(replies) == b"x"
    open("/dev/shm/connected", "w").close()
    time.sleep(0.2)
messages.put(None)
assert not list(replies)
"""
IS_REFUSED = "import socket, sys; sys.exit(socket.socket().connect_ex((sys.argv[1], 7000)) != 111)"


def an_api(node, *ports):
    ports = list(ports or (HTTP, GRPC, RANGE))
    return a_callee(API, WEB, ports=ports, env={"GRPC": "1"}, placement=on_node(node))


def python(client, script, host):
    done = client.execute(f"{WEB}.1", ("python3", "-c", script, host), timeout=TIMEOUT)
    assert done.exit_code == 0, done.stderr.decode()
    return done.stdout


@pytest.fixture(scope="module", params=[("w1", "w2"), ("w2", "w1")], ids="-calls-".join)
def api_node(request):
    web_node, node = request.param
    web = a_caller(WEB, placement=on_node(web_node))
    with connect(context=FLEET) as client, service_mesh.deployed(client, an_api(node), web):
        yield node


def test_large_requests_a_server_that_speaks_first_and_a_half_closed_client(client, api_node):
    assert json.loads(python(client, UNUSUAL_CALLS, API)) == {
        "large headers": WEB,
        "large body": WEB,
        "greeted": True,
        "after half-close": "half",
    }


def test_a_service_calls_itself(client, api_node):
    assert call(client, f"{API}.1", f"http://{API}:8080/")["callers"] == {API: 1}


def test_streams_outlast_a_callee_that_comes_later_and_a_changed_protocol(client, api_node):
    def succeeds(*command):
        return client.execute(f"{WEB}.1", command, timeout=TIMEOUT).exit_code == 0

    def is_connected():
        return succeeds("test", "-e", "/dev/shm/connected")

    def outcomes(url):
        return call(client, f"{WEB}.1", url)["outcomes"]

    with ThreadPoolExecutor() as pool:
        streams = pool.submit(python, client, LONG_CONNECTIONS, API)
        try:
            wait_until(lambda: is_connected() or streams.done(), seconds=60)
            with service_mesh.deployed(client, a_callee(LATER, WEB, replicas=0)):
                wait_until(lambda: outcomes(f"http://{LATER}:8080/") == {"503": 1}, seconds=60)
                python(client, IS_REFUSED, LATER)
                service_mesh.deploy(client, a_callee(LATER, WEB, replicas=1))
                assert call(client, f"{WEB}.1", f"http://{LATER}:8080/")["callers"] == {WEB: 1}

            not_http = {"target": 7000, "protocol": "http"}
            service_mesh.deploy(client, an_api(api_node, HTTP, GRPC, not_http))
            wait_until(lambda: outcomes(f"http://{API}:7000/") == {"502": 1}, seconds=60)
        finally:
            succeeds("touch", "/dev/shm/done")
        streams.result()
