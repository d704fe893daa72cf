"""IPv6 clients of published ports: the real rules, the real relay and the real balancer."""

import asyncio
import os
import random
import signal
import socket
import struct
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from dataclasses import replace

import pytest
from warren.core.traffic import ipv6_ports
from warren.drivers.balancer import forward_filters
from warren.drivers.balancer.ipv6 import RelayedPorts
from warren.drivers.balancer.nftables import Nftables
from warren.drivers.host.ruleset import Ruleset
from warren.drivers.relay import addresses
from warren.drivers.relay.tcp import TcpRelay
from warren.drivers.relay.udp import IDLE_SECONDS, IPV6_TRANSPARENT, UdpRelay
from warren.model.assignments import ServiceTraffic
from warren.model.services import Affinity, PortMode

from tests.contract.support import namespaces
from tests.contract.support.balancer_network import (
    FIRST,
    MESH,
    NODE,
    REMOTE,
    SECOND,
    UDP,
    Network,
    a_service,
    apply,
)
from tests.contract.support.namespaces import run

NODE6, NODE6_OTHER = "fd00:9::1", "fd00:9::11"
CLIENT6 = "fd00:9::2"
CLIENTS = tuple(f"fd00:8:0:{number}::2" for number in range(1, 9))
"""Additional client addresses, each in a different /64."""
ALIAS = addresses.alias(CLIENT6)
STREAM, DATAGRAM = socket.SOCK_STREAM, socket.SOCK_DGRAM
Listeners = tuple[socket.socket, socket.socket]


class Node:
    """Applies services as the worker does, and opens sockets of the client."""

    def __init__(self, network: Network, balancer: Nftables, stack: ExitStack) -> None:
        self.network = network
        self.balancer = balancer
        self.ipv6 = RelayedPorts(check_s=0)
        self._stack = stack

    async def publish(self, *services: ServiceTraffic) -> list[str]:
        """Applies the services and returns the reports about ports that are not served."""
        held = await apply(self.balancer, *services)
        named = {service.name: service for service in services}
        ports = ipv6_ports.update(ipv6_ports.PublishedPorts(), named, "this").ports
        unanswered = await self.ipv6.apply(ipv6_ports.without_held(ports, held))
        return [f"{each.port} {each.holder}" for each in (*held, *unanswered)]

    def connect(
        self, kind: int = STREAM, *, source: str = CLIENT6, to: str = NODE6, timeout: float = 20
    ) -> socket.socket:
        with namespaces.entered(self.network.client):
            client = self._stack.enter_context(socket.socket(socket.AF_INET6, kind))
        client.settimeout(timeout)
        client.bind((source, 0))
        client.connect((to, 80))
        return client

    def listen_in_task(self, kind: int = STREAM) -> socket.socket:
        """Listens on port 9000 in the first task."""
        with namespaces.entered(self.network.first):
            return self.listen("", 9000, kind)

    def listen(self, address: str, port: int, kind: int, *, ipv6_only: int = 1) -> socket.socket:
        family = socket.AF_INET6 if ":" in address else socket.AF_INET
        server = self._stack.enter_context(socket.socket(family, kind))
        server.settimeout(20)
        if kind == STREAM:
            server.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        if family == socket.AF_INET6:
            server.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, ipv6_only)
        server.bind((address, port))
        if kind == STREAM:
            server.listen()
        return server


def answer(client: socket.socket) -> tuple[str, ...]:
    """Returns the source address that the task sees, and the task's address."""
    if client.type == DATAGRAM:
        client.send(b"?")
    return tuple(client.recv(100).decode().split()[:2])


def read_all(connection: socket.socket) -> bytes:
    with connection.makefile("rb") as stream:
        return stream.read()


def relays_of(relay: subprocess.Popen[bytes]) -> list[int]:
    """Returns the relay process and those that still serve connections from before a reload."""
    found = []
    for pid in namespaces.processes_with("warren.drivers.relay"):
        with suppress(ProcessLookupError):
            found += [pid] if os.getpgid(pid) == relay.pid else []
    return found


def held_by_this_process() -> str:
    name = run(f"cat /proc/{os.getpid()}/comm").strip()
    return f"{name} (pid {os.getpid()})"


@pytest.fixture(scope="module")
def network(balanced_network: Network) -> Network:
    for address in (NODE6_OTHER, NODE6):
        run(f"ip addr add {address}/64 dev under0 nodad")
    for address in (CLIENT6, *CLIENTS):
        run(f"ip -n {balanced_network.client} addr add {address}/64 dev peer0 nodad")
    run(f"ip route add fd00:8::/32 via {CLIENT6}")
    return balanced_network


