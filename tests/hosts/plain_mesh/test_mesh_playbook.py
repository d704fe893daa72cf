"""Tests mesh.yml on Debian 13 and 12 hosts, without a cluster.

The tests run in order: two hosts, a third host, wireguard-go killed, and a host that leaves.
"""

from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

from tests.harness.cluster import Cluster
from tests.harness.commands import changed_hosts
from tests.harness.waiting import wait_until

pytestmark = pytest.mark.fleet

HOSTS = ("m1", "m2", "m3")


class Mesh:
    """Operates hosts that are only in the group warren_mesh."""

    def __init__(self, hosts: Cluster) -> None:
        self.hosts = hosts
        self.on = hosts.ssh
        self.path = hosts.inventory / "hosts.yml"
        self.variables = yaml.safe_load(self.path.read_text())["warren_fleet"]["vars"]

    def play(self, *flags: str, **absent: bool) -> dict[str, int]:
        """Runs mesh.yml and returns each host's number of changes."""
        hosts = {name: {"ansible_host": self.hosts.address(name)} for name in HOSTS}
        for name in absent:
            hosts[name]["warren_mesh_state"] = "absent"
        group = {"warren_mesh": {"hosts": hosts, "vars": self.variables}}
        self.path.write_text(yaml.safe_dump(group))
        return changed_hosts(self.hosts.play("mesh.yml", *flags))

    def peers(self, host: str) -> set[str]:
        """Returns the keys of the host's peers, which wireguard-go lists in any order."""
        return set(self.on(host, "wg show warren0 peers").split())

    def wait_reaches(self, host: str, address: str) -> None:
        ping = self.hosts.ssh_command(host, f"ping -c 1 -W 1 {address}")
        wait_until(lambda: self.hosts.attempt(*ping).returncode == 0, seconds=15)


@pytest.fixture(scope="module")
def mesh(warm: Path) -> Iterator[Mesh]:
    hosts = Cluster(name="mesh", other_releases={"m3": "bookworm"}, ansible_playbook=warm)
    with hosts.bare():
        yield Mesh(hosts)


def test_check_mode_on_bare_hosts_reports_changes_and_makes_none(mesh: Mesh) -> None:
    changed = mesh.play("--check", "--diff")

    assert all(changed[host] > 0 for host in HOSTS)
    assert mesh.on("m1", "ls /etc/warren /opt/warren 2>/dev/null || true") == ""


def test_two_hosts_reach_each_other(mesh: Mesh) -> None:
    changed = mesh.play("--limit", "m1,m2")

    assert set(changed) == {"m1", "m2"}
    mesh.wait_reaches("m1", "10.86.0.2")


def test_existing_hosts_add_a_new_peer_on_their_next_run(mesh: Mesh) -> None:
    limited = mesh.play("--limit", "m3")
    everybody = mesh.play()
    again = mesh.play()
    checked = mesh.play("--check", "--diff")

    assert set(limited) == {"m3"}
    assert everybody == {"m1": 1, "m2": 1, "m3": 0}
    assert again == checked == {"m1": 0, "m2": 0, "m3": 0}
    for host, address in (("m3", "10.86.0.1"), ("m3", "10.86.0.2"), ("m2", "10.86.0.3")):
        mesh.wait_reaches(host, address)


def test_a_limited_run_keeps_all_peers(mesh: Mesh) -> None:
    peers = mesh.peers("m1")

    changed = mesh.play("--limit", "m1")

    assert changed == {"m1": 0}
    assert mesh.peers("m1") == peers
    assert len(peers) == 2


def test_the_mesh_comes_back_when_wireguard_go_is_killed(mesh: Mesh) -> None:
    mesh.on("m2", "kill -9 $(systemctl show -p MainPID --value warren-wireguard)")

    mesh.wait_reaches("m1", "10.86.0.2")


def test_the_repair_of_an_interface_is_a_change(mesh: Mesh) -> None:
    peers = mesh.peers("m1")
    mesh.on("m1", "systemctl kill --signal STOP warren-mesh")
    mesh.on("m1", f"wg set warren0 peer {min(peers)} remove")

    changed = [mesh.play("--limit", "m1", *flags)["m1"] for flags in (["--check"], [], [])]
    mesh.on("m1", "systemctl kill --signal CONT warren-mesh")

    assert (changed, mesh.peers("m1")) == ([1, 1, 0], peers)


def test_private_keys_are_nowhere_but_on_their_hosts(mesh: Mesh) -> None:
    keys = [mesh.on(host, "cat /var/lib/warren/mesh.key") for host in HOSTS]

    said = [mesh.on(host, "cat /etc/warren/mesh.json; journalctl -o cat") for host in HOSTS]

    assert len(set(keys)) == 3
    assert [key for key in keys for text in said if key in text] == []


def test_a_host_that_leaves_is_removed_from_its_peers_and_cleaned_up(mesh: Mesh) -> None:
    changed = mesh.play(m3=True)

    assert changed["m1"] == changed["m2"] == 1
    assert len(mesh.peers("m1")) == 1
    gone = "ls /sys/class/net/warren0 /etc/warren/mesh.json /var/lib/warren/mesh.key"
    assert mesh.on("m3", f"{gone} 2>/dev/null || true") == ""
