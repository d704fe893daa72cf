"""Tests the `Mesh` contract, and real tunnels with wireguard-go.

Hosts are network namespaces on one bridge, each with its own wireguard-go. Kernel WireGuard is
tested separately in test_wireguard_kernel.py, because most test machines lack it.
"""

import asyncio
import socket
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from warren.drivers.wireguard.interface import WireGuard
from warren.drivers.wireguard.protocols import Mesh, PeerStatus
from warren.drivers.wireguard.userspace import UserspaceDevice
from warren.model.errors import DriverError, PartlyApplied
from warren.model.nodes import NodeMesh
from warren.testing.builders import a_mesh_key
from warren.testing.fake_mesh import FakeMesh
from warren.worker.network.mesh import MeshController

from tests.contract.support import mesh_hosts, namespaces
from tests.contract.support.mesh_hosts import Host, connect, peer_of, start, wait_reachable
from tests.contract.support.namespaces import run
from tests.contract.support.peers import a_config, a_peer


@pytest.fixture
def hosts(private_network: None, tmp_path: Path) -> Iterator[tuple[Host, Host]]:
    """Provides hosts 1 and 2 with unconfigured devices."""
    namespaces.require("ip", "wireguard-go", "ping")
    with namespaces.own_network(), ExitStack() as stack:
        mesh_hosts.make_bridge()
        yield Host(1, stack, tmp_path), Host(2, stack, tmp_path)


@pytest.fixture(params=["fake", "userspace"])
def mesh(request: pytest.FixtureRequest) -> Iterator[Mesh]:
    """Provides the mesh driver of host 1."""
    if request.param == "fake":
        yield FakeMesh()
        return
    first, _ = request.getfixturevalue("hosts")
    with namespaces.entered(first.netns):
        yield first.mesh


async def test_the_key_stays_the_same(mesh: Mesh) -> None:
    first = await mesh.public_key()

    assert await mesh.public_key() == first
    assert len(first) == 44


async def test_peers_are_as_applied(mesh: Mesh) -> None:
    await mesh.apply(a_config(a_peer(2), a_peer(3)))

    assert sorted(quiet(await mesh.peers()), key=lambda peer: peer.endpoint) == [
        a_status(2),
        a_status(3),
    ]


@pytest.mark.parametrize("count", [30, 200])
async def test_no_peer_is_lost_among_many(mesh: Mesh, count: int) -> None:
    numbers = range(2, 2 + count)

    await mesh.apply(a_config(*(a_peer(number) for number in numbers)))

    found = {peer.public_key: peer.allowed_ips for peer in await mesh.peers()}
    assert found == {a_status(n).public_key: a_status(n).allowed_ips for n in numbers}


async def test_peers_that_are_no_longer_named_go(mesh: Mesh) -> None:
    await mesh.apply(a_config(a_peer(2), a_peer(3)))

    await mesh.apply(a_config(a_peer(3)))

    assert quiet(await mesh.peers()) == [a_status(3)]


async def test_a_subnet_moves_to_another_peer(mesh: Mesh) -> None:
    await mesh.apply(a_config(a_peer(2), a_peer(3, subnet="10.88.30.0/24")))

    await mesh.apply(a_config(a_peer(2, subnet="10.88.30.0/24"), a_peer(3)))

    found = {peer.public_key: peer.allowed_ips for peer in await mesh.peers()}
    assert found == {
        a_mesh_key("n2"): ("10.86.0.2/32", "10.88.30.0/24"),
        a_mesh_key("n3"): ("10.86.0.3/32", "10.88.3.0/24"),
    }


async def test_a_subnet_conflict_is_reported_and_other_peers_are_applied(mesh: Mesh) -> None:
    await mesh.apply(a_config(a_peer(3)))

    with pytest.raises(DriverError) as refused:
        await mesh.apply(a_config(a_peer(2, subnet="10.88.0.0/22"), a_peer(3), a_peer(4)))

    assert (
        str(refused.value)
        == "node n2 claims 10.88.0.0/22 in the mesh, which is already assigned to this node"
    )
    found = sorted(quiet(await mesh.peers()), key=lambda peer: peer.endpoint)
    assert found == [a_status(3), a_status(4)]


