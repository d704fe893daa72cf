"""Tests the mesh loop with a fake driver, in virtual time."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from warren.drivers.wireguard.protocols import MeshConfig
from warren.model.assignments import Assignment, Peer
from warren.model.clusters import ClusterSpec
from warren.model.errors import DriverError
from warren.model.nodes import NodeMesh
from warren.testing.builders import a_mesh_key
from warren.testing.fake_mesh import FakeMesh
from warren.worker.network.mesh import MeshController, MeshKeys, config_of

from tests.unit.worker.virtual_time import in_virtual_time
from tests.unit.worker.worker_kit import running

PEER = Peer(
    node_id="node-2",
    name="w2",
    public_key=a_mesh_key("other"),
    endpoint="10.77.0.22:51820",
    address="10.86.0.5",
    subnet="10.88.2.0/24",
)
ASSIGNMENT = Assignment(
    index=1,
    peers=(PEER,),
    spec=ClusterSpec(),
    mesh=NodeMesh(
        public_key=a_mesh_key("key"),
        endpoint="10.77.0.21:51820",
        address="10.86.0.4",
        subnet="10.88.1.0/24",
    ),
    mtu=1380,
    mesh_keepalive=timedelta(seconds=25),
)


class Host:
    """A mesh loop with a fake device."""

    def __init__(self) -> None:
        self.mesh = FakeMesh(public_key=ASSIGNMENT.mesh.public_key)
        self.index: int | None = 7
        self.made = 0
        self.keeper = MeshController(
            self.mesh, interface="warren0", on_created=self._count, index_of=lambda _: self.index
        )

    def _count(self) -> None:
        self.made += 1

    def assign(self, **mesh: Any) -> Assignment:
        """Assigns the default assignment with the given changes to this node's mesh settings."""
        assignment = replace(ASSIGNMENT, mesh=replace(ASSIGNMENT.mesh, **mesh))
        self.keeper.assign(assignment)
        return assignment


@asynccontextmanager
async def a_host() -> AsyncIterator[Host]:
    host = Host()
    async with running(host.keeper.run()):
        yield host


@in_virtual_time
async def test_an_assignment_is_applied_immediately() -> None:
    async with a_host() as host:
        host.assign()
        await asyncio.sleep(0.001)

        assert host.mesh.configs == [
            MeshConfig(
                address="10.86.0.4",
                mesh_network="10.86.0.0/16",
                task_network="10.88.0.0/14",
                subnet="10.88.1.0/24",
                listen_port=51820,
                peers=(PEER,),
                mtu=1380,
                keepalive_s=25,
                endpoint="10.77.0.21:51820",
            )
        ]
        assert host.made == 1


@in_virtual_time
async def test_a_recreated_interface_is_configured_promptly() -> None:
    async with a_host() as host:
        host.assign()
        await asyncio.sleep(1.01)
        before = (len(host.mesh.configs), host.made)
        host.index = None
        host.mesh.failures.append(DriverError("no device"))
        await asyncio.sleep(0.5)
        host.index = 8
        host.keeper.on_link_change()
        await asyncio.sleep(0.41)  # The first attempt fails because the device is not ready.

        assert before == (1, 1)
        assert (len(host.mesh.configs), host.made) == (2, 2)


@in_virtual_time
async def test_the_device_is_resynced_every_five_seconds() -> None:
    async with a_host() as host:
        host.assign()
        await asyncio.sleep(20.1)

        assert len(host.mesh.configs) == 5


@in_virtual_time
async def test_a_failure_is_retried_with_backoff() -> None:
    async with a_host() as host:
        host.mesh.failures.extend([DriverError("no device")] * 100)
        switching = replace(PEER, next_public_key=a_mesh_key("next"), switching=True)
        # A peer that is switching keys is polled frequently.
        host.keeper.assign(replace(ASSIGNMENT, peers=(switching,)))
        await asyncio.sleep(600)
        tries = 100 - len(host.mesh.failures)
        host.mesh.failures.clear()
        host.assign()
        await asyncio.sleep(0.001)

        assert tries == 27  # The backoff is 0.2 s, 0.4 s, 0.8 s, … 30 s.
        assert len(host.mesh.configs) == 1


@in_virtual_time
async def test_a_peer_that_switches_keys_is_polled_frequently() -> None:
    async with a_host() as host:
        switching = replace(PEER, next_public_key=a_mesh_key("next"), switching=True)
        host.keeper.assign(replace(ASSIGNMENT, peers=(switching,)))
        await asyncio.sleep(2.01)

        assert len(host.mesh.configs) == 11


@in_virtual_time
async def test_a_rotation_creates_a_key_offers_it_and_switches_when_allowed() -> None:
    async with a_host() as host:
        own = host.assign(rotating=True).mesh
        offered = await host.keeper.updates.wait()
        host.assign(rotating=True, next_public_key=offered.next_public_key)
        await asyncio.sleep(0.01)
        before = await host.mesh.public_key()
        host.assign(rotating=True, next_public_key=offered.next_public_key, switching=True)
        switched = await host.keeper.updates.wait()
        host.assign(public_key=switched.public_key)
        await asyncio.sleep(10)

        assert before == own.public_key
        assert switched == MeshKeys(public_key=offered.next_public_key)
        assert await host.mesh.public_key() == offered.next_public_key
        assert await host.keeper.keys() == switched


@in_virtual_time
async def test_a_host_reports_a_switch_from_before_its_restart() -> None:
    async with a_host() as host:
        host.mesh.key = a_mesh_key("next")

        host.assign(rotating=True, next_public_key=a_mesh_key("next"), switching=True)

        assert await host.keeper.updates.wait() == MeshKeys(public_key=a_mesh_key("next"))


@in_virtual_time
async def test_a_host_that_lost_its_next_key_offers_another() -> None:
    async with a_host() as host:
        host.assign(rotating=True, next_public_key=a_mesh_key("lost"), switching=True)

        keys = await host.keeper.updates.wait()

        assert keys.public_key == ASSIGNMENT.mesh.public_key
        assert keys.next_public_key == host.mesh.next_key


@pytest.mark.parametrize(
    ("seen", "seconds", "to_all"),
    [("10.77.0.21", 25, False), ("", 25, False), ("198.51.100.7", 25, True), ("", 10, True)],
    ids=["direct", "not observed", "behind NAT", "chosen interval"],
)
def test_all_peers_get_keepalives_from_behind_nat_or_on_request(
    seen: str, seconds: int, to_all: bool
) -> None:
    assignment = replace(
        ASSIGNMENT,
        mesh=replace(ASSIGNMENT.mesh, seen_address=seen),
        mesh_keepalive=timedelta(seconds=seconds),
    )

    assert config_of(assignment, keepalive_to_all=False).keepalive_to_all is to_all
    assert config_of(assignment, keepalive_to_all=True).keepalive_to_all
