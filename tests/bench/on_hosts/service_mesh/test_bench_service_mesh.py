"""Measures what proxies cost on real hosts: start time, latency, memory, idle CPU time, updates.

w1 has HAProxy 3.0 and w2 has 2.6. Each figure is printed with its target, and a miss fails no test.
"""

import statistics
import time
import uuid
from datetime import UTC, datetime

import pytest
from warren.client.client import connect
from warren.model import manifest
from warren.model.proxies import CONTAINER

from tests.bench.targets import report
from tests.harness.shared import FLEET, on_host
from tests.harness.waiting import wait_until
from tests.hosts.support.service_mesh import (
    HTTP,
    TIMEOUT,
    a_callee,
    a_caller,
    call,
    deployed,
    on_node,
)

NODES = ("w1", "w2")
ROUNDS = 5
PAUSE_SECONDS = 2.5
"""The time for which the node is left idle, in which it replaces the sandbox that a task took."""
PROXIES = 50
IDLE_SECONDS = 10
CROWD = "bench-crowd"
CALLEES = [f"bench-callee-{number}" for number in range(5)]
TASK_PROXIES = "pgrep -f '[h]aproxy.* /run/warren/proxy'"


def test_a_service_without_a_proxy_gets_nothing(client):
    with deployed(client, a_caller("bench-plain", proxy=False, placement=on_node("w1"))):
        files = _output(client, "bench-plain.1", "ls", "/run/warren").split()
        added = len(_proxy_pids("w1")) + len(files)

    report("Proxy processes and identity files of a service that uses neither", added, 0)


def test_the_start_of_a_task(client):
    idle = a_caller("idle")
    variants = {
        "plain": {"proxy": False},
        "sidecar": {
            "proxy": False,
            "sidecars": [{k: idle[k] for k in ("name", "image", "command")}],
        },
        "proxy": {},
    }
    seconds = {variant: [] for variant in variants}
    for _ in range(ROUNDS):
        for variant, keys in variants.items():
            time.sleep(PAUSE_SECONDS)
            name = f"start-{uuid.uuid4().hex[:6]}"
            seconds[variant].append(_start(client, a_caller(name, placement=on_node("w1"), **keys)))

    plain, sidecar, proxy = map(statistics.median, seconds.values())
    report("Start of a task without either", plain, None, "s")
    report("Time that a sidecar adds to the start", sidecar - plain, 0.1, "s")
    report("Time that a proxy adds to the start", proxy - plain, 0.25, "s")


@pytest.mark.parametrize("node", NODES)
def test_the_latency_of_a_request(client, node):
    here = {"placement": on_node(node)}
    api = a_callee("bench-api", "bench-web", "bench-plain", **here)
    callers = a_caller("bench-web", **here), a_caller("bench-plain", proxy=False, **here)

    def median_ms(task):
        measured = call(client, task, "http://bench-api:8080/", count=2000)
        assert not measured["failed"], measured
        return measured["median_ms"]

    with deployed(client, api, *callers):
        rounds = [(median_ms("bench-plain.1"), median_ms("bench-web.1")) for _ in range(3)]

    kernel, proxied = map(statistics.median, zip(*rounds, strict=True))
    report(f"{node}: median request without proxies", kernel, None, "ms")
    report(f"{node}: latency that two proxies add to the median", proxied - kernel, 0.5, "ms")


@pytest.fixture(scope="module", params=NODES)
def crowded(request):
    """Yields a node that runs 50 proxies, each with 5 callees."""
    crowd = a_caller(CROWD, replicas=PROXIES, placement=on_node(request.param))
    with (
        connect(context=FLEET) as client,
        deployed(client, *map(_a_distant_callee, CALLEES)),
        deployed(client, crowd),
    ):
        yield request.param


def test_idle_proxies(client, crowded):
    urls = [f"http://{callee}:8080/" for callee in CALLEES]
    for slot in range(1, PROXIES + 1):
        responses = _output(client, f"{CROWD}.{slot}", "wget", "-qO-", *urls)
        assert responses.count(CROWD) == len(CALLEES)
    pids = _proxy_pids(crowded)
    worker = on_host(crowded, "systemctl show --property MainPID --value warren-worker").split()

    before = [_cpu_seconds(crowded, each) for each in (pids, worker)]
    time.sleep(IDLE_SECONDS)
    after = [_cpu_seconds(crowded, each) for each in (pids, worker)]

    proxies, agent = (100 * (b - a) / IDLE_SECONDS for a, b in zip(before, after, strict=True))
    kilobytes = _sum(crowded, "/^Pss:/ {print $2}", [f"/proc/{pid}/smaps_rollup" for pid in pids])
    report(
        f"{crowded}: memory (PSS) of a proxy with 5 callees",
        kilobytes * 1024e-6 / PROXIES,
        10,
        "MB",
    )
    report(f"{crowded}: CPU time of 50 idle proxies", proxies, 10, "% of a core")
    report(f"{crowded}: CPU time of their node's worker", agent, None, "% of a core")


def test_an_endpoint_change(client, crowded):
    pids, delays = _proxy_pids(crowded), []

    for callee in CALLEES:
        client.apply_service(*manifest.parse_service(_a_distant_callee(callee, replicas=1)))
        began = datetime.now(UTC)
        time.sleep(PAUSE_SECONDS)  # Reading the logs earlier would delay the proxies.
        wait_until(lambda callee=callee: len(_removals(client, callee)) == PROXIES, seconds=60)
        times = [(each - began).total_seconds() * 1000 for each in _removals(client, callee)]
        delays.append((min(times), max(times)))

    first, last = map(statistics.median, zip(*delays, strict=True))
    report(
        f"{crowded}: scale-down until the first proxy has removed the endpoint", first, None, "ms"
    )
    report(f"{crowded}: scale-down until all 50 proxies have", last, 100, "ms")
    report(f"{crowded}: reloads for these changes", len(set(_proxy_pids(crowded)) - set(pids)), 0)


def _start(client, service):
    began = time.monotonic()
    client.apply_service(*manifest.parse_service(service))
    try:
        for view in client.watch_service(service["name"], timeout=60):
            if any(task.ready for task in view.tasks):
                return time.monotonic() - began
        raise AssertionError(f"{service['name']} did not start")
    finally:
        client.delete_service(service["name"])


def _a_distant_callee(name, replicas=2):
    """Returns a callee that runs on the managers, and whose health check is rare."""
    placement = {"constraints": [f"node.name != {node}" for node in NODES]}
    health = {"tcp": {"port": 8080}, "interval": "1m"}
    return a_callee(
        name, CROWD, ports=[HTTP], replicas=replicas, placement=placement, health=health
    )


def _output(client, task, *command):
    return client.execute(task, command, timeout=TIMEOUT).stdout.decode()


def _removals(client, callee):
    """Returns the times at which the proxies logged that a server of the callee was removed."""
    lines = client.logs(service=CROWD, container=CONTAINER)
    removed = (each for each in lines if b"DOWN for maintenance" in each.line)
    return [each.time for each in removed if callee.encode() in each.line]


def _proxy_pids(node):
    return on_host(node, f"{TASK_PROXIES} || true").split()


def _cpu_seconds(node, pids):
    return _sum(node, "{print $1}", [f"/proc/{pid}/task/*/schedstat" for pid in pids]) / 1e9


def _sum(node, program, paths):
    return sum(map(int, on_host(node, f"awk '{program}' {' '.join(paths)}").split()))
