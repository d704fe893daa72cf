"""Tests that a large mesh applies common peer changes without reading or planning all peers."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from warren.drivers.host.netlink import InterfaceConfig, NetlinkClient
from warren.drivers.wireguard import interface
from warren.drivers.wireguard.interface import WireGuard
from warren.drivers.wireguard.peers import DevicePeer, DeviceState, PeerChange, allowed_ips
from warren.drivers.wireguard.protocols import PeerStatus
from warren.model.assignments import Peer
from warren.model.errors import DriverError, PartlyApplied
from warren.testing.builders import a_mesh_key

from tests.contract.support.peers import a_config, many_peers

NEXT = a_mesh_key("next")
*PEERS, LAST, NEW = many_peers(152)


class Node:
    """A mesh driver, and its device, which counts requests. Every peer has had a handshake."""

    def __init__(self, directory: Path) -> None:
        self.now = datetime(2026, 1, 1, tzinfo=UTC)
        self.index = 7
        self.private_key = ""
        self.peers: dict[str, DevicePeer] = {}
        self.reads = self.changes = 0
        self.fails = False
        self.mesh = WireGuard(
            "warren0",
            userspace=True,
            key_path=directory / "mesh.key",
            underlay_address="",
            device=self,
            now=lambda: self.now,
        )

    async def apply(self, *peers: Peer, after: float = 1) -> tuple[int, int]:
        """Applies the peers, and returns the numbers of reads and of changes that this took."""
        self.now += timedelta(seconds=after)
        self.reads = self.changes = 0
        await self.mesh.apply(replace(a_config(*peers), mtu=1420, keepalive_to_all=False))
        return self.reads, self.changes

    def routes(self) -> dict[str, tuple[str, ...]]:
        found = {key: peer.status.allowed_ips for key, peer in self.peers.items()}
        return {key: networks for key, networks in found.items() if networks}

    async def ensure(self) -> None:
        """Does nothing, because the device exists."""

    async def read(self) -> DeviceState:
        self.reads += 1
        peers = tuple(self.peers.values())
        return DeviceState(private_key=self.private_key, listen_port=51820, peers=peers)

    async def set_private_key(self, key: str) -> None:
        self.private_key = key

    async def set_listen_port(self, port: int) -> None:
        raise AssertionError("the port never changes")

    async def change(self, changes: tuple[PeerChange, ...]) -> None:
        if self.fails:
            raise DriverError("the device failed")
        self.changes += len(changes)
        for change in changes:
            known = self.peers.pop(change.public_key, None)
            if change.allowed_ips:
                self._withdraw(change.allowed_ips)
            if not change.remove:
                self.peers[change.public_key] = self._changed(known, change)

    def _withdraw(self, networks: tuple[str, ...]) -> None:
        for key, peer in self.peers.items():
            if peer.status.allowed_ips == networks:
                self.peers[key] = replace(peer, status=replace(peer.status, allowed_ips=()))

    def _changed(self, known: DevicePeer | None, change: PeerChange) -> DevicePeer:
        new = PeerStatus(
            public_key=change.public_key, endpoint="", allowed_ips=(), latest_handshake=self.now
        )
        status = known.status if known else new
        if change.allowed_ips is not None:
            status = replace(status, allowed_ips=change.allowed_ips)
        interval = known.keepalive_s if known and change.keepalive_s is None else change.keepalive_s
        status = replace(status, endpoint=change.endpoint or status.endpoint)
        return DevicePeer(status=status, keepalive_s=interval or 0)


@pytest.fixture
def node(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Node:
    async def configure(_self: NetlinkClient, _config: InterfaceConfig) -> None:
        """Leaves the routes of this machine alone."""

    made = Node(tmp_path)
    monkeypatch.setattr(NetlinkClient, "configure", configure)
    monkeypatch.setattr(interface, "_index_of", lambda _: made.index)
    return made


def routes_of(*peers: Peer) -> dict[str, tuple[str, ...]]:
    return {peer.public_key: allowed_ips(peer) for peer in peers}


@pytest.mark.parametrize("count", [110, 1000])
async def test_a_join_a_key_rotation_and_a_departure_touch_only_that_peer(
    node: Node, count: int
) -> None:
    *others, peer = many_peers(count)
    offered = replace(peer, next_public_key=NEXT)
    steps = [[], [peer], [offered], [replace(offered, switching=True)]]
    steps += [[replace(peer, public_key=NEXT)], []]
    await node.apply(*others)
    costs = []

    for step in steps:
        costs.append(await node.apply(*others, *step, after=0.2))
        assert node.routes() == routes_of(*others, *step)

    assert costs == [(0, 0), (0, 1), (0, 0), (0, 0), (0, 2), (0, 1)]


async def test_the_periodic_full_plan_repairs_drift_and_removes_old_keys(node: Node) -> None:
    wanted = (*PEERS, replace(LAST, public_key=NEXT))
    await node.apply(*PEERS, LAST)
    await node.apply(*wanted)
    del node.peers[PEERS[0].public_key]

    reads = [(await node.apply(*wanted, after=5))[0] for _ in range(12)]

    assert reads == [0] * 11 + [1]
    assert node.peers.keys() == routes_of(*wanted).keys()


async def test_a_small_mesh_is_read_every_time(node: Node) -> None:
    assert [(await node.apply(*PEERS[:3]))[0] for _ in range(3)] == [1, 1, 1]


async def test_a_recreated_interface_gets_all_peers_at_once(node: Node) -> None:
    await node.apply(*PEERS)
    node.index, node.peers = 8, {}

    await node.apply(*PEERS)

    assert node.routes() == routes_of(*PEERS)


async def test_a_failed_change_is_repeated(node: Node) -> None:
    await node.apply(*PEERS)
    node.fails = True
    with pytest.raises(DriverError):
        await node.apply(*PEERS, NEW)
    node.fails = False

    await node.apply(*PEERS, NEW)

    assert node.routes() == routes_of(*PEERS, NEW)


@pytest.mark.parametrize(
    "peer",
    [
        replace(NEW, subnet=PEERS[0].subnet),
        replace(NEW, address="10.86.0.1"),
        replace(NEW, public_key=PEERS[0].public_key),
        replace(NEW, endpoint="nowhere"),
    ],
    ids=["another's subnet", "this node's address", "another's key", "invalid endpoint"],
)
async def test_a_conflicting_peer_is_reported_every_time(node: Node, peer: Peer) -> None:
    await node.apply(*PEERS)

    for _ in range(2):
        with pytest.raises(PartlyApplied, match=peer.name):
            await node.apply(*PEERS, peer)

    assert node.routes() == routes_of(*PEERS)


async def test_a_key_switch_without_confirmation_is_followed_on_the_device(node: Node) -> None:
    switching = replace(LAST, next_public_key=NEXT, switching=True)
    await node.apply(*PEERS, LAST)
    await node.apply(*PEERS, switching)

    await node.apply(*PEERS, switching, after=1)

    assert node.routes() == routes_of(*PEERS, replace(LAST, public_key=NEXT))


async def test_this_node_switches_its_key_without_reading_the_device(node: Node) -> None:
    await node.apply(*PEERS)
    before = node.private_key
    await node.mesh.next_public_key()
    await node.mesh.switch_key()

    assert await node.apply(*PEERS) == (0, 0)
    assert node.private_key != before


async def test_peers_are_idle_once_their_keepalives_have_ended(node: Node) -> None:
    found = []

    for _ in range(2):
        await node.apply(LAST)
        found += [status.idle for status in await node.mesh.peers()]

    assert found == [False, True]
