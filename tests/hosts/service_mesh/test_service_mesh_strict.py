"""Tests on real hosts what reaches a service with strict mutual TLS, and what does not."""

import json
import re
import shlex
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from itertools import product

import pytest
from warren.client.client import connect
from warren.model import manifest
from warren.model.errors import FailedPrecondition

from tests.harness.shared import FLEET, REGISTRY, on_host
from tests.harness.waiting import wait_until
from tests.harness.web import get
from tests.hosts.support import service_mesh
from tests.hosts.support.ingress import request_via
from tests.hosts.support.service_mesh import (
    HTTP,
    TIMEOUT,
    a_callee,
    a_caller,
    call,
    deploy,
    on_node,
)

API, WEB, PEER, OTHER = "strict-api", "strict-web", "strict-peer", "strict-other"
URL, PUBLISHED, ROUTE = f"http://{API}:8080/", 18480, "strict.example"
ALLOWED = [WEB, PEER, f"{REGISTRY.partition(':')[0]}/32"]
MARK = "X-Mark: visible-in-plaintext"
CAPTURE = """
import socket, sys
with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3)) as packets:
    packets.bind((sys.argv[1], 0))
    with open("/run/strict.capture", "wb", buffering=0) as file:
        while True:
            file.write(packets.recv(65535))
"""
KEPT_CONNECTION = f"""
import http.client, time
connection = http.client.HTTPConnection("{API}", 8080)
def status():
    connection.request("GET", "/")
    response = connection.getresponse()
    response.read()
    return response.status
first, opened, deadline = status(), connection.sock, time.monotonic() + 60
open("/tmp/connected", "w").close()
while (last := status()) == first and time.monotonic() < deadline:
    assert connection.sock is opened
    time.sleep(0.05)
print(first, last)
"""


def api(**keys):
    keys = {"mtls": "strict", "allow_from": ALLOWED, **keys}
    routes = [{"host": ROUTE, "tls": "off"}]
    ports = [{**HTTP, "published": PUBLISHED}]
    return a_callee(API, ports=ports, routes=routes, placement=on_node("w2"), **keys)


@pytest.fixture(scope="module", autouse=True)
def services() -> Iterator[None]:
    """Runs the callee on Debian 12, with one caller on its node and one on another."""
    callers = (
        a_caller(WEB, placement=on_node("w1")),
        a_caller(PEER, placement=on_node("w2")),
        a_caller(OTHER, placement=on_node("w1")),
    )
    with connect(context=FLEET) as client, service_mesh.deployed(client, *callers, api()):
        yield


@contextmanager
def changed_api(client, **keys):
    deploy(client, api(**keys))
    try:
        yield
    finally:
        deploy(client, api())


def address_of(client, service):
    return service_mesh.ready_tasks(client, service)[0].status.address


def connects(client, service, address, port=8080):
    script = f"import socket; socket.create_connection(('{address}', {port}), 2.5)"
    done = client.execute(f"{service}.1", ("python3", "-c", script), timeout=TIMEOUT)
    assert done.exit_code == 0 or b"timed out" in done.stderr, done.stderr
    return done.exit_code == 0


def dropped(client, reason):
    url = f"http://{client.get_node('w2').node.mesh.address}:7446/metrics"
    script = "import sys, urllib.request as r; print(r.urlopen(sys.argv[1]).read().decode())"
    text = on_host("w2", f"python3 -c {shlex.quote(script)} {url}")
    return int(re.search(rf'guard_dropped_packets_total{{.*reason="{reason}".*}} (\d+)', text)[1])


def test_a_capture_on_the_callees_interface_has_no_plaintext_request(client, addresses):
    route = json.loads(on_host("w2", f"ip -j route get {address_of(client, API)}"))
    capture = f"python3 -c {shlex.quote(CAPTURE)} {route[0]['dev']}"

    def count(text):
        return int(on_host("w2", f"grep -aoF '{text}' /run/strict.capture | wc -l"))

    on_host("w2", f"systemd-run --collect --unit strict-capture {capture}")
    try:
        # Health checks come from the node, so they show that the capture sees plaintext.
        wait_until(lambda: count("GET /healthz"), seconds=30)
        reports = [call(client, f"{c}.1", URL, "--header", MARK, count=20) for c in (WEB, PEER)]
        request_via(addresses["w2"], f"http://{ROUTE}/after-the-calls")
        wait_until(lambda: count("GET /after-the-calls"), seconds=30)

        assert [each["callers"] for each in reports] == [{WEB: 20}, {PEER: 20}]
        assert count(MARK.partition(": ")[2]) == 0
    finally:
        on_host("w2", "systemctl stop strict-capture; rm -f /run/strict.capture")


