"""Tests the overview on a real cluster."""

import pytest
from playwright.async_api import expect

from tests.browser.checks import check_page, tab_to

pytestmark = pytest.mark.asyncio(loop_scope="session")


async def test_a_failed_job_is_a_problem_and_is_not_green_in_the_list(dashboard) -> None:
    async with dashboard("viewer", manager=1) as opened:
        page = opened.page
        link = page.get_by_role("link", name="job shop-report")

        await expect(page.locator(".problems li", has=link)).to_contain_text("failed")
        await expect(page.locator("h1 .health.bad")).to_be_visible()
        await expect(page.get_by_role("heading", name="Last hour")).to_be_visible()
        await opened.settled()
        await check_page(opened, "hosts-overview")

        await tab_to(page, link)
        await page.keyboard.press("Enter")
        await expect(page.locator("h1")).to_contain_text("shop-report")

        await page.goto("/services?search=shop")
        row = page.get_by_role("row").filter(has_text="shop-report")
        await expect(row.locator(".state.bad")).to_have_text("failed")
        await check_page(opened, "hosts-services")


async def test_a_service_that_cannot_be_placed_appears_and_disappears(dashboard, gateway) -> None:
    image = gateway.ask("GET", "/services/shop-web")["image"]
    service = {"image": image, "placement": {"constraints": ["node.labels.zone==nowhere"]}}
    async with dashboard("viewer", manager=2) as opened:
        row = opened.page.locator(".problems li", has_text="service overview-pending")

        gateway.ask("PUT", "/services/overview-pending", service)
        try:
            await expect(row).to_contain_text("critical")
            await expect(row).to_contain_text("zone")
        finally:
            gateway.ask("DELETE", "/services/overview-pending")

        await expect(row).to_have_count(0)