@pytest.fixture
def node(network: Network, nftables: Nftables) -> Iterator[Node]:
    with ExitStack() as stack:
        yield Node(network, nftables, stack)


@pytest.fixture
def listeners(network: Network) -> Iterator[Listeners]:
    """Provides the sockets that warren-relay.socket opens."""
    with socket.socket(socket.AF_INET6) as tcp, socket.socket(socket.AF_INET6, DATAGRAM) as udp:
        for each in (tcp, udp):
            each.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            each.setsockopt(socket.IPPROTO_IPV6, IPV6_TRANSPARENT, 1)
            each.bind(("::1", addresses.PORT))
        tcp.listen()
        yield tcp, udp


@pytest.fixture
def relay(listeners: Listeners) -> Iterator[subprocess.Popen[bytes]]:
    """Starts the relay as warren-relay.service does."""
    tcp, udp = (each.fileno() for each in listeners)
    line = f"exec {sys.executable} -I -m warren.drivers.relay 3<&{tcp} 4<&{udp}"
    with subprocess.Popen(["bash", "-c", line], pass_fds=(tcp, udp), process_group=0) as process:
        yield process
        os.killpg(process.pid, signal.SIGKILL)


@pytest.mark.usefixtures("relay")
@pytest.mark.parametrize("kind", [STREAM, DATAGRAM], ids=["tcp", "udp"])
class TestBothProtocols:
    @staticmethod
    def service(kind: int, *tasks: str, mode: PortMode = PortMode.MESH) -> ServiceTraffic:
        if kind == DATAGRAM:
            return a_service(*tasks, mode=mode, protocol=UDP)
        return a_service(*tasks, mode=mode)

    async def test_a_client_reaches_local_and_remote_tasks_on_every_address(
        self, node: Node, kind: int
    ) -> None:
        assert await node.publish(self.service(kind, FIRST, REMOTE, mode=PortMode.HOST)) == []
        local = {answer(node.connect(kind, to=to)) for to in (NODE6, NODE6_OTHER) * 4}
        await node.publish(self.service(kind, REMOTE))

        assert local == {(ALIAS, FIRST)}
        assert answer(node.connect(kind)) == (MESH, REMOTE)

    async def test_a_port_without_a_task_on_the_node_refuses(self, node: Node, kind: int) -> None:
        await node.publish(self.service(kind, FIRST))

        await node.publish(self.service(kind, REMOTE, mode=PortMode.HOST))

        with pytest.raises(ConnectionRefusedError):
            answer(node.connect(kind))

    async def test_allow_from_admits_only_the_listed_ipv6_networks(
        self, node: Node, kind: int
    ) -> None:
        service = self.service(kind, FIRST)

        await node.publish(replace(service, allow_from=("0.0.0.0/0", "shop", "fd00:8::/32")))

        assert answer(node.connect(kind, source=CLIENTS[0]))[1] == FIRST
        with pytest.raises(TimeoutError):
            answer(node.connect(kind, timeout=0.3))

    async def test_a_process_on_ipv6_keeps_its_port_and_ipv4_is_published(
        self, node: Node, kind: int
    ) -> None:
        server = node.listen("::", 80, kind)

        reported = await node.publish(self.service(kind, FIRST))

        assert reported == [f"80 IPv6: in use by {held_by_this_process()} on that host"]
        node.connect(kind).send(b"?")
        with server.accept()[0] if kind == STREAM else server as receiver:
            assert receiver.recv(1) == b"?"
        verb = "connect" if kind == STREAM else "send"
        (heard,) = node.network.connect(80, netns=node.network.client, verb=verb)
        assert heard.split()[1] == FIRST

    async def test_the_relay_and_a_loopback_listener_do_not_hold_a_port(
        self, node: Node, kind: int
    ) -> None:
        service = self.service(kind, FIRST)
        await node.publish(service)
        answer(node.connect(kind))
        node.listen("::1", 80, kind)

        node.ipv6 = RelayedPorts()

        assert await node.publish(service) == []
        assert answer(node.connect(kind)) == (ALIAS, FIRST)

    async def test_new_and_open_flows_follow_a_rollout(self, node: Node, kind: int) -> None:
        await node.publish(self.service(kind, FIRST))
        first = node.connect(kind)
        answer(first)

        await node.publish(self.service(kind, SECOND))

        assert answer(first if kind == DATAGRAM else node.connect(kind)) == (ALIAS, SECOND)


