"""Provides the steps of a user on the terminal page."""

import re

from playwright.async_api import Page, expect


async def connect(page: Page, command: str) -> None:
    await page.get_by_label("Command").fill(command)
    await page.keyboard.press("Enter")


async def enter(page: Page, line: str) -> None:
    await expect(page.get_by_label("Terminal", exact=True)).to_be_focused()
    await page.keyboard.insert_text(line)
    await page.keyboard.press("Enter")


async def shows(page: Page, row: str) -> None:
    """Waits for a row with exactly this text."""
    text = re.compile(rf"^\s*{re.escape(row)}\s*$")
    await expect(page.locator(".screen > div").filter(has_text=text)).not_to_have_count(0)


async def says(page: Page, text: str) -> None:
    await expect(page.locator("main [role=status]")).to_contain_text(text)
