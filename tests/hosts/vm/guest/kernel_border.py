"""Runs the tests of links with kernel WireGuard, inside a virtual machine."""

import pytest

from tests.contract.drivers.network.test_border import *  # noqa: F403  # pytest collects them
from tests.contract.support import border_network


@pytest.fixture(scope="module")
def hosts(tmp_path_factory):
    with border_network.two_sites(tmp_path_factory.mktemp("b"), kernel=True) as sites:
        yield sites