@pytest.mark.usefixtures("relay")
async def test_no_connection_is_lost_while_tasks_and_other_ports_change(node: Node) -> None:
    await node.publish(a_service(FIRST))

    async def roll_out() -> None:
        for number, tasks in enumerate([(FIRST, SECOND), (SECOND,), (SECOND, REMOTE), (REMOTE,)]):
            other = a_service(FIRST, name="other", vip="10.92.0.2", published=81 + number)
            await node.publish(a_service(*tasks), other)

    def call() -> str:
        with node.connect() as client:
            return answer(client)[1]

    rollout, heard = asyncio.create_task(roll_out()), set()
    while not rollout.done():
        heard.add(await asyncio.to_thread(call))
    await rollout

    assert {*heard, call()} <= {FIRST, SECOND, REMOTE}


@pytest.mark.usefixtures("relay")
async def test_affinity_separates_clients_and_keeps_each_at_one_task(node: Node) -> None:
    await node.publish(a_service(FIRST, SECOND, affinity=Affinity.SOURCE))

    tasks = [{answer(node.connect(source=each))[1] for _ in range(4)} for each in CLIENTS]

    assert {frozenset(each) for each in tasks} == {frozenset({FIRST}), frozenset({SECOND})}


@pytest.mark.usefixtures("relay")
async def test_a_pin_of_the_networks_of_the_node_does_not_select_ipv6_clients(node: Node) -> None:
    pin = ("10.0.0.0/8", "127.0.0.0/8", f"{NODE}/32")

    await node.publish(a_service(FIRST, SECOND, weights=(100, 0), new=(SECOND,), pin=pin))

    assert answer(node.connect()) == (ALIAS, FIRST)


@pytest.mark.usefixtures("relay")
async def test_large_streams_half_closes_and_resets_pass(node: Node) -> None:
    server = node.listen_in_task()
    await node.publish(a_service(FIRST, target=9000))
    data = random.Random(1).randbytes(8_000_000)

    def send_all(connection: socket.socket) -> None:
        connection.sendall(data)
        connection.shutdown(socket.SHUT_WR)

    client = node.connect()
    with server.accept()[0] as task, ThreadPoolExecutor() as threads:
        for sender, receiver in ((client, task), (task, client)):
            threads.submit(send_all, sender)
            assert read_all(receiver) == data

    client = node.connect()
    with server.accept()[0] as task:
        task.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    with pytest.raises(ConnectionResetError):
        client.recv(1)


@pytest.mark.usefixtures("relay")
@pytest.mark.parametrize("size", [0, 20_000])
async def test_empty_and_fragmented_datagrams_pass(node: Node, size: int) -> None:
    server = node.listen_in_task(DATAGRAM)
    await node.publish(a_service(FIRST, target=9000, protocol=UDP))
    client = node.connect(DATAGRAM)

    client.send(b"x" * size)
    server.sendto(*server.recvfrom(65535))

    assert client.recv(65535) == b"x" * size


async def test_an_open_connection_outlives_a_reload_a_new_worker_and_new_rules(
    node: Node, relay: subprocess.Popen[bytes]
) -> None:
    server = node.listen_in_task()
    service = a_service(FIRST, target=9000)
    await node.publish(service)
    client = node.connect()

    with server.accept()[0] as task:
        relay.send_signal(signal.SIGHUP)
        node.ipv6 = RelayedPorts()
        await node.publish(replace(service, allow_from=(CLIENTS[0],)))
        client.send(b"?")
        task.send(task.recv(1))

        assert client.recv(1) == b"?"
        node.connect(source=CLIENTS[0])
        server.accept()[0].close()
        assert len(relays_of(relay)) == 2


@pytest.mark.usefixtures("relay")
async def test_the_relay_never_reaches_a_process_of_the_host(node: Node) -> None:
    await node.publish(a_service(FIRST))
    node.listen("0.0.0.0", 80, STREAM)

    run("nft delete table ip warren")

    with pytest.raises(ConnectionResetError):
        answer(node.connect(timeout=3))


@pytest.mark.usefixtures("relay")
async def test_a_process_on_both_families_is_reported_once(node: Node) -> None:
    node.listen("::", 80, STREAM, ipv6_only=0)

    assert await node.publish(a_service(FIRST)) == [f"80 {held_by_this_process()}"]


@pytest.mark.usefixtures("relay")
@pytest.mark.parametrize(
    ("hook", "filters"),
    [
        ("forward", "policy drop;"),
        ("forward", f"ip saddr != {NODE} tcp dport 8080 drop;"),
        ("prerouting", f"ip saddr != {NODE} tcp dport 80 drop;"),
    ],
)
async def test_a_forward_filter_closes_ipv6_unless_the_owner_decides(
    node: Node, hook: str, filters: str
) -> None:
    chain = "table inet own { chain passing { type filter hook %s priority 0; %s }; }"
    run("nft -f -", text=chain % (hook, ""))
    assert await node.publish(a_service(FIRST)) == []
    run("nft -f -", text=chain % (hook, filters))

    reported = await node.publish(a_service(FIRST))

    reason = "clients would bypass the firewall (chain inet own passing); see warren_published_ipv6"
    assert reported == [f"80 IPv6: {reason}"]
    with pytest.raises(ConnectionRefusedError):
        node.connect()
    node.ipv6 = RelayedPorts("always")
    assert await node.publish(a_service(FIRST)) == []
    assert answer(node.connect()) == (ALIAS, FIRST)


