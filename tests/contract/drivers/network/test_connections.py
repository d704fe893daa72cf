"""Tests what happens to connections when their task drains, exits or loses its host."""

import asyncio
import re
import subprocess
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest
from warren.drivers.balancer.conntrack import Conntrack
from warren.drivers.balancer.nftables import Nftables
from warren.model.assignments import ServiceTraffic
from warren.model.errors import DriverError
from warren.model.services import Protocol

from tests.contract.support import namespaces
from tests.contract.support.balancer_network import (
    CONFIG,
    FIRST,
    NODE,
    REMOTE,
    SECOND,
    UDP,
    Network,
    a_service,
    ask,
    line,
)
from tests.contract.support.namespaces import run

ENDING = replace(CONFIG, ends_connections=True)
PORT = 40001
"""The client's source port."""
_CLIENT = f"""
import socket, sys
connection = socket.create_connection(("{NODE}", 80), timeout=10)
print(connection.makefile().readline().strip(), flush=True)
sys.stdin.readline()
try:
    connection.sendall(b"x")
    print("closed" if connection.recv(1) == b"" else "more")
except ConnectionResetError:
    print("reset")
"""
_WAITING_CLIENT = f"""
import socket
connection = socket.create_connection(("{NODE}", 80))
connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
for option, value in (socket.TCP_KEEPIDLE, 1), (socket.TCP_KEEPINTVL, 5), (socket.TCP_KEEPCNT, 99):
    connection.setsockopt(socket.IPPROTO_TCP, option, value)
print(connection.makefile().readline().strip(), flush=True)
try:
    connection.recv(1)
except ConnectionResetError:
    print("reset")
"""
_FROM_ONE_PORT = f"""
import socket, sys
for seconds, _ in zip((0.5, 10), sys.stdin):  # The first attempt is expected to time out.
    with socket.socket() as connection:
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        connection.bind(("", {PORT}))
        connection.settimeout(seconds)
        try:
            connection.connect(("{NODE}", 80))
            print(connection.makefile().readline().split()[1], flush=True)
        except TimeoutError:
            print("silence", flush=True)
"""


@pytest.fixture
def network(balanced_network: Network) -> Network:
    return balanced_network


@pytest.fixture
def dead_host(network: Network) -> Iterator[None]:
    """Makes the remote host stop responding."""
    run(f"ip -n {network.remote} addr del {REMOTE}/32 dev peer0")
    yield
    run(f"ip -n {network.remote} addr add {REMOTE}/32 dev peer0")


async def apply(nftables: Nftables, *services: ServiceTraffic) -> None:
    await nftables.apply(ENDING, {service.name: service for service in services})


def connected(network: Network) -> subprocess.Popen[str]:
    """Returns an external client with an open connection to the first task."""
    client = network.start("-c", _CLIENT, netns=network.client)
    assert line(client).split()[1] == FIRST
    return client


@pytest.fixture
def silence(network: Network) -> Iterator[Callable[[], None]]:
    """Provides a function that makes the first task stop responding."""
    yield partial(namespaces.silence, network.first)
    run("nft flush ruleset", netns=network.first)


async def test_a_connection_continues_while_its_task_drains(
    nftables: Nftables, network: Network
) -> None:
    await apply(nftables, a_service(FIRST))
    client = connected(network)

    draining = replace(a_service(SECOND), draining=a_service(FIRST).endpoints)
    await apply(nftables, draining)
    await apply(nftables, draining, a_service(name="other", vip="10.92.0.2", published=81))

    assert client.communicate("go\n", timeout=10)[0] == "closed\n"


async def test_a_connection_to_a_lost_task_continues_while_the_task_responds(
    nftables: Nftables, network: Network
) -> None:
    await apply(nftables, a_service(FIRST))
    client = connected(network)

    await apply(nftables, a_service(SECOND))

    assert client.communicate("go\n", timeout=10)[0] == "closed\n"


