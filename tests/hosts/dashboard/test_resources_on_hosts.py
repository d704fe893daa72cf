"""Opens the pages of routes, volumes, secrets and the other resources on a real cluster."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.async_api import Page, expect

from tests.browser.checks import check_page
from tests.browser.conftest import HOSTILE
from tests.contract.support.image_blobs import Blobs
from tests.harness.certificate_files import HOST, a_bundle, a_leaf, a_pair
from tests.harness.commands import run
from tests.harness.shared import FLEET, REGISTRY
from tests.harness.waiting import wait_until
from tests.terraform.gateway import Gateway

pytestmark = pytest.mark.asyncio(loop_scope="session")

OWNER = "resource-pages"
PAGES = {
    "/routes": ["dashboard-shop.example", "own certificate"],
    "/routes/pages-tls": ["CN=Shop-CA", OWNER],
    "/routes/shop-web.routes%5B0%5D": ["the manifest of shop-web", "Last hour"],
    "/certificates": ["CN=Shop-CA", "in 89d"],
    "/volumes": ["shop-data", "mounted", "0 B"],
    "/volumes/shop-data": ["shop-db.1", "/var/lib/warren", HOSTILE],
    "/secrets/shop-password": ["1 current", "shop-web", HOSTILE],
    "/configs/shop-banner": [HOSTILE],
    "/images?node=w1": ["pages:1", "ready", "hello:1"],
    "/audit?object=secret+shop-password": ["secret shop-password created", "shop-playbook"],
    "/access": ["the-viewer", "certificate"],
    "/security": ["service shop-web"],
}
"""The texts that each page shows."""


@pytest.fixture(scope="module")
def objects(
    gateway: Gateway, shop: None, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[None]:
    """Adds a route with a certificate, a pushed image, and a volume with its service on w1."""
    ca, blobs = a_pair("Shop-CA"), Blobs()
    certificate = a_bundle(a_leaf(issuer=ca, options="-days 90"), ca).decode()
    route = {"name": "pages-tls", "host": HOST, "service": "shop-web", "tls_secret": "pages-tls"}
    mounts = [{"source": "pages-data", "target": "/data"}]
    declaration = {
        "secrets": [{"name": "pages-tls", "value": certificate}],
        "routes": [route],
        "volumes": [{"name": "pages-data", "node": "w1"}],
        "services": [{"name": "pages-db", "image": f"{REGISTRY}/hello:1", "mounts": mounts}],
    }
    gateway.ask("POST", "/declaration", {"owner": OWNER, **declaration})
    archive = Path(tmp_path_factory.mktemp("image"), "image.tar")
    blobs.write_archive(archive, blobs.manifest({"version": b"1"}, config={"Cmd": ["/none"]}))
    run("warren", "--context", FLEET, "image", "push", str(archive), "--name", "pages:1")
    wait_until(lambda: gateway.ask("GET", "/services/pages-db")["status"]["converged"], seconds=60)
    yield
    for path in ("routes/pages-tls", "secrets/pages-tls", "pushed-images/pages:1"):
        gateway.ask("DELETE", f"/{path}")
    gateway.ask("DELETE", "/services/pages-db")
    wait_until(lambda: "pages-db" not in gateway.names("services"), seconds=60)
    gateway.ask("DELETE", "/volumes/pages-data")


def a_follower(gateway: Gateway) -> int:
    """Returns the position of a manager that must ask the leader for what only that one knows."""
    return 1 if gateway.ask("GET", "/cluster")["leader"] == "m1" else 0


async def expect_texts(page: Page, *texts: str) -> None:
    for text in texts:
        await expect(page.locator("main")).to_contain_text(text)


@pytest.mark.usefixtures("objects")
async def test_a_viewer_sees_every_resource_on_a_follower(dashboard, gateway: Gateway) -> None:
    async with dashboard("viewer", manager=a_follower(gateway)) as opened:
        for path, texts in PAGES.items():
            await opened.page.goto(path)

            await expect_texts(opened.page, *texts)
            assert "never-shown-in-the-dashboard" not in await opened.page.content()
            await expect(opened.page.locator("main [role=alert]")).to_have_count(0)
            await check_page(opened, "hosts" + re.sub(r"\W+", "-", path))


@pytest.mark.usefixtures("objects")
async def test_the_page_of_a_volume_follows_its_move(dashboard, gateway: Gateway) -> None:
    async with dashboard("viewer", "/volumes/pages-data") as opened:
        await expect_texts(opened.page, "Nodew1")

        gateway.ask("POST", "/volumes/pages-data/move", {"node": "w2"})

        await expect_texts(opened.page, "Last move", "Stepdone", "Nodew2", "pages-db.1")
        await check_page(opened, "hosts-volume-moved")


async def test_a_follower_shows_all_managers_and_tests_the_mesh(
    dashboard, gateway: Gateway
) -> None:
    async with dashboard("viewer", "/cluster", manager=a_follower(gateway)) as opened:
        page = opened.page
        states = page.get_by_role("table", name="Managers").locator(".state")
        await expect(states).to_have_count(3)

        await page.get_by_role("button", name="Test the mesh").press("Enter")

        await expect_texts(page, "20 of 20 links work")
        assert sorted(await states.all_inner_texts()) == ["follower", "follower", "leader"]
        await check_page(opened, "hosts-cluster")
