"""Builds an in-memory cluster with an object of every kind other than workloads."""

import asyncio
import base64
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from datetime import timedelta
from typing import Any

from warren.api import warren_pb2
from warren.state.cluster import ClusterState

from tests.browser.hosts import hosts
from tests.browser.scenes import change, until
from tests.harness.certificate_files import HOST, a_bundle, a_leaf, a_pair
from tests.unit.manager.gateway.gateway_kit import Site, a_site

SECRET = "never-shown-in-the-dashboard"
BINARY = bytes(range(256))
LONG_TEXT = "a line of a long file\n" * 10_000


@asynccontextmanager
async def a_resources_scene(words: str) -> AsyncIterator[Site]:
    """Yields a cluster of two nodes. All text from users contains `words`."""
    async with a_site() as site, hosts(site.manager, 1, words):
        kind = {"controlled": True, "schema": {"type": "object", "additionalProperties": True}}
        await change(site, "PUT", "/custom-resource-definitions/bucket", kind)
        await change(site, "POST", "/declaration", _declaration(words), warren_origin=words)
        await until(site, "web")
        rule = {"kinds": ["service"], "require": "object.replicas > 1", "message": words}
        await change(site, "PUT", "/admission-policies/redundant", {**rule, "action": "warn"})
        ranking = {"scores": {"m1": 5}, "exclude": {"w2": words}}
        await change(site, "PUT", "/rankings/cheap", ranking)
        await _report_status(site, words)
        await change(site, "POST", "/join-tokens", {"role": "worker"})
        lease = warren_pb2.Lease(name="nodes", reason=words, valid=timedelta(minutes=10))
        await site.control.TakeLease(warren_pb2.TakeLeaseRequest(lease=lease))
        await wait_state(site, lambda state: any(e.facts for e in state.certificates.values()))
        yield site


def _declaration(words: str) -> dict[str, Any]:
    ca, labels = a_pair("Shop-CA"), {"team": words}
    certificate = a_bundle(a_leaf(issuer=ca, options="-days 90"), ca).decode()
    web = {
        "name": "web",
        "image": "registry.example/web:1",
        "replicas": 2,
        "ports": [{"target": 8080}],
        "routes": [{"host": "www.example"}],
        "secrets": [{"name": "password"}],
        "configs": [{"name": "banner"}],
        "identity": True,
    }
    db = {"name": "db", "image": "db:1", "mounts": [{"source": "data", "target": "/data"}]}
    route = {
        "name": "shop",
        "host": HOST,
        "path": "/api",
        "service": "web",
        "tls_secret": "shop-tls",
        "allow": ["10.0.0.0/8"],
        "rate_limit": {"requests": 100},
        "error_pages": {"503": words},
        "labels": labels,
    }
    return {
        "owner": "shop-playbook",
        "services": [web, db],
        "routes": [route],
        "secrets": [
            {"name": "password", "value": SECRET, "labels": labels},
            {"name": "shop-tls", "value": certificate},
        ],
        "configs": [
            {"name": "banner", "content": words, "labels": labels},
            {"name": "binary", "content_base64": base64.b64encode(BINARY).decode()},
            {"name": "long", "content": LONG_TEXT},
        ],
        "volumes": [{"name": "data", "node": "m1", "labels": labels}],
        "custom_resources": [{"kind": "bucket", "name": "photos", "spec": {words: [words]}}],
    }


async def _report_status(site: Site, words: str) -> None:
    token = await change(
        site, "POST", "/tokens", {"name": "buckets", "role": "deployer", "controls": ["bucket"]}
    )
    path = "/custom-resources/bucket/photos"
    version = (await site.ask("GET", path)).body["version"]
    status = {"message": words, "observed_version": version, "data": {"error": words}}
    await change(site, "PUT", f"{path}/status", status, authorization=f"Bearer {token['text']}")


async def wait_state(site: Site, condition: Callable[[ClusterState], bool]) -> None:
    """Waits until the cluster's state meets the condition."""
    store = site.manager.context.store
    async with asyncio.timeout(30):
        while not condition(store.state):
            await store.changes.wait_newer(store.changes.count)
