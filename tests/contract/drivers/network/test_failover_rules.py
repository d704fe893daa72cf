"""Tests failover to a peered cluster on the caller's node, with real packets.

The remote host stands for a border node and everything behind it.
"""

from collections.abc import AsyncIterator
from dataclasses import replace
from typing import Any

import pytest
from warren.drivers.balancer.nftables import Nftables
from warren.drivers.firewall.guard import NftablesGuard
from warren.drivers.firewall.protocols import GuardConfig
from warren.model.assignments import Endpoint, ImportedTraffic, ServiceTraffic
from warren.model.callers import Callers, LinkCallers
from warren.model.catalogs import ExportedPort
from warren.model.services import Port, Protocol
from warren.testing.fake_balancer import FakeBalancer

from tests.contract.drivers.network.test_balancer import Balanced
from tests.contract.drivers.network.test_connections import ENDING
from tests.contract.support.balancer_network import (
    CONFIG,
    FIRST,
    MESH,
    NODE,
    SECOND,
    TRAFFIC_TOOL,
    UDP,
    VIP,
    Network,
    a_service,
    apply,
    ask,
    end,
    line,
)
from tests.contract.support.namespaces import run, silence

BLOCK, LINK = "10.94.0.0/24", "10.94.0.2"
INSIDE = GuardConfig(
    mesh_network="10.86.0.0/16",
    task_network=CONFIG.task_network,
    vip_network=CONFIG.vip_network,
    task_subnet_prefix=24,
)
NOBODY = LinkCallers(blocks=frozenset({BLOCK}), subnet="10.88.1.0/24")
_CLIENT = f"""
import socket, sys
connection = socket.create_connection(("{NODE}", 80), timeout=10)
print(connection.makefile().readline().split()[1], flush=True)
sys.stdin.readline()
try:
    connection.sendall(b"x")
    print("closed" if connection.recv(1) == b"" else "more")
except ConnectionResetError:
    print("reset")
"""


@pytest.fixture(scope="module")
def network(balanced_network: Network) -> Network:
    remote = balanced_network.remote
    run(f"ip route add {BLOCK} dev mesh0 src {MESH}")
    run(f"ip -n {remote} addr add {LINK}/32 dev peer0")
    run(f"ip -n {remote} route replace {MESH}/32 dev peer0 src {LINK}")
    run(f"ip -n {balanced_network.client} route add {BLOCK} via {NODE}")
    balanced_network.serve(8081, netns=remote)
    return balanced_network


@pytest.fixture(params=["fake", "ranges", "chains", "linear"])
async def balanced(request: pytest.FixtureRequest) -> AsyncIterator[Balanced]:
    if request.param == "fake":
        yield Balanced(FakeBalancer(), None)
        return
    network = request.getfixturevalue("network")
    request.getfixturevalue("no_rules")
    balancer = Nftables(layout=request.param)
    yield Balanced(balancer, network)
    await balancer.close()


def importing(
    service: ServiceTraffic, first: int = 8080, last: int = 8080, **values: Any
) -> ServiceTraffic:
    imported = ImportedTraffic(
        endpoints=(Endpoint(address=LINK, task_id="", node_id="other", slot=0),),
        ports=tuple(ExportedPort(protocol=each, first=first, last=last) for each in Protocol),
    )
    return replace(service, imported=replace(imported, **values))


async def test_the_virtual_ip_and_the_published_port_fail_over(balanced: Balanced) -> None:
    heard = []
    for service in (
        importing(a_service(FIRST)),
        importing(a_service()),
        importing(a_service(FIRST), share=50),
        importing(a_service(), endpoints=()),
    ):
        await apply(balanced.balancer, service)
        heard.append((balanced.answering(8080, VIP), balanced.answering(80)))

    assert heard == [(each, each) for each in ({FIRST}, {LINK}, {FIRST, LINK}, set())]


