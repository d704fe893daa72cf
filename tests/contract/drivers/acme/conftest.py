"""Provides the DNS servers that the tests of DNS-01 share."""

from collections.abc import Iterator

import pytest

from tests.contract.support import dns_servers


@pytest.fixture(scope="package")
def name_servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    with dns_servers.running(tmp_path_factory.mktemp("dns")):
        yield
