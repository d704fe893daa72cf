"""Builds an in-memory cluster with a stack of services and jobs that use most features."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

from warren.api import warren_pb2

from tests.browser.hosts import hosts
from tests.browser.scenes import change, until, waiting
from tests.unit.manager.gateway.gateway_kit import Site, a_site

SECRET_VALUE = "never-shown-in-the-dashboard"
CANARY = {
    "strategy": "canary",
    "monitor": "0s",
    "steps": [{"weight": 25, "manual": True}],
    "pin": {"headers": {"X-Canary": "yes"}},
}


@asynccontextmanager
async def a_workload_scene(words: str) -> AsyncIterator[Site]:
    """Yields the stack `shop`, whose owner and free texts contain `words`.

    `web` has a canary that awaits promotion, `report` has failed, and `backup` has succeeded.
    """
    async with a_site() as site, hosts(site.manager, 2, words):
        await change(site, "POST", "/declaration", _declaration(words))
        await until(site, "web", "db")
        await change(site, "PATCH", "/services/web", {"image": "web:2", "env": {"MODE": words}})
        await run(site, "backup")
        await run(site, "report", env={"DAY": words}, args=[words])
        await waiting(site, "web")
        yield site


async def run(site: Site, job: str, **body: Any) -> None:
    """Runs a job, and waits until the run has ended."""
    await change(site, "POST", f"/services/{job}/run", body)
    async for _ in site.control.WatchRun(warren_pb2.GetRunRequest(service=job)):
        pass


def _declaration(words: str) -> dict[str, Any]:
    web = {
        "name": "web",
        "image": "web:1",
        "replicas": 4,
        "env": {"MODE": "plain"},
        "args": [words],
        "ports": [{"target": 80, "published": 8080}],
        "routes": [{"host": "shop.example", "tls": "off"}],
        "secrets": [{"name": "password"}],
        "configs": [{"name": "banner", "target": f"/etc/{words}"}],
        "depends_on": ["db"],
        "placement": {"constraints": ["node.labels.zone != south"], "max_per_node": 4},
        "resources": {"limits": {"memory": "256MiB"}, "reservations": {"cpus": 0.1}},
        "update": CANARY,
    }
    db = {"name": "db", "image": "db:1", "mounts": [{"source": "data", "target": "/data"}]}
    api = {
        "name": "api",
        "image": "api:fails",
        "autoscale": {"min": 1, "max": 5, "cpu_percent": 60},
        "resources": {"reservations": {"cpus": 0.1}},
        "health": {"http": {"path": "/healthz", "port": 80}},
        "sidecars": [{"name": "tunnel", "image": "tunnel:1", "secrets": [{"name": "password"}]}],
    }
    nightly = {"schedule": "0 3 1 1 *", "time_zone": "Europe/Berlin", "backoff_limit": 0}
    report = {"name": "report", "image": "report:fails", "mode": "job", "job": nightly}
    backup = {"name": "backup", "image": "backup:completes", "mode": "job"}
    shared = {"stack": "shop", "labels": {"team": words}}
    return {
        "owner": words,
        "services": [each | shared for each in (web, db, api, report, backup)],
        "secrets": [{"name": "password", "value": SECRET_VALUE}],
        "configs": [{"name": "banner", "content": words}],
        "volumes": [{"name": "data"}],
    }
