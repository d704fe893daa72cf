"""Deploys autoscaled services, and sends requests to them at a steady rate."""

import http.client
import itertools
import threading
import time
import uuid
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from datetime import timedelta
from typing import Any

from warren.client.client import Client
from warren.client.waits import wait_service, wait_service_gone
from warren.model import manifest

from tests.harness.shared import REGISTRY

_SECONDS_MAX = 240
"""The time after which a load ends, even if its test does not."""


def a_routed_service(prefix: str, **keys: Any) -> dict[str, Any]:
    """Returns the manifest of a web server with a unique name, and a route for `NAME.example`."""
    name = f"{prefix}-{uuid.uuid4().hex[:6]}"
    return {
        "name": name,
        "image": f"{REGISTRY}/hello:1",
        "ports": [{"target": 8080}],
        "routes": [{"host": f"{name}.example", "tls": "off"}],
        "drain_delay": "0s",
        "stop_grace_period": "1s",
        **keys,
    }


@contextmanager
def deployed(client: Client, *services: dict[str, Any]) -> Iterator[None]:
    """Runs the services. Before removing them, prints their status for a failed test's report."""
    names = [service["name"] for service in services]
    try:
        for service in services:
            client.apply_service(*manifest.parse_service(service))
        for name in names:
            wait_service(client, name, timeout=timedelta(seconds=60), stable_for=timedelta())
        yield
    finally:
        for view in client.list_services(summary=True):
            if view.service.spec.name in names:
                print(
                    view.service.spec.name, view.status, view.autoscale, view.service.last_scaling
                )
                client.delete_service(view.service.spec.name)
        for name in names:
            wait_service_gone(client, name, timeout=timedelta(seconds=60))


def replicas_of(client: Client, name: str) -> int:
    return client.get_service(name).service.spec.replicas


@contextmanager
def requests_to(addresses: Sequence[str], name: str, per_second: float) -> Iterator[None]:
    """Sends requests to the service through these ingress nodes. Late ones are sent at once."""
    stop, senders = threading.Event(), 4 * len(addresses)
    begin = time.monotonic()

    def send(first: int) -> None:
        address = addresses[first % len(addresses)]
        for number in itertools.count(first, senders):
            due = number / per_second
            if due > _SECONDS_MAX or stop.wait(begin + due - time.monotonic()):
                return
            connection = http.client.HTTPConnection(address, timeout=2)
            with closing(connection), suppress(OSError, http.client.HTTPException):
                connection.request("GET", "/", headers={"Host": f"{name}.example"})
                connection.getresponse().read()

    threads = [threading.Thread(target=send, args=(first,)) for first in range(senders)]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        stop.set()
        for thread in threads:
            thread.join()
