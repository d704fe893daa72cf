"""Runs the quick start behind a firewall that rejects by rule. The tests run in order."""

import socket
from collections.abc import Iterator

import pytest

from tests.hosts.profiles.servers import RESTART_NETWORK, Servers, rented

pytestmark = pytest.mark.fleet


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Servers]:
    with rented("firewall", tmp_path_factory.mktemp("home")) as servers:
        yield servers


def assert_rejects(servers: Servers) -> None:
    with pytest.raises(OSError, match="No route to host"):
        socket.create_connection((servers.hosts.address("m1"), 2222), timeout=5)


def test_the_host_rejects_a_port_that_is_not_listed(servers: Servers) -> None:
    assert_rejects(servers)


def test_three_commands_serve_an_application_over_https(servers: Servers) -> None:
    servers.follow_the_readme()


@pytest.mark.parametrize(
    "command",
    [RESTART_NETWORK, "systemctl restart netfilter-persistent", "netfilter-persistent reload"],
)
def test_the_node_works_after_a_restart_of_the_network(servers: Servers, command: str) -> None:
    servers.maintain(command)


def test_the_node_works_after_a_package_upgrade(servers: Servers) -> None:
    servers.upgrade_packages()


def test_the_node_works_after_a_reboot_and_the_firewall_still_rejects(servers: Servers) -> None:
    servers.reboot()

    assert_rejects(servers)
