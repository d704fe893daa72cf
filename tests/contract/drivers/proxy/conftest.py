"""Provides tasks with real proxies.

Tests run with HAProxy 3.0, and those marked `on_each_haproxy` also with 2.6. With
WARREN_TEST_HAPROXY=all, every test runs with both.
"""

import os
from collections.abc import AsyncIterator, Mapping
from pathlib import Path

import pytest

from tests.contract.support import proxy_network
from tests.contract.support.proxy_network import ServiceMesh


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    if "haproxy" in metafunc.fixturenames:
        is_marked = metafunc.definition.get_closest_marker("on_each_haproxy") is not None
        is_each = is_marked or os.environ.get("WARREN_TEST_HAPROXY") == "all"
        versions = ["haproxy2.6", "haproxy3.0"] if is_each else ["haproxy3.0"]
        metafunc.parametrize("haproxy", versions, indirect=True)


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "on_each_haproxy: always runs with HAProxy 2.6 and 3.0")


@pytest.fixture
def haproxy(request: pytest.FixtureRequest, haproxies: Mapping[str, Path]) -> Path:
    """Returns the HAProxy program."""
    return haproxies[request.param]


@pytest.fixture
async def mesh(haproxy: Path, private_network: None, tmp_path: Path) -> AsyncIterator[ServiceMesh]:
    """Provides a node without services."""
    async with proxy_network.node(tmp_path, haproxy) as found:
        yield found