async def test_the_next_key_waits_beside_the_other_until_it_takes_its_place(mesh: Mesh) -> None:
    first = await mesh.public_key()
    following = await mesh.next_public_key()

    before = (await mesh.public_key(), await mesh.next_public_key())
    await mesh.switch_key()
    after = await mesh.public_key()
    await mesh.switch_key()

    assert before == (first, following)
    assert after == following != first
    assert await mesh.next_public_key() not in (first, following)


async def test_packets_fit_into_the_underlay(mesh: Mesh) -> None:
    assert await mesh.mtu() == 1420


async def test_hosts_and_their_task_networks_reach_each_other(hosts: tuple[Host, Host]) -> None:
    first, second = hosts
    await connect(first, second)

    run(f"ip -n {second.netns} addr add 10.88.2.2/32 dev lo")

    run("ping -c 1 -W 2 10.86.0.2", netns=first.netns)
    run("ping -c 1 -W 2 10.88.2.2", netns=first.netns)
    (peer,) = await first.mesh.peers()
    assert peer.latest_handshake is not None


async def test_interface_has_address_mtu_and_routes(hosts: tuple[Host, Host]) -> None:
    first, _ = hosts

    with namespaces.entered(first.netns):
        await first.mesh.apply(a_config(a_peer(2)))

    link = first.ip(f"-o link show {first.interface}")[0]
    assert "mtu 1420" in link
    assert ",UP," in link
    assert first.ip(f"-o -4 addr show {first.interface}")[0].split()[3] == "10.86.0.1/32"
    assert first.ip("route") == [
        f"10.86.0.0/16 dev {first.interface} proto 87 scope link src 10.86.0.1",
        f"10.88.0.0/14 dev {first.interface} proto 87 scope link src 10.86.0.1",
        "unreachable 10.88.1.0/24 proto 87",
        "192.168.9.0/24 dev under0 proto kernel scope link src 192.168.9.1",
    ]


async def test_routes_of_an_earlier_configuration_are_removed(hosts: tuple[Host, Host]) -> None:
    first, _ = hosts
    with namespaces.entered(first.netns):
        await first.mesh.apply(a_config(number=7))

        await first.mesh.apply(a_config())

    assert first.ip(f"-o -4 addr show {first.interface}")[0].split()[3] == "10.86.0.1/32"
    assert [line for line in first.ip("route") if "10.88.7.0" in line or ".0.7" in line] == []


async def test_a_second_apply_changes_nothing(hosts: tuple[Host, Host]) -> None:
    first, _ = hosts
    config = a_config(a_peer(2), a_peer(3))
    device = RecordingDevice(first.interface)
    mesh = WireGuard(
        first.interface,
        userspace=True,
        key_path=first.mesh._key_path,
        underlay_address="192.168.9.1",
        device=device,
    )
    with namespaces.entered(first.netns):
        await mesh.apply(config)
        wrote = len(device.sets)

        await mesh.apply(config)

    assert wrote == 3  # The writes set the key, the port and the peers.
    assert device.sets[wrote:] == []


async def test_no_packet_is_lost_while_others_come_and_go(hosts: tuple[Host, Host]) -> None:
    first, second = hosts
    await connect(first, second)
    config = a_config(await peer_of(second))
    command = "ping -c 150 -i 0.01 -W 2 10.86.0.2"
    ping = start(first, command)

    with namespaces.entered(first.netns):
        for number in range(3, 33):
            config = replace(config, peers=(*config.peers, a_peer(number)))
            await first.mesh.apply(config)
        for _ in range(30):
            config = replace(config, peers=config.peers[:-1])
            await first.mesh.apply(config)

    assert "150 received" in ping.communicate()[0]


