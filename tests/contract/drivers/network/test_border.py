"""Tests the `Border` contract, and real links between two sites with wireguard-go.

`tests/hosts/vm/guest/kernel_border.py` runs the same tests with kernel WireGuard.
"""

import asyncio
import socket
from collections.abc import AsyncIterator, Iterator
from dataclasses import replace
from datetime import timedelta

import pytest
from warren.drivers.balancer.nftables import Nftables
from warren.drivers.balancer.selftest import LAYOUTS
from warren.drivers.border import peers
from warren.drivers.border.protocols import Border
from warren.drivers.wireguard.peers import PeerChange
from warren.model.assignments import Endpoint, ImportedTraffic, ServiceTraffic
from warren.model.catalogs import ExportedPort
from warren.model.errors import DriverError, PartlyApplied
from warren.model.links import BorderLink, PeeringRole
from warren.model.services import Port, Protocol
from warren.testing.fake_border import FakeBorder
from warren.testing.federation_builders import a_remote_border

from tests.contract.support import border_network, namespaces
from tests.contract.support.balancer_network import FIRST, GATEWAY, MESH, REMOTE, VIP, a_service
from tests.contract.support.border_network import (
    BALANCER,
    BLOCK,
    LAN_ADDRESS,
    LAN_HOST,
    PATIENCE_SECONDS,
    Site,
    a_config,
    call,
    call_all,
    dial,
    hear,
)
from tests.contract.support.namespaces import attempt, run

WEST_BORDER, WEST_EXPORT = "10.94.0.1", "10.94.0.2"
EAST_BORDER, EAST_EXPORT = "10.94.0.129", "10.94.0.130"
IMPORT_VIP = "10.92.0.9"
SILENCE_SECONDS = 0.5
THIRD = BorderLink(
    peering="south", role=PeeringRole.ACCEPTOR, block="10.94.1.0/24", remote=a_remote_border()
)
Sites = tuple[Site, Site]


@pytest.fixture(scope="module")
def hosts(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Sites]:
    namespaces.require("ip", "nft", "conntrack", "wireguard-go")
    with border_network.two_sites(tmp_path_factory.mktemp("b"), kernel=False) as sites:
        yield sites


@pytest.fixture
async def sites(hosts: Sites) -> AsyncIterator[Sites]:
    """Provides linked sites. Each exports `web` on its local task, and imports the other's."""
    west, east = hosts
    for site, far in (west, EAST_EXPORT), (east, WEST_EXPORT):
        site.links, site.balancer = site.new_driver(), Nftables(layout="ranges")
        await site.apply([site.link(web=2)], web(FIRST), an_import(far))
    await east.connect()
    yield hosts
    for site in hosts:
        await site.balancer.close()


@pytest.fixture(params=["fake", "real"])
def border(request: pytest.FixtureRequest) -> Iterator[Border]:
    if request.param == "fake":
        yield FakeBorder()
        return
    west, _ = request.getfixturevalue("hosts")
    with namespaces.entered(west.border):
        yield west.new_driver()


def web(*addresses: str, name: str = "web", weights: tuple[int, ...] = ()) -> ServiceTraffic:
    ports = tuple(Port(target=8080, published=80, protocol=each) for each in Protocol)
    return replace(a_service(*addresses, name=name, weights=weights), ports=ports)


def an_import(address: str, name: str = "far") -> ServiceTraffic:
    imported = ImportedTraffic(
        peering="peer",
        endpoints=(Endpoint(address=address, task_id=address, node_id="this", slot=0),),
        ports=tuple(ExportedPort(protocol=each, first=8080, last=8080) for each in Protocol),
    )
    ports = tuple(Port(target=8080, protocol=each) for each in Protocol)
    return ServiceTraffic(name=name, vip=IMPORT_VIP, ports=ports, imported=imported)


def ruleset(site: Site) -> str:
    """Lists the rules with their handles, which change when a table is replaced."""
    return run("nft -a -s list ruleset", netns=site.border)


