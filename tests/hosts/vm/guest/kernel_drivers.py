"""Driver tests that `full/test_drivers_on_the_kernel.py` runs with pytest inside a VM.

The imported tests are contract tests. Here, their `mesh` fixture is kernel WireGuard.
"""

import subprocess
import sys
from contextlib import ExitStack
from dataclasses import replace

import pytest
from warren.drivers.balancer import selftest
from warren.drivers.balancer.nftables import Nftables
from warren.drivers.firewall.guard import NftablesGuard
from warren.drivers.firewall.protocols import GuardConfig
from warren.drivers.wireguard.interface import WireGuard
from warren.drivers.wireguard.kernel import KernelDevice
from warren.drivers.wireguard.peers import PeerChange
from warren.model.callers import Callers
from warren.model.errors import DriverError
from warren.model.services import Port, Protocol
from warren.testing.builders import a_mesh_key

from tests.contract.drivers.network.test_connections import (  # noqa: F401  # pytest collects it
    test_a_new_connection_from_the_port_of_a_stale_one_survives_the_cleanup,
)
from tests.contract.drivers.network.test_mesh import (  # noqa: F401  # pytest collects them
    test_a_subnet_moves_to_another_peer,
    test_packets_fit_into_the_underlay,
    test_peers_are_as_applied,
    test_peers_that_are_no_longer_named_go,
)
from tests.contract.support import namespaces
from tests.contract.support.balancer_network import (
    FIRST,
    GATEWAY,
    NODE,
    REMOTE,
    Network,
    a_service,
    apply,
)
from tests.contract.support.namespaces import run
from tests.contract.support.peers import a_config, a_peer


@pytest.fixture(autouse=True)
def private_network():
    with namespaces.own_network():
        yield


@pytest.fixture
def no_rules():
    """Adds the node's address. The test's own network namespace needs no cleanup."""
    run(f"ip addr add {NODE}/32 dev lo")


@pytest.fixture
def mesh(tmp_path):
    run("ip -batch -", text="link add under0 type veth\naddr add 192.168.9.1/24 dev under0\n")
    return a_mesh(1, tmp_path)


def a_mesh(number, directory):
    return WireGuard(
        "warren0",
        userspace=False,
        key_path=directory / f"{number}.key",
        underlay_address=f"192.168.9.{number}",
    )


def public_key_in(path):
    return run("wg pubkey", text=path.read_text()).strip()


def peers_shown_by_wg():
    rows = (line.split("\t") for line in run("wg show warren0 dump").splitlines()[1:])
    return {row[0]: (row[2], tuple(sorted(row[3].split(",")))) for row in rows}


async def test_a_split_answer_is_read_as_wg_reads_it():
    """The kernel splits its answer between peers, and within a peer that has many networks."""
    wanted = {a_mesh_key(f"n{n}"): (f"192.168.9.{n}:1", (f"10.86.0.{n}/32",)) for n in range(2, 32)}
    networks = tuple(sorted(f"10.{88 + n // 256}.{n % 256}.0/24" for n in range(300)))
    wanted[a_mesh_key("large")] = ("[fd00::1]:51820", networks)
    device = KernelDevice("warren0")
    await device.ensure()

    await device.change(
        tuple(
            PeerChange(public_key=key, endpoint=endpoint, allowed_ips=allowed)
            for key, (endpoint, allowed) in wanted.items()
        )
    )

    statuses = [peer.status for peer in (await device.read()).peers]
    assert {each.public_key: (each.endpoint, each.allowed_ips) for each in statuses} == wanted
    assert peers_shown_by_wg() == wanted


async def test_two_hosts_exchange_packets_and_report_them(tmp_path):
    meshes = {number: a_mesh(number, tmp_path) for number in (1, 2)}
    with ExitStack() as stack:
        other = stack.enter_context(namespaces.host("other"))
        run(f"ip link add under0 type veth peer name under0 netns {other}")
        places = {1: "/proc/thread-self/ns/net", 2: other}
        for number, place in places.items():
            (tmp_path / f"{number}.key").write_text(run("wg genkey"))
            with namespaces.entered(place):
                commands = f"addr add 192.168.9.{number}/24 dev under0\nlink set under0 up\n"
                run("ip -batch -", text=commands)
        for number, peer_number in ((1, 2), (2, 1)):
            peer = a_peer(peer_number, key=public_key_in(tmp_path / f"{peer_number}.key"))
            with namespaces.entered(places[number]):
                await meshes[number].apply(a_config(peer, number=number))

        run("ping -c 1 -w 20 10.86.0.2")

        (status,) = await meshes[1].peers()
    assert status.latest_handshake is not None
    assert min(status.received_bytes, status.sent_bytes) > 0


async def test_a_missing_interface_is_reported():
    with pytest.raises(
        DriverError, match=r"^cannot configure WireGuard interface absent0: No such device$"
    ):
        await KernelDevice("absent0").read()


@pytest.mark.parametrize("layout", selftest.LAYOUTS)
def test_the_balancer_layout_passes_its_self_test(layout):
    """This runs the self-test process directly, because the driver may fall back to a syntax
    check.
    """
    argv = [sys.executable, "-m", selftest.__name__, layout, "nft"]

    done = subprocess.run(argv, capture_output=True, text=True)

    assert (done.returncode, done.stderr) == (0, "")


async def test_the_guard_loads_and_changes_its_rules():
    config = GuardConfig(
        mesh_network="10.86.0.0/16",
        task_network="10.88.0.0/14",
        vip_network="10.92.0.0/16",
        task_subnet_prefix=24,
    )
    guard = NftablesGuard()

    for network in ("10.2.0.0/16", "10.3.0.0/16"):
        ports, clients = {(Protocol.TCP, 80)}, {(Protocol.TCP, 80, network)}
        await guard.apply(config, Callers(ports=frozenset(ports), clients=frozenset(clients)))

    listed = run("nft list set ip warren_guard clients_tcp")
    assert ("10.2.0.0/16" in listed, "10.3.0.0/16" in listed) == (False, True)
    assert set((await guard.dropped()).reasons.values()) == {0}


async def test_a_loopback_port_reaches_tasks_without_route_localnet():
    """The rules rewrite addresses around the kernel's routing decisions, which vary by version."""
    scoped = tuple(
        Port(target=8080, published=80, protocol=each, address="127.0.0.1") for each in Protocol
    )
    balancer, heard = Nftables(layout="ranges"), []

    with ExitStack() as stack:
        network = Network(stack)
        network.build()
        for task in (FIRST, REMOTE):
            await apply(balancer, replace(a_service(task, published=0), scoped_ports=scoped))
            for verb in ("connect", "send"):
                heard += network.connect(80, netns="", address="127.0.0.1", verb=verb)
        from_outside = network.connect(80, netns=network.client)
    await balancer.close()

    expected = [[GATEWAY, task] for task in (FIRST, FIRST, REMOTE, REMOTE)]
    assert [each.split()[:2] for each in heard] == expected
    assert from_outside == ["refused"]