@pytest.mark.parametrize(
    "damage",
    [
        "ip link set {} down",
        "ip link set {} mtu 1300",
        "ip address add 10.99.0.1/32 dev {}",
        "ip route del 10.86.0.0/16 dev {}",
        "wg set {} listen-port 9",
        "wg set {} private-key /dev/null",
        f"wg set {{}} peer {a_mesh_key('n2')} remove",
        f"wg set {{}} peer {a_mesh_key('n2')} allowed-ips 10.99.0.0/16",
    ],
)
async def test_a_needed_repair_is_detected(hosts: tuple[Host, Host], damage: str) -> None:
    host, config = hosts[0], a_config(a_peer(2))
    with namespaces.entered(host.netns):
        await host.mesh.apply(config)
        assert await host.mesh.is_applied(config)

        run(damage.format(host.interface), netns=host.netns)

        assert not await host.mesh.is_applied(config)


async def test_all_comes_back_when_wireguard_go_was_restarted(hosts: tuple[Host, Host]) -> None:
    first, second = hosts
    await connect(first, second)
    first.stop_device()
    first.start_device()
    config = a_config(await peer_of(second))

    with namespaces.entered(first.netns):
        await first.mesh.apply(config)

        assert await first.mesh.is_applied(config)
    wait_reachable(first, "10.86.0.2")


async def test_the_mesh_is_restored_after_wireguard_go_is_killed(
    hosts: tuple[Host, Host],
) -> None:
    first, second = hosts
    await connect(first, second)
    config = a_config(await peer_of(second))
    own = NodeMesh(public_key="", endpoint="", address=config.address, subnet=config.subnet)
    configured = asyncio.Semaphore(0)
    with namespaces.entered(first.netns):
        upkeep = MeshController(
            first.mesh,
            interface=first.interface,
            index_of=index_here,
            on_created=configured.release,
        )
        upkeep.set_desired(config, own)
        async with asyncio.TaskGroup() as group:
            loop = group.create_task(upkeep.run())
            await asyncio.wait_for(configured.acquire(), 5)

            first.kill_device()
            first.start_device()
            async with asyncio.timeout(5):
                await configured.acquire()
                await asyncio.to_thread(wait_reachable, first, "10.86.0.2")

            assert await first.mesh.is_applied(config)
            loop.cancel()


async def test_an_endpoint_that_works_is_left_alone(hosts: tuple[Host, Host]) -> None:
    first, second = hosts
    await connect(first, second)
    elsewhere = replace(await peer_of(second), endpoint="192.168.9.99:51820")

    with namespaces.entered(first.netns):
        await first.mesh.apply(a_config(elsewhere))

    (peer,) = await first.mesh.peers()
    assert peer.endpoint == "192.168.9.2:51820"


async def test_an_endpoint_that_never_worked_is_replaced(hosts: tuple[Host, Host]) -> None:
    first, second = hosts
    wrong = replace(await peer_of(second), endpoint="192.168.9.99:51820")
    with namespaces.entered(first.netns):
        await first.mesh.apply(a_config(wrong))

        await first.mesh.apply(a_config(await peer_of(second)))

    (peer,) = await first.mesh.peers()
    assert peer.endpoint == "192.168.9.2:51820"


async def test_an_address_that_no_local_task_has_is_unreachable_at_once(
    hosts: tuple[Host, Host],
) -> None:
    first, second = hosts
    await connect(first, second)

    printed, code = namespaces.attempt("ping -c 1 -W 2 10.88.1.77", netns=first.netns)

    assert "No route to host" in printed
    assert code != 0


async def test_a_change_of_mtu_leaves_the_interface_and_its_sessions_alone(
    hosts: tuple[Host, Host],
) -> None:
    first, second = hosts
    await connect(first, second)
    index = first.ip(f"-o link show {first.interface}")[0].partition(":")[0]
    handshake = (await first.mesh.peers())[0].latest_handshake
    ping = start(first, "ping -c 50 -i 0.01 -W 2 10.86.0.2")

    for mtu in (1300, 1420, 1280):
        with namespaces.entered(first.netns):
            await first.mesh.apply(replace(a_config(await peer_of(second)), mtu=mtu))

    assert "50 received" in ping.communicate()[0]
    link = first.ip(f"-o link show {first.interface}")[0]
    assert link.startswith(f"{index}:")
    assert "mtu 1280" in link
    assert (await first.mesh.peers())[0].latest_handshake == handshake