async def test_the_key_stays_the_same_until_the_node_is_removed(border: Border) -> None:
    first, second = await border.public_key(), await border.public_key()
    await border.apply(a_config([THIRD]))

    await border.remove()

    assert first == second != await border.public_key()
    assert await border.open_blocks() == frozenset()


async def test_the_open_links_can_be_read_back(border: Border) -> None:
    other = replace(THIRD, role=PeeringRole.DIALER, block="10.95.7.0/24")
    other = replace(other, remote=a_remote_border("b2", "192.168.7.2:51821"))

    await border.apply(replace(a_config([THIRD, other]), open_blocks=frozenset({other.block})))

    assert await border.open_blocks() == {other.block}
    assert await border.ping(THIRD, timedelta(milliseconds=50)) is None


async def test_a_link_with_an_invalid_key_is_skipped(border: Border) -> None:
    invalid = replace(THIRD.remote, public_key="short")
    other = replace(THIRD, peering="north", block="10.94.2.0/24", remote=invalid)

    with pytest.raises(PartlyApplied, match=r"link 10\.94\.2\.0/24 to north: its key is invalid"):
        await border.apply(a_config([THIRD, other]))


async def test_tasks_and_hosts_call_each_other_although_their_addresses_collide(
    sites: Sites,
) -> None:
    for site in sites:
        callers = (site.task, site.remote, site.border)

        heard = {call(each, IMPORT_VIP, udp=udp) for each in callers for udp in (False, True)}

        assert heard == {f"{site.other.name}-task {GATEWAY}"}
        assert await site.ping() is not None


@pytest.mark.parametrize("layout", LAYOUTS)
async def test_an_export_is_served_like_a_virtual_ip(sites: Sites, layout: str) -> None:
    west, east = sites
    west.balancer = Nftables(layout=layout)
    ranged = Port(target=8081, target_end=8082)
    services = (
        web(FIRST, REMOTE, weights=(0, 100)),
        replace(a_service(FIRST, name="range", target=8081, published=0), scoped_ports=(ranged,)),
        a_service(FIRST, name="open", vip="10.92.0.3", published=0, open_ports=True),
        a_service(MESH, name="host", vip="10.92.0.4", published=0),
        replace(web(name="empty"), vip="10.92.0.5", imported=an_import(EAST_EXPORT).imported),
    )

    await west.apply([west.link(web=2, range=3, open=4, host=5, empty=6)], *services)

    assert call(east.task, "10.94.0.2") == f"west-remote {MESH}"
    assert call(east.task, "10.94.0.3", 8082) == f"west-task {GATEWAY}"
    assert call(east.task, "10.94.0.4", 8082, udp=True) == f"west-task {GATEWAY}"
    assert call(east.task, "10.94.0.5") == f"west-border {EAST_BORDER}"
    assert {call(east.task, "10.94.0.6", udp=udp) for udp in (False, True)} == {"refused"}


async def test_segments_fit_a_path_of_1280_bytes(sites: Sites) -> None:
    _, east = sites

    for caller in east.task, east.border:
        with dial(caller, IMPORT_VIP) as client:
            hear(client)

            assert client.getsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG) <= 1176


