"""Installs HAProxy for the proxies of tasks, on hosts that are not ingress nodes.

m1 is bare, w1 runs an HAProxy that is not Debian's, and apt on w2 refuses the package. The hosts
form no cluster. The tests share one fleet and run in order.
"""

from collections.abc import Iterator

import pytest

from tests.harness.cluster import Cluster
from tests.harness.commands import changed_hosts

INSTALL = ("site.yml", "--tags", "bundle,agent")
STATE = (
    "systemctl show -P UnitFileState haproxy; systemctl show -P ActiveState haproxy;"
    "command -v haproxy; true"
)
PROCESS = "systemctl show -P MainPID haproxy"
OWN_UNIT = r"""
printf '[Service]\nExecStart=sleep infinity\n[Install]\nWantedBy=multi-user.target\n' \
  > /etc/systemd/system/haproxy.service
systemctl enable --now haproxy
"""
REFUSE = r"printf 'Package: haproxy\nPin: version *\nPin-Priority: -1\n' > /etc/apt/preferences"


@pytest.fixture(scope="module")
def hosts() -> Iterator[Cluster]:
    with Cluster(name="haproxy", managers=("m1",), workers=("w1", "w2")).bare() as hosts:
        hosts.ssh("w1", OWN_UNIT)
        hosts.ssh("w2", REFUSE)
        yield hosts


def test_check_mode_changes_nothing(hosts: Cluster) -> None:
    hosts.play(*INSTALL, "--check", "--diff", "--limit", "m1")

    assert hosts.ssh("m1", STATE).split() == ["inactive"]


def test_the_package_is_installed_where_that_is_possible_and_safe(hosts: Cluster) -> None:
    process = hosts.ssh("w1", PROCESS)

    output = " ".join(hosts.play(*INSTALL).split())

    assert hosts.ssh("m1", STATE).split() == ["masked", "inactive", "/usr/sbin/haproxy"]
    assert hosts.ssh("w1", STATE).split() == ["enabled", "active"]
    assert hosts.ssh("w1", PROCESS) == process
    assert "the host has its own haproxy.service" in output
    assert hosts.ssh("w2", "command -v haproxy; command -v nft") == "/usr/sbin/nft"
    assert "could not install haproxy (E: Package 'haproxy' has no installation" in output


def test_a_second_run_changes_nothing(hosts: Cluster) -> None:
    assert changed_hosts(hosts.play(*INSTALL)) == {"m1": 0, "w1": 0, "w2": 0}


def test_the_package_is_installed_later_unless_proxies_are_off(hosts: Cluster) -> None:
    hosts.ssh("w2", "rm /etc/apt/preferences")

    off = hosts.play(*INSTALL, "--limit", "w2", warren_node_proxies="no")
    hosts.play(*INSTALL, "--limit", "w2")

    assert changed_hosts(off) == {"w2": 0}
    assert hosts.ssh("w2", STATE).split() == ["masked", "inactive", "/usr/sbin/haproxy"]


def test_reset_unmasks_the_unit_and_leaves_another_haproxy_alone(hosts: Cluster) -> None:
    hosts.play("reset.yml", warren_reset_confirm="yes")

    assert hosts.ssh("m1", STATE).split() == ["disabled", "inactive", "/usr/sbin/haproxy"]
    assert hosts.ssh("w1", STATE).split() == ["enabled", "active"]


def test_a_package_upgrade_after_the_reset_starts_nothing(hosts: Cluster) -> None:
    hosts.ssh("m1", "dpkg-reconfigure haproxy")  # This runs the same scripts as an upgrade.

    assert hosts.ssh("m1", STATE).split() == ["disabled", "inactive", "/usr/sbin/haproxy"]
