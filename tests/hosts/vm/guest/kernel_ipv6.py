"""Tests of IPv6 on published ports, which `vm_full/test_ipv6.py` runs in a virtual machine."""

from contextlib import ExitStack

import pytest
from warren.drivers.balancer.nftables import Nftables

from tests.contract.drivers.network.test_ipv6_ports import (  # noqa: F401  # pytest collects them
    TestBothProtocols,
    listeners,
    network,
    node,
    relay,
    test_the_relay_never_reaches_a_process_of_the_host,
)
from tests.contract.support import namespaces
from tests.contract.support.balancer_network import Network


@pytest.fixture(scope="module")
def balanced_network():
    with namespaces.own_network(), ExitStack() as stack:
        built = Network(stack)
        built.build()
        yield built


@pytest.fixture
async def nftables(balanced_network):
    driver = Nftables(layout="ranges", scan_interval_s=0, scan_wait_s=30)
    yield driver
    await driver.close()
    namespaces.run("nft flush ruleset")
    namespaces.run("conntrack -F")
