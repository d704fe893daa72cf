"""Tests the outage plan in the dashboard, and so through REST."""

import pytest
from playwright.async_api import Browser, expect

from tests.browser.action_scene import signed_in
from tests.browser.checks import check_page
from tests.browser.conftest import HOSTILE
from tests.browser.hosts import hosts
from tests.browser.scenes import change
from tests.unit.manager.gateway.gateway_kit import a_site

pytestmark = pytest.mark.asyncio(loop_scope="session")
DECLARED = {
    "nodes": [{"name": "w2", "labels": {"zone": HOSTILE}}],
    "volumes": [{"name": "data", "node": "w2"}],
}


async def test_the_page_plans_each_node_one_node_or_a_label(chrome: Browser) -> None:
    async with a_site() as site, hosts(site.manager, 1):
        await change(site, "POST", "/declaration", DECLARED)
        async with signed_in(chrome, site, "/outage-plan") as opened:
            page, main = opened.page, opened.page.locator("main")
            await expect(main).to_contain_text("The cluster survives 1 of 2 outages.")
            await expect(main.get_by_text("0 of 1 managers remain")).to_be_visible()
            await check_page(opened, "outage-plan")

            await page.get_by_label("Node label").fill("zone")
            await expect(main).to_contain_text(f"Without zone={HOSTILE}")

        async with signed_in(chrome, site, "/nodes/w2") as opened:
            await opened.page.locator("main").get_by_role("link", name="Outage plan").click()
            await expect(opened.page.get_by_text("stranded on w2")).to_be_visible()