async def test_a_peer_with_a_wrong_endpoint_is_reached_at_its_observed_address(
    hosts: tuple[Host, Host],
) -> None:
    first, second = hosts
    clock = [datetime.now(UTC)]
    mesh = WireGuard(
        first.interface,
        userspace=True,
        key_path=first.mesh._key_path,
        underlay_address="192.168.9.1",
        now=lambda: clock[0],
    )
    # The second host cannot start the handshake, which would also tell the first its endpoint.
    unreachable = replace(await peer_of(first), endpoint="192.168.9.98:51820")
    with namespaces.entered(second.netns):
        await second.mesh.apply(a_config(unreachable, number=2))
    behind_nat = replace(
        await peer_of(second), endpoint="192.168.9.99:51820", seen_endpoint="192.168.9.2:51820"
    )
    config = a_config(behind_nat)
    found = []

    for seconds in (0, 1, 14, 2):
        clock[0] += timedelta(seconds=seconds)
        with namespaces.entered(first.netns):
            await mesh.apply(config)
        found.append((await mesh.peers())[0].endpoint)

    assert found == ["192.168.9.99:51820"] * 3 + ["192.168.9.2:51820"]
    wait_reachable(first, "10.86.0.2")


async def test_no_ping_is_lost_when_a_node_gets_a_new_key(hosts: tuple[Host, Host]) -> None:
    first, second = hosts
    await connect(first, second)
    old = await peer_of(second)
    new = replace(old, public_key=await second.mesh.next_public_key())
    offered = replace(old, next_public_key=new.public_key)
    pings = [
        start(first, "ping -c 300 -i 0.01 -W 2 10.86.0.2"),
        start(second, "ping -c 300 -i 0.01 -W 2 10.86.0.1"),
    ]
    await asyncio.sleep(0.5)  # Some pings must run before the change, as well as after.

    with namespaces.entered(first.netns):
        await first.mesh.apply(a_config(offered))
        await first.mesh.apply(a_config(replace(offered, switching=True)))
    await second.mesh.switch_key()
    with namespaces.entered(second.netns):
        await second.mesh.apply(a_config(await peer_of(first), number=2))
    await asyncio.sleep(0.1)  # This simulates the cluster's propagation delay.
    with namespaces.entered(first.netns):
        await first.mesh.apply(a_config(new))

    printed = [ping.communicate()[0] for ping in pings]
    assert ["300 received" in text for text in printed] == [True, True], printed
    with namespaces.entered(first.netns):
        await first.mesh.apply(a_config(new))  # The worker reapplies it every few seconds.
    assert [peer.public_key for peer in await first.mesh.peers()] == [new.public_key]


async def test_a_new_key_leaves_the_socket_alone(hosts: tuple[Host, Host]) -> None:
    """Guards against losing the packets that arrive while a socket is reopened."""
    first, second = hosts
    await connect(first, second)
    before = sockets_of(first)

    await first.mesh.next_public_key()
    await first.mesh.switch_key()
    with namespaces.entered(first.netns):
        await first.mesh.apply(a_config(await peer_of(second)))

    assert sockets_of(first) == before


def sockets_of(host: Host) -> list[str]:
    """Returns the host's UDP sockets, each with its unique number."""
    return run("ss -H -u -a -n -e", netns=host.netns).splitlines()