def test_only_the_proxies_of_allowed_callers_get_through(client):
    task, before = (
        address_of(client, API),
        {r: dropped(client, r) for r in ("callers", "plaintext")},
    )
    attempts = {
        (OTHER, API, 8080): False,
        (OTHER, task, 8080): False,
        (OTHER, task, 15006): False,
        (WEB, task, 8080): False,
        (PEER, task, 8080): False,
        (WEB, task, 15006): True,
        (PEER, task, 15006): True,
    }

    with ThreadPoolExecutor(len(attempts)) as pool:
        outcomes = list(pool.map(lambda each: connects(client, *each), attempts))

    assert dict(zip(attempts, outcomes, strict=True)) == attempts
    wait_until(lambda: all(dropped(client, r) > n for r, n in before.items()), seconds=30)
    with changed_api(client, mtls="permissive"):
        assert connects(client, WEB, task)


def test_health_checks_routes_and_published_ports_work(client, addresses):
    forged = ("--header", f"Warren-Caller: {WEB}")

    for node in ("m1", "w2"):
        routed = json.loads(request_via(addresses[node], f"http://{ROUTE}/", *forged))
        published = json.loads(get(addresses[node], PUBLISHED))

        assert (routed["caller"], published["task"]) == ("", f"{API}.1")
    assert client.get_service(API).status.converged


def test_a_removed_caller_gets_403_on_a_connection_that_it_kept(client):
    def run(*command):
        return client.execute(f"{WEB}.1", command, timeout=TIMEOUT)

    with ThreadPoolExecutor(1) as pool:
        kept = pool.submit(run, "python3", "-c", KEPT_CONNECTION)
        wait_until(lambda: kept.done() or run("rm", "/tmp/connected").exit_code == 0, seconds=30)
        with changed_api(client, allow_from=ALLOWED[1:]):
            done = kept.result()

    assert done.stdout.decode().strip() == "200 403", done.stderr


def test_each_slot_of_a_stateful_service_is_called_with_mutual_tls(client):
    members = a_callee("strict-members", WEB, PEER, mtls="strict", stateful=True, replicas=2)

    with service_mesh.deployed(client, members):
        for caller, slot in product((WEB, PEER), (1, 2)):
            report = call(
                client, f"{caller}.1", f"http://{slot}.tasks.strict-members:8080/", count=4
            )

            assert (report["failed"], report["callers"]) == (0, {caller: 4})
            assert len(report["tasks"]) == 1


def test_the_audit_finds_no_way_around_the_proxy(playbook, tmp_path):
    path = tmp_path / "report.json"

    playbook("audit.yml", "-e", "audit_isolation=yes", "-e", f"audit_report={path}")

    report = json.loads(path.read_text())
    found = {each["check"] for each in report["findings"] if each["object"] == f"service {API}"}
    assert found & {"ISO-02", "SVC-20", "SVC-21"} == {"SVC-21"}
    assert [each for each in report["not_run"] if each["object"] == f"service {API}"] == []


def test_a_caller_is_served_while_it_gets_its_proxy_and_after_a_rollback(client):
    name = "strict-late"
    allowed = api(allow_from=[*ALLOWED, name])
    # No node satisfies the constraint, so the rollout stays in progress.
    pending = a_caller(name, placement=on_node("nowhere"))

    with service_mesh.deployed(client, a_caller(name, proxy=False, placement=on_node("w1"))):
        with pytest.raises(FailedPrecondition, match=f"strict would lock out {name}"):
            deploy(client, allowed)
        (old,) = service_mesh.ready_tasks(client, name)
        client.apply_service(*manifest.parse_service(pending))
        with changed_api(client, allow_from=allowed["allow_from"]):
            assert call(client, old.id, URL, "--new", count=10)["failed"] == 0

            warnings = client.roll_back_service(name).warnings

            assert "(mtls: strict) in plaintext since a rollback" in warnings[0]
            wait_until(lambda: client.get_service(name).status.converged, seconds=60)
            assert call(client, old.id, URL, "--new", count=50)["failed"] == 0