async def test_only_the_exported_ports_of_open_ports_fail_over(balanced: Balanced) -> None:
    local = a_service(FIRST, target=9, published=0, open_ports=True)

    await apply(balanced.balancer, importing(local, share=100))
    single = balanced.answering(8080, VIP, count=1)
    await apply(balanced.balancer, importing(local, 8081, 8090, share=100))

    assert single == {LINK}
    assert [balanced.answering(port, VIP, count=1) for port in (8080, 8081)] == [{FIRST}, {LINK}]


async def test_only_the_exported_part_of_a_range_fails_over(balanced: Balanced) -> None:
    ports = (Port(target=8079, target_end=8081, published=8079),)
    local = replace(a_service(target=8079, published=0), scoped_ports=ports)

    await apply(balanced.balancer, importing(local, 8081, 8090))

    for address in VIP, "":
        heard = [balanced.answering(port, address, count=1) for port in (8080, 8081)]
        assert heard == [set(), {LINK}]


async def test_a_udp_flow_moves_to_the_peer_and_back_at_once(
    nftables: Nftables, network: Network
) -> None:
    client = network.start(TRAFFIC_TOOL, "keep", NODE, "80", netns=network.client)
    heard = []
    for local in (FIRST,), (), (FIRST,), ():
        await apply(nftables, importing(a_service(*local, protocol=UDP)))
        heard.append(ask(client).split()[-1])
    await apply(nftables)
    heard.append(ask(client))
    end(client)

    assert heard == [FIRST, LINK, FIRST, LINK, "refused"]


@pytest.mark.parametrize(
    ("change", "outcome"),
    [
        ({}, "closed"),
        ({"endpoints": (), "standby": (LINK,)}, "closed"),
        ({"endpoints": ()}, "reset"),
    ],
    ids=["failback", "the peer is not ready", "the link is gone"],
)
async def test_a_connection_to_the_peer_lasts_as_long_as_its_link(
    nftables: Nftables, network: Network, change: dict[str, Any], outcome: str
) -> None:
    await nftables.apply(ENDING, {"web": importing(a_service())})
    client = network.start("-c", _CLIENT, netns=network.client)
    assert line(client) == LINK

    silence(network.remote)
    await nftables.apply(ENDING, {"web": importing(a_service(FIRST), **change)})
    run("nft delete table ip off", netns=network.remote)

    assert client.communicate("go\n", timeout=10)[0] == f"{outcome}\n"


async def test_only_allowed_callers_reach_a_link(nftables: Nftables, network: Network) -> None:
    await apply(nftables, importing(a_service()))
    guard = NftablesGuard()
    tasks = frozenset({(VIP, FIRST), (LINK, SECOND)})
    await guard.apply(INSIDE, Callers(links=replace(NOBODY, tasks=tasks)))
    calls = {
        "named task": (network.first, VIP, 8080),
        "proxy": (network.second, LINK, 8080),
        "node": ("", VIP, 8080),
        "published port": (network.client, NODE, 80),
        "other task": (network.second, VIP, 8080),
        "named task, directly": (network.first, LINK, 8080),
        "neighbor, directly": (network.client, LINK, 8080),
    }

    clients = {
        name: network.start(TRAFFIC_TOOL, "connect", address, str(port), "1", netns=netns)
        for name, (netns, address, port) in calls.items()
    }
    answered = [name for name, each in clients.items() if LINK in each.communicate()[0]]

    assert answered == ["named task", "proxy", "node", "published port"]
    assert (await guard.dropped()).reasons["outside"] >= 1


@pytest.mark.parametrize(
    "policy",
    [
        replace(NOBODY, open=frozenset({VIP})),
        replace(NOBODY, networks=frozenset({(VIP, "10.88.0.0/14")})),
        replace(NOBODY, subnet="10.88.7.0/24"),
    ],
    ids=["open import", "allowed network", "task of another node"],
)
async def test_a_task_needs_no_entry_of_its_own(
    nftables: Nftables, network: Network, policy: LinkCallers
) -> None:
    await apply(nftables, importing(a_service()))
    await NftablesGuard().apply(INSIDE, Callers(links=policy))

    assert LINK in network.connect(8080, netns=network.first, address=VIP)[0]
