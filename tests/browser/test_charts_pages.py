"""The charts of the last hour in a real browser, against a manager in memory."""

import re
from collections.abc import AsyncIterator
from dataclasses import replace

import pytest
import pytest_asyncio
from playwright.async_api import Browser, Page, Route, expect
from warren.model import manifest
from warren.state.commands import PutNodeSpec

from tests.browser.browser import tab
from tests.browser.checks import check_page, tab_to
from tests.browser.conftest import HOSTILE
from tests.browser.hosts import hosts
from tests.browser.scenes import sign_in, until
from tests.unit.manager.gateway.gateway_kit import Site, a_site

pytestmark = pytest.mark.asyncio(loop_scope="session")

WEB = {
    "name": "web",
    "image": "web:1",
    "replicas": 2,
    "proxy": True,
    "allow_from": ["web"],
    "ports": [{"target": 80, "protocol": "http"}],
    "routes": [{"host": "www.example", "tls": "off"}],
    "resources": {"reservations": {"cpus": 0.1}, "limits": {"cpus": 0.3, "memory": "64GiB"}},
}
HISTORY = re.compile("/usage/history")
HIDE = """hidden => {
  Object.defineProperty(document, "hidden", {value: hidden, configurable: true});
  document.dispatchEvent(new Event("visibilitychange"));
}"""


@pytest_asyncio.fixture(scope="module", loop_scope="session")
async def shop() -> AsyncIterator[Site]:
    async with a_site() as site, hosts(site.manager, 1):
        store = site.manager.context.store
        node = store.state.node_named("w2")
        assert node is not None
        edge = replace(node.spec, edge=True)
        await store.commit(PutNodeSpec(node_id=node.id, spec=edge, expected_version=node.version))
        spec, fields = manifest.parse_service(WEB)
        await site.apply(spec, *fields)
        await until(site, "web")
        yield site


async def open_service(page: Page) -> None:
    """Opens the service's page once the overview shows the cluster's charts."""
    await expect(page.locator(".chart-sources")).to_contain_text("everything that runs on a host")
    await page.goto("/services/web")


async def test_a_service_has_five_charts_with_labeled_bounds(chrome: Browser, shop: Site) -> None:
    async with tab(chrome, await sign_in(shop)) as opened:
        page = opened.page
        await open_service(page)

        titles = ["CPU", "Memory", "Network", "Requests", "Errors"]
        await expect(page.locator(".chart h3")).to_have_text(titles)
        cpu, memory = (page.get_by_role("figure", name=name) for name in titles[:2])
        await expect(cpu).to_contain_text(re.compile(r"Reserved 0.2 CPU\s*Limit 0.6 CPU\s*Average"))
        await expect(cpu.locator(".reference")).to_have_text(["Reserved", "Limit"])
        await expect(memory).to_contain_text("Limit 128 GiB (off the scale)")
        await expect(page.locator(".chart-sources")).to_contain_text("by the ingress proxy and")
        await check_page(opened, "charts")


async def test_a_gap_is_not_zero_by_keyboard_or_by_pointer(chrome: Browser, shop: Site) -> None:
    async def with_gaps(route: Route) -> None:
        found = (await shop.ask("GET", "/usage/history?service=web")).body
        found["series"]["cpus"] = [0.5] * 40 + [None] * 78 + [0.0, 0.25]
        await route.fulfill(json=found | {"problems": [HOSTILE], "request_sources": HOSTILE})

    async with tab(chrome, await sign_in(shop), dark=True) as opened:
        page = opened.page
        await page.route(HISTORY, with_gaps)
        await open_service(page)
        cpu = page.get_by_role("figure", name="CPU")
        plot, readout = cpu.get_by_role("slider"), cpu.locator(".readout b")

        await tab_to(page, plot)
        await expect(readout).to_have_text("0.25 CPU")
        for key, text in ("ArrowLeft", "0 CPU"), ("ArrowLeft", "no data"), ("Home", "0.5 CPU"):
            await page.keyboard.press(key)
            await expect(readout).to_have_text(text)
        await expect(plot).to_have_attribute("aria-valuetext", re.compile(r"\d: Used 0.5 CPU$"))
        await plot.hover()

        await expect(readout).to_have_text("no data")
        await expect(cpu.locator("path")).to_have_attribute("d", re.compile("^M0 [^M]*M118 [^M]*$"))
        await expect(page.locator(".note", has_text=HOSTILE)).to_be_visible()
        await check_page(opened, "charts-gaps")


async def test_only_a_visible_tab_refreshes(chrome: Browser, shop: Site) -> None:
    async with tab(chrome, await sign_in(shop)) as opened:
        page = opened.page
        await page.clock.install()
        await open_service(page)
        await expect(page.locator(".chart")).to_have_count(5)
        async with page.expect_request(HISTORY):
            await page.clock.run_for(60_000)
        await page.evaluate(HIDE, True)
        for _ in range(2):  # The second period lets a request that was already due finish.
            await page.clock.run_for(60_000)
        asked: list[str] = []
        page.on("request", lambda request: asked.append(request.url))

        await page.clock.run_for(300_000)
        await page.evaluate("fetch('/api/v1/session')")
        assert not list(filter(HISTORY.search, asked))

        async with page.expect_request(HISTORY):
            await page.evaluate(HIDE, False)
            await page.clock.run_for(100)
