"""Builds an in-memory cluster with owned, autoscaled, global and pinned services, and a job."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

from playwright.async_api import Browser, expect

from tests.browser import scenes
from tests.browser.browser import Tab, tab
from tests.browser.conftest import HOSTILE
from tests.browser.hosts import hosts
from tests.browser.scenes import until
from tests.unit.manager.gateway.gateway_kit import Site, a_site

PLAYBOOK = f"deploy-service.yml {HOSTILE}"
FAST = {"drain_delay": "0s", "update": {"monitor": "0s"}}
RESERVED = {"resources": {"reservations": {"cpus": 0.5, "memory": "64MiB"}}}
SERVICES: dict[str, dict[str, Any]] = {
    "api": {"replicas": 3, **RESERVED},
    "agent": {"mode": "global"},
    "auto": {"autoscale": {"min": 1, "max": 4, "cpu_percent": 80}, **RESERVED},
    "db": {
        "placement": {"constraints": ["node.name == w3"]},
        "mounts": [{"type": "volume", "source": "data", "target": "/data"}],
    },
}


@asynccontextmanager
async def an_action_scene() -> AsyncIterator[Site]:
    """Yields three nodes. A playbook has written `api`, and has declared `web` with an owner."""
    async with a_site() as site, hosts(site.manager, 2, HOSTILE):
        await change(site, "PUT", "/volumes/data", {})
        for name, keys in SERVICES.items():
            await change(site, "PUT", f"/services/{name}", {"image": "shop:1", **FAST, **keys})
        await change(site, "PUT", "/services/report", {"image": "report:1", "mode": "job"})
        for greeting in ("hello", HOSTILE):
            web = {"name": "web", "image": "web:1", "replicas": 2, "env": {"GREETING": greeting}}
            await change(site, "POST", "/declaration", {"owner": "shop", "services": [web | FAST]})
            await until(site, "web")
        await until(site, *SERVICES)
        yield site


async def change(site: Site, verb: str, path: str, body: Any) -> Any:
    """Sends a request as a playbook does."""
    return await scenes.change(site, verb, path, body, warren_origin=PLAYBOOK)


@asynccontextmanager
async def signed_in(
    chrome: Browser, site: Site, path: str, role: str = "operator", *, phone: bool = False
) -> AsyncIterator[Tab]:
    """Opens the path as a user who is named after the role."""
    token = (await site.token(f"the-{role}", role)).removeprefix("Bearer ")
    async with tab(chrome, site.base + path, phone=phone) as opened:
        await opened.page.get_by_label("Token").fill(token)
        opened.complaints.clear()  # The request for the session failed with 401.
        await opened.page.get_by_role("button", name="Sign in").click()
        await expect(opened.page.locator("header .name")).to_have_text(f"the-{role}")
        yield opened
