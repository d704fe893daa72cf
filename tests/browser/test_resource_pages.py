"""The pages of routes, volumes, secrets, the audit trail and the other resources, in Chromium."""

import re
from collections.abc import AsyncIterator, Callable
from dataclasses import fields
from pathlib import Path
from typing import Any

import pytest
import pytest_asyncio
import yaml
from playwright.async_api import Browser, Page, Route, expect
from warren.api import warren_pb2
from warren.model.clusters import ClusterSpec

from tests.browser.browser import Tab, tab
from tests.browser.checks import check_page, tab_to
from tests.browser.conftest import HOSTILE
from tests.browser.resources_scene import BINARY, SECRET, a_resources_scene
from tests.browser.scenes import change, sign_in
from tests.unit.manager.gateway.gateway_kit import Site

pytestmark = pytest.mark.asyncio(loop_scope="session")

PAGES = {
    "/routes": ["shop.example/api", "there is no edge node", "Networks, Rate limit"],
    "/routes/shop": ["CN=Shop-CA", "100 requests per 10s", "shop-playbook", HOSTILE],
    "/routes/web.routes%5B0%5D": ["the manifest of web", "Certificate"],
    "/certificates": ["CN=Shop-CA", "in 89d", "manual", "www.example"],
    "/volumes": ["data", "m1", "local"],
    "/volumes/data": ["Used bydb", "shop-playbook", HOSTILE],
    "/secrets": ["password", "route shop"],
    "/secrets/password": ["1 current", f"{len(SECRET)} B", HOSTILE],
    "/configs": ["banner", "unused"],
    "/configs/banner": ["Download", HOSTILE],
    "/configs/long": ["215 KiB, of which only the start is shown"],
    "/images": ["No pushed images", "Cached on a node"],
    "/cluster": ["leader", "Raft", "Autolock", "10.88.0.0/14", HOSTILE],
    "/audit": ["the copy on m1", "ranking cheap created", "owner shop-playbook", HOSTILE],
    "/access": ["controls bucket", "token", "worker"],
    "/identities": ["spiffe://", "Trust domain"],
    "/security": ["findings at", "passed"],
    "/admission-policies": ["only warns", HOSTILE],
    "/admission-policies/redundant": ["object.replicas > 1", f"service db{HOSTILE}"],
    "/custom-resources": ["bucket"],
    "/custom-resources/bucket": [f"not ready{HOSTILE}", "Controller"],
    "/custom-resources/bucket/photos": ["Status data", "shop-playbook", HOSTILE],
    "/rankings": ["valid", "by anna"],
    "/rankings/cheap": ["m15", f"w2excluded{HOSTILE}"],
}
"""The texts that each page shows, without the white space between the cells of a table."""


@pytest_asyncio.fixture(scope="module", loop_scope="session")
async def site() -> AsyncIterator[Site]:
    async with a_resources_scene(HOSTILE) as found:
        yield found


@pytest_asyncio.fixture(scope="module", loop_scope="session")
async def shared_tab(chrome: Browser, site: Site) -> AsyncIterator[Tab]:
    async with tab(chrome, await sign_in(site)) as found:
        await expect(found.page.locator("header .name")).to_be_visible()
        yield found


@pytest_asyncio.fixture(loop_scope="session")
async def opened(shared_tab: Tab) -> AsyncIterator[Tab]:
    shared_tab.complaints.clear()
    yield shared_tab
    await shared_tab.page.unroute_all(behavior="ignoreErrors")


async def visit(page: Page, path: str, *texts: str) -> None:
    """Opens a page without loading the dashboard again, and waits for the texts."""
    await page.evaluate("path => history.pushState(null, '', path)", path)
    await page.evaluate("dispatchEvent(new PopStateEvent('popstate'))")
    for text in texts:
        await expect(page.locator("main")).to_contain_text(text)


async def alter(page: Page, path: str, edit: Callable[[Any], object]) -> None:
    """Edits the responses for a path, for states that simulated workers cannot reach."""

    async def handle(route: Route) -> None:
        body = await (await route.fetch()).json()
        edit(body)
        await route.fulfill(json=body)

    await page.route(re.compile(f"/api/v1{path}"), handle)


@pytest.mark.parametrize("path", PAGES)
async def test_a_page_shows_its_objects_as_text(opened: Tab, path: str) -> None:
    await visit(opened.page, path, *PAGES[path])

    assert SECRET not in await opened.page.content()
    await expect(opened.page.locator("main [role=alert]")).to_have_count(0)
    await check_page(opened, re.sub(r"\W+", "-", path[1:]))


@pytest.mark.parametrize("path", ["/routes/shop", "/custom-resources/bucket/photos"])
async def test_a_manifest_opens_by_keyboard_and_is_valid_yaml(
    opened: Tab, site: Site, path: str
) -> None:
    page = opened.page
    await visit(page, path, *PAGES[path])
    manifest = page.locator("details", has_text="Manifest")

    await page.locator("h1").focus()
    await tab_to(page, manifest.locator("summary"))
    await page.keyboard.press("Enter")

    await expect(manifest.locator("pre")).to_be_visible()
    expected = (await site.ask("GET", f"{path}?manifest=true")).body
    assert yaml.safe_load(await manifest.locator("pre").inner_text()) == expected
    await check_page(opened)


async def test_a_binary_config_is_downloaded_unchanged(opened: Tab, tmp_path: Path) -> None:
    await visit(opened.page, "/configs/binary", "256 B of binary data")

    async with opened.page.expect_download() as started:
        await opened.page.get_by_role("button", name="Download").click()
    await (await started.value).save_as(tmp_path / "binary")

    assert (tmp_path / "binary").read_bytes() == BINARY


