"""Provides tasks with real proxies."""

from collections.abc import AsyncIterator, Mapping
from pathlib import Path

import pytest

from tests.contract.support import proxy_network
from tests.contract.support.proxy_network import ServiceMesh


@pytest.fixture(params=["haproxy2.6", "haproxy3.0"])
def haproxy(request: pytest.FixtureRequest, haproxies: Mapping[str, Path]) -> Path:
    """Returns the HAProxy program of each version."""
    return haproxies[request.param]


@pytest.fixture
async def mesh(haproxy: Path, private_network: None, tmp_path: Path) -> AsyncIterator[ServiceMesh]:
    """Provides a node without services."""
    async with proxy_network.node(tmp_path, haproxy) as found:
        yield found
