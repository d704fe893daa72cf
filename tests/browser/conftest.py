"""Provides the browser and a cluster. Only one cluster can run at a time, because of its port."""

from collections.abc import AsyncIterator

import pytest_asyncio
from playwright.async_api import Browser

from tests.browser.browser import browser, chromium
from tests.browser.scenes import a_scene
from tests.unit.manager.gateway.gateway_kit import Site

HOSTILE = '<img src=x onerror="document.title=1"><b id="evil">bold</b>'


@pytest_asyncio.fixture(scope="session", loop_scope="session")
async def chrome() -> AsyncIterator[Browser]:
    assert chromium(), "there is no chromium: apt install chromium, or set WARREN_CHROMIUM"
    async with browser() as found:
        yield found


@pytest_asyncio.fixture(scope="module", loop_scope="session")
async def site() -> AsyncIterator[Site]:
    """Yields a cluster in which all text from users and tasks contains markup."""
    async with a_scene(HOSTILE) as found:
        yield found
