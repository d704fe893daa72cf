"""Tests `warren volume` with driver programs, against an in-memory manager."""

from dataclasses import replace

import pytest
from warren.model.volume_drivers import DriverStatus, DriverTraits
from warren.testing.builders import a_node

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run


@pytest.fixture(autouse=True)
def node_with_drivers(manager: InMemoryManager) -> None:
    node = a_node("w9", volume_drivers=("ceph", "local"))
    custom = (
        DriverStatus(name="ceph", traits=DriverTraits(resizable=True)),
        DriverStatus(name="lvm", problem="describe failed: no pool"),
    )
    description = replace(node.description, custom_volume_drivers=custom)
    manager.add_node(replace(node, description=description))


def test_a_volume_grows_but_does_not_shrink(warren: Run, manager: InMemoryManager) -> None:
    warren("volume", "create", "data", "--driver=ceph", "--option=size=1GiB", "--option=pool=a")
    warren("volume", "create", "plain")

    grown = warren("volume", "resize", "data", "2GiB")
    shrunk = warren("volume", "resize", "data", "1GiB", "--dry-run")
    unsized = warren("volume", "resize", "plain", "1GiB")

    assert grown == CliResult(0, "data: 1GiB -> 2GiB\n", "")
    assert manager.state.volumes["data"].spec.options == {"size": "2GiB", "pool": "a"}
    assert "cannot shrink from 2GiB to 1GiB" in shrunk.err
    assert unsized.err == "warren: volume plain has no size: driver local is not resizable\n"


def test_a_node_says_why_a_driver_is_unavailable(warren: Run) -> None:
    assert "volume driver lvm is unavailable" in warren("node", "ls").out
    assert "describe failed: no pool" in warren("node", "inspect", "w9").out