async def test_a_new_key_is_adopted_without_confirmation(
    hosts: tuple[Host, Host],
) -> None:
    first, second = hosts
    await connect(first, second)
    new_key = await second.mesh.next_public_key()
    switching = replace(await peer_of(second), next_public_key=new_key, switching=True)
    with namespaces.entered(first.netns):
        await first.mesh.apply(a_config(switching))
    await second.mesh.switch_key()
    with namespaces.entered(second.netns):
        await second.mesh.apply(a_config(await peer_of(first), number=2))
    ping = start(second, "ping -c 100 -i 0.1 -W 2 10.86.0.1")

    keys = [""]
    async with asyncio.timeout(15):
        while keys != [new_key]:
            # The worker calls the driver at this interval during a key switch.
            await asyncio.sleep(0.2)
            with namespaces.entered(first.netns):
                await first.mesh.apply(a_config(switching))
            keys = [peer.public_key for peer in await first.mesh.peers()]

    ping.terminate()
    ping.communicate()
    wait_reachable(second, "10.86.0.1")
    (peer,) = await first.mesh.peers()
    assert (peer.public_key, peer.allowed_ips) == (new_key, a_status(2).allowed_ips)


async def test_without_wireguard_go_the_error_names_its_service(tmp_path: Path) -> None:
    device = UserspaceDevice("wt0", sockets=tmp_path)

    with pytest.raises(DriverError) as refused:
        await device.read()

    assert str(refused.value) == (
        f"wireguard-go is not responding on {tmp_path}/wt0.sock: is warren-wireguard running?"
    )


async def test_the_private_key_is_in_no_message(hosts: tuple[Host, Host]) -> None:
    first, _ = hosts
    with namespaces.entered(first.netns):
        await first.mesh.apply(a_config(a_peer(2)))
    key = first.mesh._key_path.read_text().strip()

    device = await UserspaceDevice(first.interface).read()

    assert device.private_key == key
    assert key not in repr(device)


class RecordingDevice(UserspaceDevice):
    """Records the settings that it receives."""

    def __init__(self, interface: str) -> None:
        super().__init__(interface)
        self.sets: list[str] = []

    async def _exchange(self, text: str) -> list[str]:
        if text.startswith("set"):
            self.sets.append(text)
        return await super()._exchange(text)


def index_here(name: str) -> int | None:
    """Returns the interface index in this thread's network namespace. /sys shows another
    namespace.
    """
    try:
        return socket.if_nametoindex(name)
    except OSError:
        return None


def a_status(number: int) -> PeerStatus:
    """Returns the status of peer `n<number>` before any traffic was received from it."""
    peer = a_peer(number)
    return PeerStatus(
        public_key=peer.public_key,
        endpoint=peer.endpoint,
        allowed_ips=(f"{peer.address}/32", peer.subnet),
        latest_handshake=None,
    )


def quiet(peers: tuple[PeerStatus, ...]) -> list[PeerStatus]:
    """Clears the sent byte counts, because a device sends handshakes on its own."""
    return [replace(peer, sent_bytes=0) for peer in peers]


async def test_link_blocks_are_routed_to_their_border_node_while_they_exist(
    hosts: tuple[Host, Host],
) -> None:
    first, second = hosts
    await connect(first, second)
    border = replace(await peer_of(second), networks=("10.94.0.0/24",))
    second.ip("addr add 10.94.0.2/32 dev lo")
    first.ip("route add 10.0.0.0/8 via 192.168.9.254")

    with namespaces.entered(first.netns):
        await first.mesh.apply(a_config(border))
        run("ping -c 1 -W 5 10.94.0.2", netns=first.netns)
        await first.mesh.apply(a_config(replace(border, networks=())))

    assert first.ip("route show root 10.94.0.0/15") == []


@pytest.mark.parametrize(
    "own", ["addr add 10.94.0.7/22 dev under0", "route add 10.94.0.0/24 via 192.168.9.254"]
)
async def test_a_link_block_never_takes_a_network_from_the_host(
    hosts: tuple[Host, Host], own: str
) -> None:
    first, _ = hosts
    first.ip(own)
    border = replace(a_peer(2), networks=("10.94.0.0/24", "10.94.9.0/24"))

    with namespaces.entered(first.netns), pytest.raises(PartlyApplied, match="--link-network"):
        await first.mesh.apply(a_config(border))

    assert "dev under0" in first.ip("route get 10.94.0.2")[0]
    assert f"dev {first.interface}" in first.ip("route get 10.94.9.2")[0]
