"""Deploys and drives the application of the service mesh tests."""

import hashlib
import json
import sys
import urllib.error
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import timedelta
from typing import Any

from warren.client.client import Client
from warren.client.waits import wait_service, wait_service_gone
from warren.model import manifest
from warren.model.errors import NotFound
from warren.model.tasks import Task

from tests.harness import ROOT
from tests.harness.commands import run
from tests.harness.shared import REGISTRY
from tests.harness.web import fetch

APPLICATION = ROOT / "tests/harness/images/mesh_app"
TIMEOUT = timedelta(minutes=3)
HTTP = {"name": "http", "target": 8080, "protocol": "http"}
TCP = {"name": "tcp", "target": 7000}
GRPC = {"name": "grpc", "target": 9090, "protocol": "grpc"}
"""The gRPC port, which is served only with `env: {GRPC: "1"}`."""


def image(registry: str = REGISTRY) -> str:
    """Returns the application's image, which it builds and pushes if the registry lacks it."""
    sources = b"".join(each.read_bytes() for each in sorted(APPLICATION.glob("*.py")))
    tag = hashlib.sha256(sources).hexdigest()[:12]
    try:
        listing = fetch(f"http://{registry}/v2/meshapp/tags/list", timeout=30)
        tags = json.loads(listing)["tags"] or ()
    except urllib.error.HTTPError:
        tags = ()
    if tag not in tags:
        run(sys.executable, str(APPLICATION / "build.py"), f"{registry}/meshapp:{tag}")
    return f"{registry}/meshapp:{tag}"


def a_callee(name: str, *callers: str, **keys: Any) -> dict[str, Any]:
    """Returns the manifest of a server with a proxy, which the callers may call."""
    return {
        "name": name,
        "image": keys.get("image") or image(),
        "ports": [HTTP, TCP],
        "health": {"http": {"path": "/healthz"}, "interval": "1s", "start_period": "1m"}
        | {"timeout": "10s"},
        "allow_from": list(callers),
        "proxy": True,
        "update": {"monitor": "0s"},
        "drain_delay": "500ms",
    } | keys


def a_caller(name: str, **keys: Any) -> dict[str, Any]:
    """Returns the manifest of an idle service with a proxy, in which `call` can run."""
    return {
        "name": name,
        "image": keys.get("image") or image(),
        "command": ["sh", "-c", "trap 'exit 0' TERM; sleep 86400 & wait"],
        "proxy": True,
        "update": {"monitor": "0s"},
    } | keys


def on_node(name: str) -> dict[str, Any]:
    """Returns the `placement` that keeps a service on one node."""
    return {"constraints": [f"node.name == {name}"]}


def deploy(client: Client, *services: dict[str, Any]) -> None:
    """Applies the manifests in order, and waits until all have converged."""
    results = [client.apply_service(*manifest.parse_service(each)) for each in services]
    for service, applied in zip(services, results, strict=True):
        wait_service(
            client,
            service["name"],
            timeout=TIMEOUT,
            stable_for=timedelta(),
            version=applied.version,
            changed=applied.changed,
        )


@contextmanager
def deployed(client: Client, *services: dict[str, Any]) -> Iterator[None]:
    """Deploys the services, and removes them afterward."""
    try:
        deploy(client, *services)
        yield
    finally:
        for service in services:
            with suppress(NotFound):
                client.delete_service(service["name"])
        for service in services:
            wait_service_gone(client, service["name"], timeout=TIMEOUT)


def ready_tasks(client: Client, service: str) -> list[Task]:
    """Returns the service's ready tasks, sorted by slot."""
    tasks = client.get_service(service).tasks
    return sorted((each for each in tasks if each.ready and each.wanted), key=lambda t: t.slot)


def call(client: Client, task: str, *arguments: str, count: int = 1) -> dict[str, Any]:
    """Runs `load.py` with these URLs and options in a task such as `web.1`; returns its report."""
    return _run_json(client, task, "python3", "-m", "load", f"--count={count}", *arguments)


def control(client: Client, task: str, **settings: float) -> dict[str, int]:
    """Sets a server task's `status` or `delay`, and returns and resets its request counters."""
    query = "&".join(f"{key}={value}" for key, value in settings.items())
    return _run_json(client, task, "wget", "-qO-", f"http://127.0.0.1:8080/control?{query}")


def _run_json(client: Client, task: str, *command: str) -> Any:
    done = client.execute(task, command, timeout=TIMEOUT)
    assert done.exit_code == 0, done.stderr.decode()
    return json.loads(done.stdout)