@pytest.mark.usefixtures("relay")
async def test_an_input_filter_sees_the_client_and_the_published_port(node: Node) -> None:
    rule = f"type filter hook input priority 0; ip6 saddr {CLIENT6} tcp dport 80 drop;"
    run("nft -f -", text=f"table ip6 own {{ chain input {{ {rule} }}; }}")

    await node.publish(a_service(FIRST))

    assert answer(node.connect(source=CLIENTS[0]))[1] == FIRST
    with pytest.raises(TimeoutError):
        node.connect(timeout=0.3)


@pytest.mark.usefixtures("relay")
async def test_flushed_rules_return_and_never_closes_the_ports(node: Node) -> None:
    await node.publish(a_service(FIRST))
    run("nft flush ruleset")
    run("ip addr flush dev lo label lo:warren6")

    await node.publish(a_service(FIRST))
    assert answer(node.connect()) == (ALIAS, FIRST)

    node.ipv6 = RelayedPorts("never")
    assert await node.publish(a_service(FIRST)) == []
    with pytest.raises(ConnectionRefusedError):
        node.connect()


@pytest.mark.usefixtures("relay")
async def test_rules_that_cannot_be_changed_are_removed_and_reported(node: Node) -> None:
    await node.publish(a_service(FIRST))
    refusing = ("sh", "-c", '[ "$1" != -f ] && exec nft "$@"; echo no tproxy >&2; exit 1', "nft")
    node.ipv6 = RelayedPorts(command=refusing)

    reported = await node.publish(replace(a_service(FIRST), allow_from=("shop",)))

    assert reported == ["80 IPv6: nftables rejected the rules: no tproxy"]
    with pytest.raises(ConnectionRefusedError):
        node.connect()


async def test_a_missing_relay_is_reported(node: Node) -> None:
    assert await node.publish(a_service(FIRST)) == ["80 IPv6: warren-relay.socket is not active"]


async def test_only_rules_of_iptables_legacy_count_and_not_its_empty_table() -> None:
    with namespaces.own_network():
        run("iptables-legacy -S")
        empty = await forward_filters.find(Ruleset(("nft",)))
        run("iptables-legacy -A FORWARD -p tcp --dport 80 -j DROP")

        assert (empty, await forward_filters.find(Ruleset(("nft",)))) == ("", "iptables-legacy")


async def test_a_host_without_ipv6_is_not_changed() -> None:
    ports = ipv6_ports.update(ipv6_ports.PublishedPorts(), {"web": a_service(FIRST)}, "this").ports

    with namespaces.own_network():
        assert await RelayedPorts().apply(ports) == ()

        assert run("nft list ruleset") == ""
        assert addresses.ENTRY not in run("ip addr")


async def test_connections_are_limited_in_total_and_for_each_network(
    node: Node, listeners: Listeners
) -> None:
    await node.publish(a_service(FIRST))
    relay = TcpRelay(listeners[0], connections_max=4)
    clients: list[socket.socket] = []

    def is_served(source: str) -> bool:
        try:
            clients.append(node.connect(source=source))
            return bool(answer(clients[-1]))
        except ConnectionResetError:
            return False

    served = [await asyncio.to_thread(is_served, each) for each in (CLIENTS[0], *CLIENTS[:5])]

    assert served == [True, False, True, True, True, False]
    for client in clients:
        client.close()
    await relay.drain()


async def test_a_new_udp_session_replaces_the_idlest_and_idle_ones_expire(
    node: Node, listeners: Listeners, monkeypatch: pytest.MonkeyPatch
) -> None:
    await node.publish(a_service(FIRST, protocol=UDP))
    relay = UdpRelay(listeners[1], sessions_max=2)
    first, second, third = (node.connect(DATAGRAM, source=each) for each in CLIENTS[:3])

    def sessions() -> set[str]:
        listed = run("ss -6 --udp -n")
        return {client for client in CLIENTS if f"[{client}]" in listed}

    for client in (first, second, first, third):
        await asyncio.to_thread(answer, client)

    assert sessions() == {CLIENTS[0], CLIENTS[2]}
    monkeypatch.setattr(asyncio.get_running_loop(), "time", lambda: time.monotonic() + IDLE_SECONDS)
    await relay.drain()
    assert sessions() == set()