async def test_a_peer_reaches_nothing_but_its_exports_even_without_nftables(sites: Sites) -> None:
    west, east = sites
    links = [west.link(web=2), replace(THIRD, exports={"web": 2, "other": 3})]
    await west.apply(links, web(FIRST), replace(web(FIRST, name="other"), vip="10.92.0.2"))
    inner = [WEST_BORDER, MESH, GATEWAY, FIRST, REMOTE, VIP, LAN_ADDRESS, LAN_HOST]
    on_links = ["10.94.0.3", "10.94.1.1", "10.94.1.2", "10.94.1.3", "10.94.1.130"]
    targets = [(address, port) for address in inner + on_links for port in (80, 8080)]
    # East's interface moves to a host without rules, which sends everything into the link.
    commands = (
        f"addr add {EAST_BORDER}/24 dev warren1\nlink set warren1 up\n"
        "route add default dev warren1\n"
    )
    with namespaces.host("bare") as bare, namespaces.entered(east.border):
        key = east.link().remote.public_key
        await east.device.change((PeerChange(public_key=key, allowed_ips=("0.0.0.0/0",)),))
        run(f"ip link set warren1 netns {bare}")
        run(f"ip -n {bare} -batch -", text=commands)
        try:
            exported = call(bare, WEST_EXPORT)
            heard = call_all(bare, [*targets, (WEST_EXPORT, 8081)], SILENCE_SECONDS)
            run("nft delete table ip warren_border", netns=west.border)
            # The filter leaves the addresses of this link's exports to the load balancer.
            targets = [each for each in targets if each[0] != "10.94.0.3"]
            heard |= call_all(bare, targets, SILENCE_SECONDS)
            run("nft flush ruleset", netns=west.border)
            heard |= call_all(bare, targets, SILENCE_SECONDS)
            run("tc qdisc delete dev warren1 ingress", netns=west.border)
            unprotected = call(bare, LAN_HOST), call(bare, WEST_BORDER)
        finally:
            run(f"ip -n {bare} link set warren1 netns {east.border}")

    assert (exported, heard) == (f"west-task {GATEWAY}", {"silence"})
    assert unprotected == (f"west-lan {EAST_BORDER}", f"west-border {EAST_BORDER}")


async def test_the_lan_and_local_tasks_cannot_use_the_addresses_of_a_link(sites: Sites) -> None:
    west, _ = sites

    from_lan = call_all(west.lan, [(EAST_EXPORT, 8080), (WEST_EXPORT, 8080)], SILENCE_SECONDS)
    from_task = call_all(west.task, [(WEST_EXPORT, 8080)], SILENCE_SECONDS)

    assert from_lan == from_task == {"silence"}


async def test_a_closed_link_refuses_new_connections_and_keeps_open_ones(sites: Sites) -> None:
    _, east = sites
    with dial(east.task, IMPORT_VIP) as held:
        answer = hear(held)

        await east.apply([east.link()], an_import(WEST_EXPORT), is_open=False)

        callers = (east.task, east.remote, east.border)
        heard = {call(each, IMPORT_VIP, udp=udp) for each in callers for udp in (False, True)}
        assert heard == {call(east.remote, WEST_EXPORT)} == {"refused"}
        held.send(b"?")
        assert hear(held) == answer
    assert await east.ping() is not None


@pytest.mark.parametrize("removed", ["export", "link"])
async def test_open_connections_end_with_their_permission(sites: Sites, removed: str) -> None:
    west, east = sites
    with dial(east.task, IMPORT_VIP) as held:
        hear(held)

        await west.apply([west.link()] if removed == "export" else [THIRD], web(FIRST))

        held.send(b"?")
        assert hear(held, SILENCE_SECONDS) == "silence"
    assert WEST_EXPORT not in run("conntrack -L", netns=west.border)


async def test_a_udp_flow_follows_the_endpoints_of_an_export(sites: Sites) -> None:
    west, east = sites
    with dial(east.task, IMPORT_VIP, udp=True) as flow:
        hear(flow)

        await west.apply([west.link(web=2)], web(REMOTE))

        flow.send(b"?")
        assert hear(flow) == f"west-remote {MESH}"


async def test_a_new_agent_touches_neither_the_session_nor_the_rules(sites: Sites) -> None:
    west, _ = sites
    before = ruleset(west)
    west.links, west.balancer = west.new_driver(), Nftables(layout="ranges")

    await west.apply([west.link(web=2)], web(FIRST), an_import(EAST_EXPORT))

    assert ruleset(west) == before
    assert call(west.task, IMPORT_VIP) == f"east-task {GATEWAY}"


async def test_the_first_link_leaves_the_balancer_table_in_place(sites: Sites) -> None:
    west, _ = sites
    west.balancer = Nftables(layout="chains")  # Each reload of this layout replaces the table.
    headers = []

    with namespaces.entered(west.border):
        for config in (replace(BALANCER, export_network=""), BALANCER):
            await west.balancer.apply(config, {})
            listed = run("nft -a list table ip warren")
            headers.append((listed.splitlines()[0], "warren1" in listed))

    assert headers == [(headers[0][0], False), (headers[0][0], True)]


