"""Opens every page of the menu on a real cluster, by keyboard."""

import pytest
from playwright.async_api import expect
from warren.manager.gateway.dashboard.views import VIEWS

from tests.browser.checks import check_page, tab_to

pytestmark = pytest.mark.asyncio(loop_scope="session")


@pytest.mark.parametrize("role", ["operator", "viewer"])
async def test_every_page_in_the_menu_of_a_role_loads_without_errors(dashboard, role) -> None:
    async with dashboard(role) as opened:
        page = opened.page
        menu = page.get_by_role("navigation", name="Views")
        await expect(menu.get_by_role("link", name="Stacks", exact=True)).to_be_visible()
        await menu.get_by_role("button", name="Show all pages").click()
        await expect(menu.get_by_role("button", name="Hide unused pages")).to_be_visible()
        labels = await menu.get_by_role("link").all_inner_texts()
        assert {view.menu for view in VIEWS if view.menu and not view.reads} <= set(labels)

        for label in (*labels[1:], labels[0]):
            await page.get_by_role("link", name="Skip to content").focus()
            await tab_to(page, menu.get_by_role("link", name=label, exact=True))
            await page.keyboard.press("Enter")

            await expect(page.locator("h1")).to_be_focused()
            await opened.settled()
            await expect(page.get_by_text("Failed to load data")).to_have_count(0)
            await check_page(opened, f"{role}-{label.lower().replace(' ', '-')}")
