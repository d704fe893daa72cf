"""Fixtures of the gateway's tests."""

from collections.abc import AsyncIterator

import pytest

from tests.unit.manager.gateway.gateway_kit import Site, a_site


@pytest.fixture
async def site() -> AsyncIterator[Site]:
    async with a_site() as site:
        yield site