async def test_a_page_follows_its_object_until_it_is_removed(opened: Tab, site: Site) -> None:
    main = opened.page.locator("main")
    await change(site, "PUT", "/configs/brief", {"content": "first words"})
    await visit(opened.page, "/configs/brief", "first words")

    await change(site, "PUT", "/configs/brief", {"content": "second words"})
    await expect(main).to_contain_text("second words")
    await change(site, "DELETE", "/configs/brief", None)

    await expect(main).to_contain_text("Not found: config brief not found.")
    await expect(main).not_to_contain_text("second words")


async def test_an_object_links_to_its_changes_in_the_audit_trail(opened: Tab) -> None:
    page = opened.page
    await visit(page, "/admission-policies/redundant", "Requires")

    await page.locator("main").get_by_role("link", name="Audit trail").click()
    changes = page.locator("td[data-name=Changes]")
    await expect(changes).to_have_text(["admission-policy redundant created"])
    await page.get_by_label("User").fill("nobody")

    await expect(page.locator("main")).to_contain_text("No matching entries")
    assert page.url.endswith("/audit?object=admission-policy+redundant&by=nobody")


async def test_the_audit_trail_has_pages_and_an_end_time(opened: Tab, site: Site) -> None:
    page = opened.page
    for number in range(51):
        await site.control.ApplyConfig(
            warren_pb2.ApplyConfigRequest(spec={"name": "counter"}, value=b"%d" % number)
        )
    await visit(page, "/audit?object=counter")
    changes = page.locator("td[data-name=Changes]")
    await expect(changes).to_have_text(["config counter changed value"] * 50)

    await page.get_by_role("link", name="Older").click()
    await expect(changes).to_have_text(["config counter created"])
    await page.get_by_label("Until").fill("2020-01-01T12:00")

    await expect(changes).to_have_count(0)
    assert "before" not in page.url


async def test_a_moving_volume_shows_its_progress(opened: Tab) -> None:
    move = {"phase": "waiting", "source": "m1", "target": "w2", "message": HOSTILE}
    sizes = {"copied_bytes": 2**30, "total_bytes": 2**32, "started_at": "2026-06-01T12:00:00Z"}
    await alter(opened.page, r"/volumes/data\?stale", lambda body: body.update(move=move | sizes))

    await visit(opened.page, "/volumes/data", "moving to w2", "1 GiB of 4 GiB", HOSTILE)

    await check_page(opened, "volume-moving")


async def test_certificates_say_what_is_wrong_and_who_renews_them(opened: Tab) -> None:
    def variants(body: Any) -> None:
        (valid,) = (each for each in body["items"] if each["secret"] == "shop-tls")
        edits = (
            {"state": "failed", "reason": HOSTILE, "issuer": HOSTILE, "challenge": "dns-01"},
            {"expiring": True, "from": "west"},
            {"expires_at": "2020-01-01T00:00:00Z"},
        )
        body["items"] = [valid | each | {"secret": f"tls-{at}"} for at, each in enumerate(edits)]

    await alter(opened.page, "/certificates", variants)
    await visit(opened.page, "/certificates")

    states = opened.page.locator("td[data-name=State]")
    await expect(states).to_have_text([f"renewal failed{HOSTILE}", "expires soon", "expired"])
    renewals = opened.page.locator("td[data-name=Renewal]")
    await expect(renewals).to_have_text(["ACME (DNS-01)", "by the peer west", "manual"])
    await check_page(opened, "certificates-failing")


async def test_the_control_plane_shows_etcd_and_rotations(opened: Tab) -> None:
    endpoints = [{"endpoint": "https://e1:2379", "error": HOSTILE, "version": "", "leader": False}]
    etcd = {"prefix": HOSTILE, "size_bytes": 2**20, "quota_bytes": 2**31, "alarms": ["NOSPACE"]}
    rotation = {"phase": "users", "since": "2026-06-01T12:00:00Z", "users_left": ["vera"]}

    def troubled(body: Any) -> None:
        body["store"] |= {"engine": "etcd", "etcd": etcd | {"endpoints": endpoints}}
        body["ca_rotation"] = rotation | {"nodes_left": []}
        body["managers"][0]["log"] = {"locked": True, "answered": False, "lag": 0}

    await alter(opened.page, r"/cluster\?members", troubled)

    await visit(opened.page, "/cluster", "1 MiB of 2 GiB", "NOSPACE", "vera", "cluster unlock")

    settings = await opened.page.locator("details pre").text_content()
    assert list(yaml.safe_load(settings or "")) == [each.name for each in fields(ClusterSpec)]
    await check_page(opened, "cluster-etcd")


async def test_a_role_that_may_not_read_a_page_is_told_so(chrome: Browser, site: Site) -> None:
    token = (await site.token("cron", "backup")).removeprefix("Bearer ")
    async with tab(chrome, f"{site.base}/audit") as opened:
        page = opened.page
        await page.get_by_label("Token").fill(token)
        await page.get_by_role("button", name="Sign in").click()

        await expect(page.locator("main")).to_contain_text("Not allowed: ReadAudit requires")
        menu = page.get_by_role("navigation", name="Views")
        await expect(menu.get_by_role("link", name="Volumes")).to_be_visible()
        await expect(menu.get_by_role("link", name=re.compile("Audit|Secrets"))).to_have_count(0)


async def test_a_page_without_a_leader_shows_the_stored_state(opened: Tab) -> None:
    page = opened.page
    await alter(page, r"/cluster\?stale", lambda body: body.update(leader=""))
    await page.route(re.compile(r"/api/v1/routes\?(?!.*stale)"), lambda route: route.abort())

    await visit(page, "/routes", "shop.example/api")

    await expect(page.locator("main [role=alert]")).to_have_count(0)
