"""Tests each autoscaling metric on real hosts, with an outage of Prometheus and a leader change."""

import subprocess
import threading
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest
import yaml

from tests.harness.shared import REGISTRY, on_host
from tests.harness.waiting import wait_until
from tests.hosts.support.autoscaling import a_routed_service, deployed, replicas_of, requests_to
from tests.hosts.support.tasks import run_in_task

PROMETHEUS = f"{REGISTRY.partition(':')[0]}:5730"
BOUNDS = {"max": 4, "scale_down_window": "5s"}
BURNS_ON_REQUEST = "while true; do [ -e /dev/shm/busy ] || busybox sleep 1; done"


class Queue(BaseHTTPRequestHandler):
    """Exports the length of a queue to Prometheus."""

    length = 0

    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Type", "text/plain; version=0.0.4")
        self.end_headers()
        self.wfile.write(f"queue_length {Queue.length}\n".encode())


@pytest.fixture
def prometheus(tmp_path):
    """Yields a Prometheus process that the hosts can reach, and that scrapes `Queue`."""
    Queue.length = 0
    with HTTPServer(("127.0.0.1", 0), Queue) as exporter:
        threading.Thread(target=exporter.serve_forever).start()
        targets = [{"targets": [f"127.0.0.1:{exporter.server_port}"]}]
        job = {"job_name": "queue", "scrape_interval": "1s", "static_configs": targets}
        (tmp_path / "prometheus.yml").write_text(yaml.safe_dump({"scrape_configs": [job]}))
        command = (
            "prometheus",
            f"--config.file={tmp_path}/prometheus.yml",
            f"--storage.tsdb.path={tmp_path}/data",
            f"--web.listen-address={PROMETHEUS}",
        )
        with subprocess.Popen(command) as process:
            yield process
            process.kill()
        exporter.shutdown()


def test_cpu_memory_and_requests_scale_up_and_down(client, addresses):
    cpu = a_routed_service(
        "cpu",
        command=["busybox", "sh", "-c", BURNS_ON_REQUEST],
        resources={"reservations": {"cpus": 0.05}, "limits": {"cpus": 0.1}},
        autoscale={**BOUNDS, "cpu_percent": 30},
    )
    memory = a_routed_service(
        "memory",
        resources={"limits": {"memory": "128MiB"}},
        autoscale={**BOUNDS, "memory_percent": 12},
    )
    web = a_routed_service("web", autoscale={**BOUNDS, "requests_per_second": 5})
    names = [each["name"] for each in (cpu, memory, web)]

    with deployed(client, cpu, memory, web):
        run_in_task(client, cpu["name"], ": > /dev/shm/busy")
        run_in_task(client, memory["name"], "busybox dd if=/dev/zero of=/dev/shm/a bs=1M count=36")
        with requests_to([addresses["m1"], addresses["w2"]], web["name"], per_second=13):
            wait_until(lambda: all(replicas_of(client, name) >= 3 for name in names), seconds=90)
        run_in_task(client, cpu["name"], "busybox rm /dev/shm/busy")
        run_in_task(client, memory["name"], "busybox rm /dev/shm/a")

        wait_until(lambda: all(replicas_of(client, name) == 1 for name in names), seconds=90)


def test_a_query_scales_slots_with_volumes_across_a_leader_change_and_an_outage(client, prometheus):
    window = timedelta(seconds=12)
    query = {"url": f"http://{PROMETHEUS}", "query": "sum(queue_length)", "target": 100}
    service = a_routed_service(
        "queue", autoscale={"max": 4, "scale_down_window": "12s", "prometheus": query}
    )
    name = service["name"]
    service |= {"stateful": True, "mounts": [{"source": name, "target": "/data", "per_slot": True}]}

    try:
        with deployed(client, service):
            Queue.length = 380
            wait_until(lambda: client.get_service(name).status.running == 4, seconds=90)

            Queue.length = 150
            wait_until(lambda: _recommended(client, name) == 2, seconds=30)
            changed_at = datetime.now(UTC)
            on_host(client.get_cluster().leader, "systemctl restart warren-manager")
            wait_until(lambda: replicas_of(client, name) == 2, seconds=90)
            assert client.get_service(name).service.last_scaling.at >= changed_at + window

            prometheus.kill()
            wait_until(lambda: client.get_service(name).status.warnings, seconds=60)
            view = client.get_service(name)
            assert view.service.spec.replicas == 2
            assert view.autoscale.message.startswith(f"holding: prometheus: http://{PROMETHEUS}")
            assert _volumes(client, name) == [f"{name}-{slot}" for slot in (1, 2, 3, 4)]
    finally:
        for volume in _volumes(client, name):
            client.delete_volume(volume)


def _recommended(client, name):
    status = client.get_service(name).autoscale
    return status.recommended if status is not None else 0


def _volumes(client, service):
    names = (view.volume.spec.name for view in client.list_volumes())
    return sorted(name for name in names if name.startswith(service))
