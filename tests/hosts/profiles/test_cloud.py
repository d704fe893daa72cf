"""Runs the quick start on cloud instances, and then maintains them. The tests run in order."""

from collections.abc import Iterator

import pytest

from tests.harness import documented
from tests.hosts.profiles.servers import RESTART_NETWORK, Servers, rented
from tests.hosts.quickstart import newcomer

pytestmark = pytest.mark.fleet

# `netplan apply` also reloads udev, which a container does not run.
APPLY_NETPLAN = "netplan generate && networkctl reload && networkctl reconfigure host0"


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Servers]:
    home = tmp_path_factory.mktemp("home")
    with rented("cloud", home, login="ubuntu", names=("m1", "m2")) as servers:
        yield servers


def test_a_host_is_like_a_cloud_instance(servers: Servers) -> None:
    hosts = servers.hosts
    pings = [f"ping -c 1 -W 1 {hosts.address(name)} > /dev/null || echo no" for name in hosts.hosts]

    assert hosts.address("m1") not in hosts.ssh("m1", "ip address")
    assert hosts.ssh("m1", "; ".join(pings)).split() == ["no", "no"]
    assert hosts.ssh("m1", "cat /sys/class/net/host0/mtu") == "1460"
    assert "DataSourceNoCloud" in hosts.ssh("m1", "cloud-init status --long")
    assert "10-netplan-host0.network" in hosts.ssh("m1", "networkctl status host0")
    assert "resolv.conf mode: stub" in hosts.ssh("m1", "resolvectl status")
    assert hosts.ssh("m1", "sudo --version 2>&1").startswith("sudo-rs")


def test_three_commands_serve_an_application_over_https(servers: Servers) -> None:
    servers.follow_the_readme()

    assert "is waiting for the lock" in servers.hosts.ssh("m1", "journalctl -u hold-dpkg-lock")
    assert servers.hosts.ssh("m1", "cat /sys/class/net/warren0/mtu") == "1380"


def test_a_second_host_joins_over_the_private_network(servers: Servers) -> None:
    _, extend = newcomer.commands(documented.DOCS / "start/quickstart.md", "Add hosts")

    servers.run_as_login(extend)

    servers.check("m1", "m2")


@pytest.mark.parametrize(
    "command", [RESTART_NETWORK, APPLY_NETPLAN, "systemctl restart systemd-resolved"]
)
def test_the_nodes_work_after_a_restart_of_the_network(servers: Servers, command: str) -> None:
    servers.maintain(command)


def test_the_nodes_work_after_a_package_upgrade(servers: Servers) -> None:
    servers.upgrade_packages()


def test_the_nodes_work_after_a_reboot(servers: Servers) -> None:
    servers.reboot()