@pytest.mark.parametrize("others", [(SECOND,), ()], ids=["others are there", "nobody is"])
async def test_a_connection_to_a_task_that_has_gone_is_reset(
    nftables: Nftables, network: Network, others: tuple[str, ...], silence
) -> None:
    await apply(nftables, a_service(FIRST))
    client = connected(network)
    await apply(nftables, a_service(*others))  # The task still responds.

    silence()
    await apply(nftables, a_service(*others))

    assert client.communicate("go\n", timeout=10)[0] == "reset\n"


@pytest.mark.usefixtures("dead_host")
async def test_the_reset_does_not_depend_on_a_task_on_another_host(
    nftables: Nftables, network: Network, silence
) -> None:
    """The node must send the reset, because a task with a matching TIME_WAIT socket does not."""
    await apply(nftables, a_service(FIRST))
    client = connected(network)

    silence()
    await apply(nftables, a_service(REMOTE))

    assert client.communicate("go\n", timeout=20)[0] == "reset\n"


async def test_ipv6_flows_are_ignored_and_do_not_block_cleanup(
    nftables: Nftables, network: Network, silence
) -> None:
    """Covers hosts with a stateful firewall, where the kernel also tracks IPv6 flows."""
    to_port = "-s fd00::1 -d fd00::2 --sport 40001 --dport 80 -t 600"
    run(f"conntrack -I -p udp {to_port}")
    run(f"conntrack -I -p tcp --state ESTABLISHED {to_port}")
    await apply(nftables, a_service(FIRST), a_service(FIRST, name="names", protocol=UDP))
    client = connected(network)
    silence()

    await apply(nftables)

    assert client.communicate("go\n", timeout=10)[0] == "reset\n"
    assert run("conntrack -L -f ipv6").count("dst=fd00::2") == 2


async def test_a_new_process_resets_connections_left_by_an_earlier_one(
    nftables: Nftables, network: Network, silence
) -> None:
    await apply(nftables, a_service(FIRST, SECOND))
    await apply(nftables, a_service(FIRST))
    client = connected(network)

    silence()
    await apply(Nftables(layout="ranges", scan_wait_s=30), a_service(SECOND))

    assert client.communicate("go\n", timeout=10)[0] == "reset\n"


async def test_keepalives_of_clients_do_not_make_a_lost_task_look_alive(
    nftables: Nftables, network: Network, silence
) -> None:
    """The client sends nothing else, and learns of the loss all the same."""
    await apply(nftables, a_service(FIRST))
    client = network.start("-c", _WAITING_CLIENT, netns=network.client)
    assert line(client).split()[1] == FIRST

    silence()
    await apply(nftables, a_service(SECOND))

    assert client.communicate(timeout=10)[0] == "reset\n"
    assert "warren_resets" not in run("nft list tables")


async def test_a_connection_to_a_task_that_never_was_an_endpoint_outlasts_its_silence(
    nftables: Nftables, network: Network, silence
) -> None:
    await apply(nftables, a_service(SECOND))
    direct = _CLIENT.replace(f'"{NODE}", 80', f'"{FIRST}", 8080')
    client = network.start("-c", direct, netns=network.second)
    assert line(client).split()[1] == FIRST

    silence()
    await apply(nftables, a_service(REMOTE))
    run("nft flush ruleset", netns=network.first)

    assert client.communicate("go\n", timeout=10)[0] == "closed\n"


@pytest.mark.usefixtures("no_rules")
async def test_the_oldest_nft_resets_connections_too(
    oldest_nft: Path, network: Network, silence
) -> None:
    nftables = Nftables((str(oldest_nft),), layout="linear", scan_interval_s=0, scan_wait_s=30)
    await apply(nftables, a_service(FIRST))
    client = network.start("-c", _WAITING_CLIENT, netns=network.client)
    assert line(client).split()[1] == FIRST

    silence()
    await apply(nftables, a_service(SECOND))

    assert client.communicate(timeout=10)[0] == "reset\n"


