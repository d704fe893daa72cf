"""Provides the two clusters of the federation tests."""

from collections.abc import Iterator

import pytest

from tests.hosts.support.sites import SITES, Sites


@pytest.fixture(scope="session")
def sites() -> Iterator[Sites]:
    """Yields the two clusters, which may or may not be peered."""
    with SITES.west.installed(), SITES.east.installed():
        yield SITES


@pytest.fixture(scope="module")
def peered(sites: Sites) -> Sites:
    """Returns the two clusters once they are peered and all their links are up."""
    sites.ensure_peered()
    return sites
