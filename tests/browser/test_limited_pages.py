"""Opens the dashboard in Chromium with a credential that is limited to one stack."""

import re

import pytest
from playwright.async_api import Browser, expect

from tests.browser.browser import tab
from tests.browser.checks import check_page
from tests.browser.hosts import hosts
from tests.browser.scenes import change, sign_in, until
from tests.harness.stacks import PAY, PRIVATE, STACKS, objects_of
from tests.unit.manager.gateway.gateway_kit import a_site

pytestmark = pytest.mark.asyncio(loop_scope="session")
DETAILS = "services routes secrets configs volumes"


async def test_every_page_works_and_shows_only_the_stack(chrome: Browser) -> None:
    async with a_site() as site, hosts(site.manager, 1):
        await change(site, "PATCH", "/cluster", {"stacks": STACKS})
        await change(site, "POST", "/declaration", PAY)
        await change(site, "POST", "/declaration", objects_of("shop", "own"))
        failing = {"image": "registry.example/mail:fails"}
        await change(site, "PUT", "/services/pay-mail", failing)
        await until(site, "pay-x", "shop-x")
        limits = {"name": "team", "role": "deployer", "stacks": ["shop"]}
        token = (await change(site, "POST", "/tokens", limits))["text"]
        async with tab(chrome, "about:blank") as opened:
            page = opened.page
            await page.request.post(
                f"{site.base}/api/v1/session", data={"token": token}, headers={"origin": site.base}
            )
            await page.goto(site.base)
            await expect(page.get_by_text("Limited to the stack shop")).to_be_visible()
            await expect(page.locator("nav").get_by_role("link", name="Secrets")).to_be_visible()
            menu = await page.locator("nav a").evaluate_all("all => all.map(a => a.pathname)")
            details = [f"/{kind}/shop-x" for kind in DETAILS.split()]

            for path in (*menu, *details, "/stacks/shop", "/jobs/shop-job", "/nodes/m1"):
                await page.goto(site.base + path)
                await expect(page.locator("h1")).to_be_visible()
                await opened.settled()
                await check_page(opened)
                text = await page.locator("body").inner_text()
                assert not re.search(rf"\bpay\b|{PRIVATE}", text), path

            await page.goto(f"{site.base}/services/pay-x")
            await expect(
                page.get_by_text("team is limited to the stack shop").first
            ).to_be_visible()
        async with tab(chrome, await sign_in(site)) as opened:
            await opened.page.get_by_role("link", name="Access", exact=True).click()
            await expect(opened.page.get_by_text("limited to shop")).to_be_visible()

    assert {"/services", "/tasks", "/events"} <= set(menu)
    assert not {"/audit", "/access", "/security", "/cluster"} & set(menu)
