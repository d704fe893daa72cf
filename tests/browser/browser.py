"""Runs a headless Chromium, from Debian or WARREN_CHROMIUM, and collects its console errors."""

import asyncio
import base64
import os
import shutil
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field

from playwright.async_api import Browser, Page, Request, async_playwright, expect

DESK = {"width": 1280, "height": 800}
PHONE = {"width": 390, "height": 844}
TIMEOUT_MS = 20_000
"""The timeout in milliseconds. It allows for a busy machine."""
TWO_FRAMES = "new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))"
QUIET = (
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--disable-quic",
    "--no-first-run",
)
"""The flags that stop Chromium from contacting Google."""


def chromium() -> str:
    """Returns the path of Chromium, or "" if it is not installed."""
    return os.environ.get("WARREN_CHROMIUM") or shutil.which("chromium") or ""


@dataclass(frozen=True, slots=True)
class Tab:
    """A page and the errors that its console logged."""

    page: Page
    complaints: list[str] = field(default_factory=list)
    unanswered: set[Request] = field(default_factory=set)

    async def settled(self) -> None:
        """Waits until every request has been answered, and the page has been drawn."""
        async with asyncio.timeout(TIMEOUT_MS / 1000):
            while True:
                await self.page.evaluate(TWO_FRAMES)
                if not self.unanswered:
                    await self.page.evaluate(TWO_FRAMES)
                    return


@asynccontextmanager
async def browser() -> AsyncIterator[Browser]:
    """Launches a browser and closes it afterwards."""
    expect.set_options(timeout=TIMEOUT_MS)
    async with async_playwright() as playwright:
        found = await playwright.chromium.launch(executable_path=chromium(), args=QUIET)
        try:
            yield found
        finally:
            await found.close()


@asynccontextmanager
async def tab(
    within: Browser, url: str, *, phone: bool = False, dark: bool = False
) -> AsyncIterator[Tab]:
    """Opens the URL in a new browser context, without cookies or a cache."""
    context = await within.new_context(
        base_url=url,
        ignore_https_errors=True,
        viewport=PHONE if phone else DESK,  # type: ignore[arg-type]
        color_scheme="dark" if dark else "light",
        reduced_motion="reduce",
        locale="en-GB",
    )
    page = await context.new_page()
    page.set_default_timeout(TIMEOUT_MS)
    opened = Tab(page)
    page.on("pageerror", lambda error: opened.complaints.append(str(error)))
    page.on(
        "console",
        lambda said: opened.complaints.append(said.text) if said.type == "error" else None,
    )
    page.on("request", lambda request: opened.unanswered.add(request))
    page.on("response", lambda response: opened.unanswered.discard(response.request))
    page.on("requestfailed", lambda request: opened.unanswered.discard(request))
    page.on("domcontentloaded", lambda _: opened.unanswered.clear())
    await page.goto(url)
    try:
        yield opened
    finally:
        await context.close()


async def picture(page: Page) -> bytes:
    """Returns a compressed screenshot of the viewport."""
    session = await page.context.new_cdp_session(page)
    said = await session.send("Page.captureScreenshot", {"format": "webp", "quality": 80})
    return base64.b64decode(said["data"])
