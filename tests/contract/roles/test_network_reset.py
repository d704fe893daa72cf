"""Tests that the `reset` role removes all of Warren's network state and nothing else."""

import subprocess

import yaml
from warren.drivers.balancer.nftables import Nftables
from warren.drivers.host.netlink import InterfaceConfig, NetlinkClient, RouteConfig

from tests.contract import ROOT
from tests.contract.support.balancer_network import FIRST, Network, a_service, apply
from tests.contract.support.namespaces import run

_TASKS = ROOT / "roles/reset/tasks/main.yml"


async def test_only_the_balancers_state_is_removed(
    balanced_network: Network, no_rules: None
) -> None:
    run("nft add table ip other")
    before = (run("nft list ruleset"), run("ip -4 addr"), run("ip -4 route show table all"))
    await apply(Nftables(layout="ranges"), a_service(FIRST))
    during = (run("nft list ruleset"), run("ip -4 addr"), run("ip -4 route show table all"))

    first, second = _removal(), _removal()

    after = (run("nft list ruleset"), run("ip -4 addr"), run("ip -4 route show table all"))
    assert all(one != other for one, other in zip(before, during, strict=True))
    assert after == before
    assert ("removed" in first, "removed" in second) == (True, False)


async def test_no_route_of_the_mesh_outlives_its_interface(balanced_network: Network) -> None:
    """Covers the unreachable route for unused task addresses, which belongs to no interface."""
    run("ip route add unreachable 10.77.0.0/16 proto static")
    before = run("ip -4 route show table all")
    run("ip link add mesh1 type veth peer name other1")
    mesh = InterfaceConfig(
        name="mesh1",
        mtu=1400,
        address="10.70.0.1/32",
        routes=(RouteConfig(network="10.71.0.0/16", source="10.70.0.1"),),
        unreachable=("10.71.1.0/24",),
    )
    await NetlinkClient().configure(mesh)

    run("ip link delete mesh1")
    first, second = _removal(), _removal()

    assert run("ip -4 route show table all") == before
    assert ("removed" in first, "removed" in second) == (True, False)


def _removal() -> str:
    """Runs the role's task locally and returns its output."""
    tasks = yaml.safe_load(_TASKS.read_text())
    (script,) = (
        task["ansible.builtin.shell"]["cmd"]
        for task in tasks
        if "nft delete table" in str(task.get("ansible.builtin.shell"))
    )
    return subprocess.run(["sh", "-c", script], capture_output=True, text=True, check=True).stdout
