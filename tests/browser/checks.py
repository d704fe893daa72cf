"""Provides the checks that every page of the dashboard must pass."""

import os
from pathlib import Path

from playwright.async_api import Locator, Page, expect

from tests.browser.browser import DESK, PHONE, Tab

TAB_PRESSES_MAX = 200
UNREACHABLE = """() => [...document.querySelectorAll("main :is(a[href], button, input, select)")]
  .filter(each => each.checkVisibility() && !each.disabled)
  .filter(each => each.tabIndex < 0 ||
    !(each.textContent.trim() || each.ariaLabel || each.labels?.length))
  .map(each => each.outerHTML)"""
"""The function that lists the controls that Tab skips, or that have no name."""


async def check_page(opened: Tab, name: str = "") -> None:
    """Checks the loaded page for injected markup, errors, its width and its controls.

    If WARREN_SCREENSHOTS names a directory, it saves NAME-desk.png and NAME-phone.png there.
    """
    page = opened.page
    await expect(page.locator("h1")).to_be_visible()
    assert await page.locator("#evil, img").count() == 0
    assert await page.evaluate(UNREACHABLE) == []
    text = await page.locator("main").inner_text()
    assert not [word for word in ("undefined", "NaN", "[object Object]") if word in text], text
    before = page.viewport_size
    for label, size in (("desk", DESK), ("phone", PHONE)):
        await page.set_viewport_size(size)
        if name and (directory := os.environ.get("WARREN_SCREENSHOTS")):
            await page.screenshot(path=Path(directory, f"{name}-{label}.png"), full_page=True)
        width = await page.evaluate("document.documentElement.scrollWidth")
        assert width == size["width"], f"{page.url} is {width} pixels wide"
    await page.set_viewport_size(before)
    assert opened.complaints == []


async def tab_to(page: Page, wanted: Locator) -> None:
    """Presses Tab until the element has the focus."""
    await wanted.wait_for()
    for _ in range(TAB_PRESSES_MAX):
        await page.keyboard.press("Tab")
        if await wanted.evaluate("each => each === document.activeElement"):
            return
    raise AssertionError(f"the Tab key does not reach {wanted}")
