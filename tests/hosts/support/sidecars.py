"""Provides a service whose containers write each of their starts and stops to a volume."""

import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import timedelta
from typing import Any

from warren.client import volumes
from warren.client.client import Client
from warren.client.waits import wait_service
from warren.model import manifest
from warren.model.errors import FailedPrecondition, Unavailable
from warren.model.volumes import VolumeSpec

from tests.harness.shared import REGISTRY
from tests.harness.waiting import wait_until
from tests.hosts.support.tasks import run_in_task
from tests.hosts.support.volumes import remove_service

IMAGE = f"{REGISTRY}/hello:1"
TIMEOUT = timedelta(minutes=2)
STARTS = ["start tunnel", "start prepare", "start shipper", "start web"]
STOPS = ["stop web", "stop shipper", "stop tunnel"]


def shell(script: str) -> dict[str, Any]:
    """Returns the keys of a container that runs the script."""
    return {"image": IMAGE, "command": ["busybox", "sh", "-c", script]}


def deploy(client: Client, service: dict[str, Any], *, wait: bool = True) -> None:
    client.apply_service(*manifest.parse_service(service))
    if wait:
        wait_service(client, service["name"], timeout=TIMEOUT, stable_for=timedelta())


@contextmanager
def a_recording_service(
    client: Client, node: str = "", gate: str = "true"
) -> Iterator[dict[str, Any]]:
    """Yields the service's manifest. Each container is ready once its `gate` command succeeds."""
    name = f"order-{uuid.uuid4().hex[:6]}"
    mounts = [{"source": name, "target": "/data"}]

    def container(own: str, rest: str) -> dict[str, Any]:
        script = (
            f"ME={own}; trap 'echo stop $ME >> /data/log; exit 0' TERM; "
            f"echo start $ME >> /data/log; until {gate}; do busybox sleep 0.1; done; {rest}"
        )
        return shell(script) | {"mounts": mounts}

    def server(own: str, port: int) -> dict[str, Any]:
        check = {"tcp": {"port": port}, "interval": "200ms", "start_period": "5m", "retries": 50}
        return container(own, f"busybox httpd -f -p {port} & wait") | {"health": check}

    client.apply_volume(VolumeSpec(name=name, node=node), ("name", "node"))
    try:
        yield server("web", 8080) | {
            "name": name,
            "update": {"order": "stop_first", "monitor": "0s"},
            "sidecars": [
                server("tunnel", 5432) | {"name": "tunnel"},
                container("prepare", "true") | {"name": "prepare", "once": True},
                server("shipper", 5140) | {"name": "shipper"},
            ],
        }
    finally:
        remove_service(client, name)
        volumes.remove(client, name)


def wait_story(client: Client, name: str, expected: list[str]) -> None:
    """Waits until the log has as many lines as expected, compares them, and empties the log."""
    lines: list[str] = []

    def is_complete() -> bool:
        try:
            lines[:] = run_in_task(client, name, "busybox cat /data/log").splitlines()
        except (FailedPrecondition, Unavailable):
            return False
        return len(lines) >= len(expected)

    wait_until(is_complete, seconds=TIMEOUT.total_seconds())
    wait_service(client, name, timeout=TIMEOUT, stable_for=timedelta())
    assert lines == expected, lines
    run_in_task(client, name, ": > /data/log")