async def test_a_table_with_extra_networks_and_no_services_is_not_reloaded(
    nftables: Nftables,
) -> None:
    config = replace(CONFIG, extra_task_networks=("10.96.0.0/16",))
    await nftables.apply(config, {})
    before = run("nft -a list table ip warren")

    await nftables.apply(config, {})

    assert run("nft -a list table ip warren") == before


async def test_a_client_that_waits_for_a_dead_host_reaches_another_task(
    nftables: Nftables, network: Network, dead_host: None
) -> None:
    await apply(nftables, a_service(REMOTE))
    client = network.start("-c", _CLIENT, netns=network.client)
    while "SYN_SENT" not in run("conntrack -L -p tcp"):
        assert client.poll() is None

    await apply(nftables, a_service(FIRST))

    assert line(client).split()[1] == FIRST
    client.communicate("go\n", timeout=10)


async def test_a_source_port_last_used_with_a_dead_host_reaches_another_task(
    nftables: Nftables, network: Network, dead_host: None
) -> None:
    await apply(nftables, a_service(REMOTE))
    client = network.start("-c", _FROM_ONE_PORT, netns=network.client)
    heard = [ask(client)]

    await apply(nftables, a_service(FIRST))
    heard.append(ask(client))

    client.communicate("", timeout=10)
    assert heard == ["silence", FIRST]


def add_entry(client_port: int, task: str, state: str) -> None:
    original = f"-s 192.0.2.9 -d {NODE} --sport {client_port} --dport 80"
    reply = f"-r {task} -q 192.0.2.9 --reply-port-src 8080 --reply-port-dst {client_port}"
    run(f"conntrack -I -p tcp --state {state} -t 100 {original} {reply}")


@pytest.mark.usefixtures("no_rules")
async def test_a_new_connection_from_the_port_of_a_stale_one_survives_the_cleanup() -> None:
    class Overtaken(Conntrack):
        async def _list(self, protocol: Protocol) -> str:
            listing = await super()._list(protocol)
            run(f"conntrack -D -p tcp --sport {PORT}")
            add_entry(PORT, SECOND, "ESTABLISHED")
            return listing

    add_entry(PORT, FIRST, "CLOSE")
    add_entry(PORT + 1, FIRST, "ESTABLISHED")
    add_entry(PORT + 2, FIRST, "TIME_WAIT")

    assert await Overtaken().end_connections(ENDING, {SECOND}.__contains__)

    left = re.findall(r"src=(\S+) \S+ sport=8080 dport=(\d+)", run("conntrack -L -s 192.0.2.9"))
    assert set(left) == {(SECOND, str(PORT)), (FIRST, str(PORT + 2))}


@pytest.mark.usefixtures("no_rules")
async def test_rules_change_while_a_busy_host_goes_through_its_connections(
    network: Network,
) -> None:
    class Endless(Conntrack):
        looks = 0

        async def end_connections(self, *_: object) -> bool:
            self.looks += 1
            return await asyncio.Event().wait()

    conntrack = Endless()
    nftables = Nftables(layout="ranges", conntrack=conntrack, scan_interval_s=0)
    async with asyncio.timeout(10):
        await apply(nftables, a_service(SECOND))
        await apply(nftables, a_service(FIRST))
    await nftables.close()

    assert connected(network).communicate("go\n", timeout=10)[0] == "closed\n"
    assert conntrack.looks == 1


@pytest.mark.usefixtures("no_rules", "network")
async def test_a_removed_task_is_probed_again_after_a_scan_that_failed() -> None:
    probed = []

    class FailingOnce(Conntrack):
        async def end_connections(self, _config, _task_exists, removed=frozenset()) -> bool:
            probed.append(removed)
            if len(probed) == 2:
                raise DriverError("nft failed")
            return True

    nftables = Nftables(layout="ranges", conntrack=FailingOnce(), scan_interval_s=0, scan_wait_s=30)
    for address in (FIRST, SECOND, SECOND):
        await apply(nftables, a_service(address))
    await nftables.close()

    assert probed == [set(), {FIRST}, {FIRST}]