async def test_the_dialer_finds_an_acceptor_that_has_lost_its_interface(sites: Sites) -> None:
    west, east = sites
    with namespaces.entered(west.border):
        await west.device.delete()
    await west.apply([west.link(web=2)], web(FIRST))
    lost = await east.ping(SILENCE_SECONDS)

    await east.connect()

    assert lost is None
    assert call(east.task, IMPORT_VIP) == f"west-task {GATEWAY}"


@pytest.mark.parametrize("flushed", ["ruleset", "chain ip warren_border from_link"])
async def test_flushed_rules_are_noticed_and_restored(sites: Sites, flushed: str) -> None:
    west, east = sites
    changed = asyncio.Event()

    with namespaces.entered(west.border), west.links.watch(changed.set):
        run(f"nft flush {flushed}")
        await asyncio.wait_for(changed.wait(), PATIENCE_SECONDS)
    await west.apply([west.link(web=2)], web(FIRST))

    assert "@exports" in ruleset(west)
    assert call(east.task, IMPORT_VIP) == f"west-task {GATEWAY}"


async def test_a_peer_that_claims_a_key_first_does_not_block_its_owner(
    sites: Sites, monkeypatch: pytest.MonkeyPatch
) -> None:
    _, east = sites
    monkeypatch.setattr(peers, "TURN_SECONDS", 1)
    wrong = replace(east.link().remote, endpoint="192.168.9.1:9")
    impostor = replace(THIRD, role=PeeringRole.DIALER, remote=wrong)
    await east.apply([])
    await east.apply([impostor])

    await east.apply([impostor, east.link()], an_import(WEST_EXPORT), is_open=False)
    while await east.ping(0.2) is None:
        with namespaces.entered(east.border):
            await east.links.reconnect(impostor)
            await east.links.reconnect(east.link())
    config = a_config([impostor, east.link()], an_import(WEST_EXPORT))
    with namespaces.entered(east.border):
        await east.links.apply(replace(config, open_blocks=frozenset((BLOCK,))))
        await east.links.reconnect(impostor)

    assert call(east.task, IMPORT_VIP) == f"west-task {GATEWAY}"


async def test_the_interface_does_not_exist_without_its_firewall(sites: Sites) -> None:
    west, _ = sites

    with namespaces.entered(west.border), pytest.raises(DriverError, match="rejected the rules"):
        await west.new_driver(nft=("false",)).apply(a_config([west.link()]))

    assert attempt("ip link show warren1", netns=west.border)[1] != 0


async def test_a_block_never_replaces_a_network_of_the_host(sites: Sites) -> None:
    west, east = sites
    on_lan = replace(THIRD, role=PeeringRole.DIALER, block="192.168.7.0/24")

    with pytest.raises(PartlyApplied, match=r"overlaps this host's network 192\.168\.7\.0/24"):
        await west.apply([west.link(web=2), on_lan], web(FIRST))

    with namespaces.entered(west.border):
        assert await west.links.ping(on_lan, timedelta(seconds=1)) is None
    assert call(west.border, LAN_HOST) == f"west-lan {LAN_ADDRESS}"
    assert call(east.task, IMPORT_VIP) == f"west-task {GATEWAY}"


async def test_a_port_that_is_in_use_is_reported(sites: Sites) -> None:
    west, _ = sites

    with namespaces.entered(west.border), pytest.raises(DriverError, match="UDP port 8080"):
        await west.links.apply(replace(a_config([west.link()]), listen_port=8080))


async def test_a_node_without_links_has_no_interface_and_no_rules(sites: Sites) -> None:
    west, _ = sites

    await west.apply([])

    assert "warren_border" not in ruleset(west)
    assert BLOCK not in run("ip route", netns=west.border)
    assert attempt("ip link show warren1", netns=west.border)[1] != 0
