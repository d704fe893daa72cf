"""Compares `warren service traffic` and the metrics with the requests that were really sent."""

import json
import re
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from typing import Any

import yaml
from warren.client.client import Client, connect

from tests.harness import documented
from tests.harness.commands import run
from tests.harness.shared import FLEET, on_host
from tests.hosts.support import service_mesh

URL = "http://seen-api:8080"


def documented_services() -> list[dict[str, Any]]:
    """Returns the guide's example. `web` gets the HAProxy of Debian 12, and `api` that of 13."""
    text = re.sub(
        r"\b(web|api|db)\b",
        r"seen-\1",
        documented.blocks_in("networking/traffic-between-services.md")[0],
    )
    web, api, db = yaml.safe_load(text)["services"]
    return [
        service_mesh.a_caller(web["name"], placement=service_mesh.on_node("w2")) | _keys(web),
        service_mesh.a_callee(api["name"], placement=service_mesh.on_node("w1")) | _keys(api),
        service_mesh.a_caller(db["name"], proxy=False, replicas=0) | _keys(db),
    ]


def _keys(service: dict[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in service.items() if key != "image"}


def traffic() -> dict[tuple[str, str], dict[str, Any]]:
    command = ("service", "traffic", "seen-api", "--window=100ms", "-o", "json")
    done = run("warren", "--context", FLEET, *command)
    assert done.stderr == ""
    return {(pair["caller"], pair["callee"]): pair for pair in json.loads(done.stdout)}


def metrics(client: Client, node: str, task: str) -> dict[str, float]:
    """Returns the task's metrics for its calls to `api`, without the histogram's buckets."""
    url = f"http://{client.get_node(node).node.mesh.address}:7446/metrics"
    script = "import sys, urllib.request as u; print(u.urlopen(sys.argv[1]).read().decode())"
    text = on_host(node, f"python3 -c '{script}' {url}")
    pattern = rf'^warren_proxy_(\w+){{callee="seen-api",port.*task="{task}"}} (\S+)$'
    return {name: float(value) for name, value in re.findall(pattern, text, re.MULTILINE)}


def send_slow_requests(count: int) -> None:
    """Uses a client of its own, because threads cannot share one."""
    with connect(context=FLEET) as client:
        service_mesh.call(client, "seen-web.1", f"{URL}/sleep/0.06", count=count)


def test_the_reported_calls_are_those_that_were_sent(client: Client) -> None:
    web, api = ("seen-web", "seen-api"), ("seen-api", "seen-api")
    with service_mesh.deployed(client, *documented_services()), ThreadPoolExecutor() as pool:
        for task in ("seen-web.1", "seen-api.1"):
            service_mesh.call(client, task, f"{URL}/status/500", "--method=POST", count=3)
        service_mesh.call(client, "seen-api.1", f"{URL}/", count=40)
        load = pool.submit(send_slow_requests, 40)
        seen = []
        while not load.done():
            (pair,) = client.measure_traffic(["seen-web"], window=timedelta(seconds=1)).pairs
            seen.append(pair.stats)
        load.result()

        pairs = traffic()

        busiest = max(seen, key=lambda stats: stats.calls_per_second)
        assert busiest.calls_per_second > 0
        assert (busiest.success_percent, busiest.p50_ms > 50) == (100, True)
        assert {
            key: (pair["security"], pair["total_calls"], pair["total_failures"])
            for key, pair in pairs.items()
        } == {
            api: ("mtls", 43, 3),
            ("seen-api", "seen-db"): ("plaintext", None, None),
            web: ("mtls", 43, 3),
        }
        for node, task in (("w2", "seen-web.1"), ("w1", "seen-api.1")):
            found = metrics(client, node, task)
            assert found.pop("request_duration_seconds_sum") > 0
            assert found == {
                "calls_total": 43,
                "call_failures_total": 3,
                "call_retries_total": 0,
                "active_calls": 0,
                "mtls_endpoints": 2,
                "plaintext_endpoints": 0,
                "ejected_endpoints": 0,
                "request_duration_seconds_count": 43,
            }
