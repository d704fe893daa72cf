"""Tests all balancer layouts in the kernel, on a node with neighbors."""

import re
import time
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from warren.drivers.balancer import nftables_ranges, selftest
from warren.drivers.balancer.nftables import Nftables
from warren.drivers.host import transient_units
from warren.model.assignments import ServiceTraffic
from warren.model.errors import DriverError
from warren.model.services import Affinity, PortMode

from tests.contract.support.balancer_network import (
    CLIENT,
    CONFIG,
    FIRST,
    GATEWAY,
    MESH,
    NODE,
    REMOTE,
    SECOND,
    TRAFFIC_TOOL,
    UDP,
    VIP,
    Network,
    a_service,
    apply,
    ask,
    line,
)
from tests.contract.support.namespaces import run

WITH_EXTRA = replace(CONFIG, extra_task_networks=("10.96.0.0/14",))
without_linear = pytest.mark.parametrize("nftables", ["ranges", "chains"], indirect=True)
"""Marks a long test of updates under load. `linear` uses the update code of `chains`."""


@pytest.fixture(params=selftest.LAYOUTS)
async def nftables(
    request: pytest.FixtureRequest, balanced_network: Network, no_rules: None
) -> AsyncIterator[Nftables]:
    """Provides the real driver on a node without rules."""
    driver = Nftables(layout=request.param)
    yield driver
    await driver.close()


@pytest.fixture
def network(balanced_network: Network) -> Network:
    return balanced_network


async def test_connections_are_shared_by_weight(nftables: Nftables, network: Network) -> None:
    """Allows a deviation of 1 % from the weights, which is at least 3.5 standard deviations."""
    weights = (80, 15, 5)
    await apply(nftables, a_service(FIRST, SECOND, REMOTE, weights=weights))

    client = network.start(TRAFFIC_TOOL, "count", VIP, "8080", "20000", netns=network.first)
    counts = _counts(client.communicate("", timeout=300)[0])

    assert set(counts) == {FIRST, SECOND, REMOTE}
    for address, weight in zip((FIRST, SECOND, REMOTE), weights, strict=True):
        assert abs(counts[address] - 200 * weight) <= 200, counts


@without_linear
async def test_weight_changes_refuse_no_connections(nftables: Nftables, network: Network) -> None:
    await apply(nftables, a_service(FIRST, SECOND, REMOTE))
    client = network.start(TRAFFIC_TOOL, "count", VIP, "8080", "8000", netns=network.first)
    outside = network.start(TRAFFIC_TOOL, "count", NODE, "80", "100", netns=network.client)

    for change in range(300):
        weights = (100 - change % 100, 1 + change % 100, 50)
        await apply(nftables, a_service(FIRST, SECOND, REMOTE, weights=weights))

    counts = _counts(client.communicate("", timeout=300)[0])
    assert set(counts) == {FIRST, SECOND, REMOTE}, counts
    assert sum(counts.values()) >= 8000
    assert set(_counts(outside.communicate("", timeout=300)[0])) == {FIRST, SECOND, REMOTE}


@without_linear
async def test_changes_with_open_ports_refuse_no_connections(
    nftables: Nftables, network: Network
) -> None:
    """Includes turning open ports on and off."""
    await apply(nftables, a_service(FIRST, SECOND, open_ports=True))
    client = network.start(TRAFFIC_TOOL, "count", VIP, "8080", "3000", netns=network.first)

    for change in range(100):
        weights = (100 - change % 100, 1 + change % 100)
        opened = change % 10 != 9
        await apply(nftables, a_service(FIRST, SECOND, weights=weights, open_ports=opened))

    assert set(_counts(client.communicate("", timeout=300)[0])) == {FIRST, SECOND}


async def test_with_open_ports_pinned_and_lasting_clients_find_their_task(
    nftables: Nftables, network: Network
) -> None:
    trial = a_service(
        FIRST, REMOTE, weights=(100, 0), new=(REMOTE,), pin=(f"{FIRST}/32",), open_ports=True
    )
    lasting = a_service(
        FIRST, SECOND, REMOTE, name="x", vip="10.92.0.2", affinity=Affinity.SOURCE, open_ports=True
    )
    await apply(nftables, trial, lasting)

    assert _heard(network, netns=network.first, count=20) == {REMOTE}
    assert _heard(network, netns=network.second, count=20) == {FIRST}
    assert len(_heard(network, netns=network.second, count=20, address="10.92.0.2")) == 1


async def test_pinned_and_other_clients_get_their_shares(
    nftables: Nftables, network: Network
) -> None:
    """Expects the new task to get all pinned connections and a tenth of the others, within four
    standard deviations.
    """
    service = a_service(FIRST, REMOTE, weights=(90, 10), new=(REMOTE,), pin=(f"{FIRST}/32",))
    await apply(nftables, service)

    pinned = network.start(TRAFFIC_TOOL, "count", VIP, "8080", "2000", netns=network.first)
    other = network.start(TRAFFIC_TOOL, "count", VIP, "8080", "5000", netns=network.second)
    of_pinned = _counts(pinned.communicate("", timeout=300)[0])
    of_other = _counts(other.communicate("", timeout=300)[0])

    assert set(of_pinned) == {REMOTE}, of_pinned
    assert sum(of_pinned.values()) >= 2000
    assert of_other[REMOTE] / sum(of_other.values()) == pytest.approx(0.1, abs=0.017), of_other


async def test_a_traffic_split_refuses_no_connections(nftables: Nftables, network: Network) -> None:
    pin = (f"{FIRST}/32", f"{CLIENT}/32")
    await apply(nftables, a_service(SECOND))
    client = network.start(TRAFFIC_TOOL, "count", VIP, "8080", "4000", netns=network.second)
    pinned = network.start(TRAFFIC_TOOL, "count", NODE, "80", "1000", netns=network.client)

    for change in range(100):
        weights = (100 - change, change)
        await apply(nftables, a_service(SECOND, REMOTE, weights=weights, new=(REMOTE,), pin=pin))
        if change % 10 == 9:
            await apply(nftables, a_service(SECOND, weights=(100,)))

    for process in (client, pinned):
        counts = _counts(process.communicate("", timeout=300)[0])
        assert set(counts) == {SECOND, REMOTE}, counts


async def test_many_pinned_networks_are_loaded(nftables: Nftables, network: Network) -> None:
    """Loads 64 networks on the two ports of a service with 20 new tasks."""
    new = tuple(f"10.88.3.{number}" for number in range(1, 20))
    pin = (f"{FIRST}/32", *(f"203.0.113.{4 * number}/30" for number in range(63)))
    service = a_service(SECOND, REMOTE, *new, new=(REMOTE,), pin=pin)
    many = a_service(*new, new=new, pin=pin, name="many", vip="10.92.0.2", published=81)
    await apply(nftables, service, many)

    await apply(nftables, service, a_service(*new[:9], name="many", vip="10.92.0.2", published=81))
    await apply(Nftables(layout=nftables.layout), service, many)

    assert _heard(network, netns=network.first, count=20) == {REMOTE}


async def test_switching_endpoints_refuses_no_connections(
    nftables: Nftables, network: Network
) -> None:
    await apply(nftables, a_service(FIRST))
    client = network.start(TRAFFIC_TOOL, "count", NODE, "80", "1500", netns=network.client)

    for switch in range(50):
        await apply(nftables, a_service((SECOND, FIRST)[switch % 2]))

    assert set(_counts(client.communicate("", timeout=300)[0])) == {FIRST, SECOND}


@pytest.mark.parametrize(
    ("nftables", "is_new_process"),
    [*((layout, False) for layout in selftest.LAYOUTS), ("ranges", True)],
    indirect=["nftables"],
)
async def test_a_task_reaches_itself_if_it_is_removed_while_its_packet_is_in_the_node(
    nftables: Nftables, network: Network, *, is_new_process: bool
) -> None:
    """Another table stands for the earlier rules, which have already selected the endpoint."""
    await apply(nftables, a_service(FIRST))
    run("nft add table ip earlier")
    run("nft add chain ip earlier selected { type nat hook prerouting priority -110 ; }")
    run(f"nft add rule ip earlier selected ip daddr {VIP} dnat to {FIRST}")

    await apply(Nftables(layout=nftables.layout) if is_new_process else nftables, a_service(SECOND))

    assert _heard(network, netns=network.first, count=1) == {FIRST}


async def test_a_client_stays_with_its_task(nftables: Nftables, network: Network) -> None:
    """Checks that every host chooses the same task for the client."""
    service = a_service(FIRST, SECOND, REMOTE, affinity=Affinity.SOURCE)
    await apply(nftables, service)
    first = _heard(network, netns=network.second, count=20)
    run("nft flush ruleset")

    await apply(Nftables(layout=nftables.layout), service)

    assert len(first) == 1
    assert _heard(network, netns=network.second, count=20) == first


async def test_all_layouts_spread_clients_over_tasks_in_the_same_way(
    network: Network, no_rules: None
) -> None:
    """A client must reach its task through any node, whichever layout that node uses."""
    addresses = [f"10.88.1.{number}" for number in range(100, 140)]
    for address in addresses:
        run(f"ip -n {network.first} addr replace {address}/32 dev lo")
        run(f"ip route replace {address}/32 dev task1")
    service = a_service(SECOND, REMOTE, weights=(70, 30), affinity=Affinity.SOURCE)
    heard = {}

    for layout in selftest.LAYOUTS:
        await apply(Nftables(layout=layout), service)
        heard[layout] = _heard_from(network, addresses)

    assert set(heard["ranges"]) == {SECOND, REMOTE}
    assert heard == dict.fromkeys(selftest.LAYOUTS, heard["ranges"])


@pytest.mark.alone
async def test_a_service_without_endpoints_refuses_immediately(
    nftables: Nftables, network: Network
) -> None:
    await apply(nftables, a_service())

    for netns, address, port in (
        ("", VIP, 8080),
        (network.first, VIP, 8080),
        (network.first, "10.92.7.7", 1),
        (network.client, NODE, 80),
    ):
        began = time.monotonic()
        heard = network.connect(port, netns=netns, address=address, count=50)
        assert heard == ["refused"] * 50
        assert time.monotonic() - began < 2  # This includes starting two programs.


@pytest.mark.parametrize("endpoint", [FIRST, SECOND, REMOTE])
async def test_a_task_reaches_a_service_even_when_it_is_its_own(
    nftables: Nftables, network: Network, endpoint: str
) -> None:
    await apply(nftables, a_service(endpoint))

    for port, address in ((8080, VIP), (80, NODE)):
        (heard,) = network.connect(port, netns=network.first, address=address)
        assert heard.split()[1] == endpoint


async def test_a_service_sees_which_task_calls(nftables: Nftables, network: Network) -> None:
    """Covers local and remote tasks. A task that calls itself sees the gateway instead."""
    for endpoint, caller in ((SECOND, FIRST), (REMOTE, FIRST), (FIRST, GATEWAY)):
        await apply(nftables, a_service(endpoint))

        (heard,) = network.connect(8080, netns=network.first, address=VIP)

        assert heard.split()[:2] == [caller, endpoint]


@pytest.mark.parametrize("endpoint", [FIRST, REMOTE])
async def test_the_host_itself_reaches_a_service(
    nftables: Nftables, network: Network, endpoint: str
) -> None:
    await apply(nftables, a_service(endpoint))

    (by_vip,) = network.connect(8080, netns="", address=VIP)
    (by_port,) = network.connect(80, netns="")

    assert by_vip.split()[:2] == [GATEWAY, endpoint]
    assert by_port.split()[1] == endpoint


async def test_the_host_reaches_a_service_after_its_last_task_interface_is_gone(
    nftables: Nftables, network: Network
) -> None:
    await apply(nftables, a_service(REMOTE))
    run("ip link add gone0 type veth peer name gone1")
    run(f"ip addr add {GATEWAY}/32 dev gone0")

    run("ip link del gone0")

    (heard,) = network.connect(8080, netns="", address=VIP)
    assert heard.split()[:2] == [GATEWAY, REMOTE]


@pytest.mark.parametrize("mode", PortMode)
async def test_a_task_sees_the_address_of_an_outside_client(
    nftables: Nftables, network: Network, mode: PortMode
) -> None:
    await apply(nftables, a_service(FIRST, mode=mode))

    (heard,) = network.connect(80, netns=network.client)

    assert heard.split()[:2] == [CLIENT, FIRST]


async def test_through_the_mesh_a_client_comes_from_this_node(
    nftables: Nftables, network: Network
) -> None:
    await apply(nftables, a_service(REMOTE))

    (heard,) = network.connect(80, netns=network.client)

    caller, endpoint, segment = heard.split()
    assert (caller, endpoint) == (MESH, REMOTE)
    assert int(segment) <= 1420 - 40


async def test_in_mode_host_a_port_is_free_where_no_task_runs(
    nftables: Nftables, network: Network
) -> None:
    await apply(nftables, a_service(REMOTE, mode=PortMode.HOST))
    server = network.serve(80, netns="")

    (heard,) = network.connect(80, netns=network.client)

    server.terminate()
    assert heard.split()[:2] == [CLIENT, NODE]


async def test_a_later_service_does_not_get_a_port_in_use(
    nftables: Nftables, network: Network
) -> None:
    await apply(nftables, a_service(FIRST))
    server = network.serve(80, netns="")

    held = await apply(nftables, a_service(FIRST))
    held_later = await apply(Nftables(layout=nftables.layout), a_service(FIRST, SECOND))

    server.terminate()
    assert (held, held_later) == ((), ())


async def test_the_hosts_own_ports_are_left_alone(nftables: Nftables, network: Network) -> None:
    await apply(nftables, a_service(FIRST))

    assert network.connect(8080, netns=network.client) == ["refused"]


async def test_loopback_is_left_alone(nftables: Nftables, network: Network) -> None:
    await apply(nftables, a_service(FIRST))

    assert network.connect(80, netns="", address="127.0.0.1") == ["refused"]


async def test_a_refused_port_stays_usable_as_a_source(
    nftables: Nftables, network: Network
) -> None:
    services = [a_service(name=f"s{port}", vip="", published=port) for port in range(32768, 33068)]
    await apply(nftables, *services)
    _set_source_ports(32768, 33067)

    heard = network.connect(8080, netns="", address=CLIENT, count=5)

    _set_source_ports(32768, 60999)
    assert {text.split()[1] for text in heard} == {CLIENT}


async def test_tasks_reach_the_outside_as_the_node(nftables: Nftables, network: Network) -> None:
    await apply(nftables)

    (heard,) = network.connect(8080, netns=network.first, address=CLIENT)

    assert heard.split()[0] == NODE


async def test_tasks_see_each_other_as_they_are(nftables: Nftables, network: Network) -> None:
    await apply(nftables)

    (heard,) = network.connect(8080, netns=network.first, address=SECOND)

    assert heard.split()[0] == FIRST


async def test_an_open_connection_outlives_its_endpoint(
    nftables: Nftables, network: Network
) -> None:
    await apply(nftables, a_service(FIRST))
    client = network.start("-c", _SLOW_CLIENT, netns=network.client)
    assert line(client).split()[1] == FIRST

    await apply(nftables, a_service(SECOND))

    # The client sends a byte over its open connection; the task closes when it has it.
    assert client.communicate("go\n", timeout=10)[0] == "closed\n"
    assert client.returncode == 0


@pytest.mark.parametrize("published", [False, True])
async def test_datagrams_from_one_port_follow_the_endpoints(
    nftables: Nftables, network: Network, published: bool
) -> None:
    """Covers a changed endpoint, no endpoints, a new endpoint, and a removed service."""
    netns, address, port = (
        (network.client, NODE, "80") if published else (network.first, VIP, "8080")
    )
    await apply(nftables, a_service(SECOND, protocol=UDP))
    client = network.start(TRAFFIC_TOOL, "keep", address, port, netns=netns)
    heard = [ask(client)]

    for endpoints in ((REMOTE,), (), (SECOND,)):
        await apply(nftables, a_service(*endpoints, protocol=UDP))
        heard.append(ask(client))
    await apply(nftables)
    heard.append(ask(client))
    await apply(nftables, a_service(REMOTE, protocol=UDP))
    heard.append(ask(client))

    client.communicate("", timeout=10)
    answerers = [text.split()[1] if " " in text else text for text in heard]
    assert answerers == [SECOND, REMOTE, "refused", SECOND, "refused", REMOTE]


async def test_datagrams_to_open_ports_follow_the_endpoints(
    nftables: Nftables, network: Network
) -> None:
    await apply(nftables, a_service(SECOND, open_ports=True))
    client = network.start(TRAFFIC_TOOL, "keep", VIP, "8080", netns=network.first)
    heard = [ask(client)]

    for endpoints in ((REMOTE,), (REMOTE, SECOND), (SECOND,)):
        await apply(nftables, a_service(*endpoints, open_ports=True))
        heard.append(ask(client))

    client.communicate("", timeout=10)
    assert [text.split()[1] for text in heard] == [SECOND, REMOTE, REMOTE, SECOND]


async def test_valid_udp_flows_are_not_disturbed(nftables: Nftables, network: Network) -> None:
    """Covers an agent restart and changes to other endpoints."""
    service = a_service(FIRST, SECOND, protocol=UDP)
    await apply(nftables, service)
    client = network.start(TRAFFIC_TOOL, "keep", VIP, "8080", netns="")
    before = ask(client)
    flow = run("conntrack -L -p udp -o id --orig-dst 10.92.0.1").split("id=")[1].split()[0]

    other = a_service(REMOTE, name="other", vip="10.92.0.2", published=53, protocol=UDP)
    await apply(Nftables(layout=nftables.layout), service, other)

    assert ask(client) == before
    client.communicate("", timeout=10)
    assert f"id={flow}" in run("conntrack -L -p udp -o id --orig-dst 10.92.0.1")


async def test_a_new_process_changes_no_rules(nftables: Nftables, network: Network) -> None:
    services = (
        a_service(FIRST, REMOTE, new=(REMOTE,), pin=("192.0.2.0/24",)),
        a_service(FIRST, name="b", vip="10.92.0.2", published=0),
    )
    await apply(nftables, services[0])
    await apply(nftables, *services)
    before = run("nft -a list table ip warren")

    await apply(Nftables(layout=nftables.layout), *services)

    assert run("nft -a list table ip warren") == before


async def test_a_new_process_finds_what_changed_meanwhile(
    nftables: Nftables, network: Network
) -> None:
    await apply(nftables, a_service(FIRST))

    await apply(Nftables(layout=nftables.layout), a_service(SECOND))

    assert _heard(network, netns="", count=3) == {SECOND}


async def test_rules_follow_a_change_of_networks(nftables: Nftables, network: Network) -> None:
    await apply(nftables, a_service(FIRST))

    changed = CONFIG.__class__(
        node_id="this",
        vip_network="10.93.0.0/16",
        task_network="10.96.0.0/14",
        mesh_interface="mesh0",
    )
    await nftables.apply(changed, {})

    text = run("nft list table ip warren")
    assert "10.88.0.0" not in text
    assert "10.96.0.0/14" in text
    assert "10.92.0.0" not in run("ip route")
    assert "10.93.0.0/16 dev lo" in run("ip route")
    assert GATEWAY not in run("ip addr show dev lo")


async def test_changes_of_extra_task_networks_refuse_no_connections(
    nftables: Nftables, network: Network
) -> None:
    services = {"web": a_service(FIRST, SECOND, REMOTE)}
    await nftables.apply(CONFIG, services)
    before = run("nft -a list chain ip warren prerouting"), run("nft list table ip warren")
    client = network.start(TRAFFIC_TOOL, "count", VIP, "8080", "1000", netns=network.first)

    for _ in range(15):
        await nftables.apply(WITH_EXTRA, services)
        assert "ip saddr 10.96.0.0/14" in run("nft list chain ip warren postrouting")
        await nftables.apply(CONFIG, services)

    assert set(_counts(client.communicate("", timeout=300)[0])) == {FIRST, SECOND, REMOTE}
    assert (
        run("nft -a list chain ip warren prerouting"),
        run("nft list table ip warren"),
    ) == before


async def test_a_new_process_finds_that_the_extra_task_networks_changed(
    nftables: Nftables, network: Network
) -> None:
    services = {"web": a_service(FIRST)}
    await nftables.apply(WITH_EXTRA, services)
    found = ["10.96.0.0/14" in run("nft list table ip warren")]

    for config in (CONFIG, WITH_EXTRA):
        await Nftables(layout=nftables.layout).apply(config, services)
        found.append("10.96.0.0/14" in run("nft list table ip warren"))

    assert found == [True, False, True]


async def test_flushed_rules_are_restored(nftables: Nftables, network: Network) -> None:
    service = a_service(FIRST)
    for command in ("nft flush ruleset", "nft delete table ip warren"):
        await apply(nftables, service)
        run(command)

        await apply(nftables, service)

        assert _heard(network, netns="", count=1) == {FIRST}


async def test_a_change_after_a_flush_brings_all_back(nftables: Nftables, network: Network) -> None:
    other = a_service(REMOTE, name="other", vip="10.92.0.2", published=0)
    await apply(nftables, a_service(FIRST), other)
    run("nft flush ruleset")

    await apply(nftables, a_service(SECOND), other)

    assert _heard(network, netns="", count=3) == {SECOND}
    assert _heard(network, netns="", count=1, address="10.92.0.2") == {REMOTE}


async def test_rules_of_others_are_left_alone(nftables: Nftables) -> None:
    run("nft -f -", text="table ip other {\n chain theirs {\n counter accept\n }\n }\n")

    await apply(nftables, a_service(FIRST))

    assert "table ip other" in run("nft list tables")


def large(*addresses: str, **more: Any) -> ServiceTraffic:
    """Returns a service that has its own chains in the `ranges` layout."""
    return a_service(*addresses * nftables_ranges.LARGE, **more)


def own_chains() -> list[str]:
    return re.findall(r"chain (to_\S+)", run("nft list chains ip"))


only_ranges = pytest.mark.parametrize("nftables", ["ranges"], indirect=True)


@only_ranges
@pytest.mark.parametrize("open_ports", [False, True])
async def test_becoming_large_and_small_again_refuses_no_connections(
    nftables: Nftables, network: Network, *, open_ports: bool
) -> None:
    forms = (a_service(FIRST, open_ports=open_ports), large(SECOND, open_ports=open_ports))
    await apply(nftables, forms[0])
    inside = network.start(TRAFFIC_TOOL, "count", VIP, "8080", "1500", netns=network.first)
    outside = network.start(TRAFFIC_TOOL, "count", NODE, "80", "1500", netns=network.client)

    for change in range(1, 41):
        await apply(nftables, forms[change % 2])
    await apply(nftables, a_service(FIRST, SECOND, open_ports=open_ports))

    for client in (inside, outside):
        assert set(_counts(client.communicate("", timeout=300)[0])) == {FIRST, SECOND}
    assert own_chains() == []


@only_ranges
@pytest.mark.parametrize("is_up_to_date", [False, True])
async def test_a_new_process_deletes_the_chains_that_are_unused(
    nftables: Nftables, network: Network, *, is_up_to_date: bool
) -> None:
    other = {"name": "b", "vip": "10.92.0.2", "published": 0}
    await apply(nftables, large(FIRST, published=0), large(FIRST, **other))
    wanted = (large(SECOND, published=0), a_service(FIRST, **other))
    if is_up_to_date:
        await apply(nftables, *wanted)
    successor = Nftables(layout="ranges")

    await apply(successor, *wanted)
    await apply(successor, wanted[0])

    assert own_chains() == [f"to_{VIP}_tcp_8080"]
    assert _heard(network, netns="", count=10) == {SECOND}


@only_ranges
async def test_a_table_with_a_large_service_in_the_shared_maps_is_taken_over(
    nftables: Nftables, network: Network, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Releases up to 0.3.0 wrote such tables."""
    before, after = large(FIRST, published=0), large(SECOND, published=0)
    with monkeypatch.context() as patched:
        patched.setattr(nftables_ranges, "LARGE", 10**6)
        await apply(nftables, before)
    successor = Nftables(layout="ranges")

    await apply(successor, before)
    chains = own_chains()
    await apply(successor, after)

    assert chains == [f"to_{VIP}_tcp_8080"]
    assert _heard(network, netns="", count=10) == {SECOND}
    hairpin = f"{FIRST} . {FIRST}"
    assert FIRST not in run("nft list table ip warren").replace(hairpin, "")


@only_ranges
@pytest.mark.parametrize("affinity", Affinity)
async def test_nft_can_list_the_chain_of_a_large_service(
    nftables: Nftables, affinity: Affinity
) -> None:
    await apply(nftables, large(FIRST, affinity=affinity))

    assert f"{FIRST} . 8080" in run("nft list table ip warren")


async def test_the_same_services_are_not_written_again(network: Network, tmp_path: Path) -> None:
    calls = tmp_path / "calls"
    command = ("sh", "-c", f'echo "$1" >>{calls}; exec nft "$@"', "nft")
    nftables = Nftables(command, layout="ranges")
    service = a_service(FIRST)
    await apply(nftables, service)
    calls.write_text("")

    await apply(nftables, service)
    await apply(nftables, a_service(SECOND))
    await apply(nftables, a_service(SECOND), ServiceTraffic(name="quiet"))

    run("nft flush ruleset")
    assert calls.read_text().split() == ["list", "-f"]


@pytest.mark.parametrize(
    ("unsupported", "layout"), [("flags interval", "chains"), ("flags interval| map [{]", "linear")]
)
async def test_the_first_layout_that_works_is_taken(
    network: Network, no_rules: None, unsupported: str, layout: str
) -> None:
    """Also checks that a new process does not mistake the table for one with another layout."""
    command = ("sh", "-c", _OLD_NFT, unsupported)
    first, restarted = Nftables(command), Nftables(command)

    await apply(first, a_service(FIRST))
    await apply(restarted, a_service(SECOND))

    assert (first.layout, restarted.layout) == (layout, layout)
    assert _heard(network, netns="", count=1) == {SECOND}


async def test_without_namespaces_nft_checks_the_rules_of_services_too(
    network: Network, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    run = transient_units.run

    async def run_without_privileges(program: transient_units.Program) -> transient_units.Exit:
        command = ("setpriv", "--bounding-set=-sys_admin", *program.command)
        return await run(replace(program, command=command))

    monkeypatch.setattr(transient_units, "run", run_without_privileges)
    old = ("sh", "-c", _OLD_NFT, " map [{]")

    errors = [await selftest.check_layout(layout, old) for layout in ("chains", "linear")]
    errors += [await selftest.check_layout(layout) for layout in selftest.LAYOUTS]

    assert errors == ["not supported", "", "", "", ""]
    assert [each for each in caplog.messages if "balancer" in each] == [
        "fallback: the balancer's rules are only checked with `nft -c`, and not tested: "
        "cannot set up a network namespace: [Errno 1] Operation not permitted"
    ]


async def test_the_layout_of_choice_works_here(network: Network, no_rules: None) -> None:
    nftables = Nftables()

    await apply(nftables, a_service(FIRST))

    assert nftables.layout == "ranges"


async def test_a_missing_nft_is_reported(network: Network) -> None:
    with pytest.raises(DriverError) as refused:
        await apply(Nftables(("no-such-nft",), layout="ranges"), a_service(FIRST))

    assert str(refused.value) == "no-such-nft is not installed on this node"


def _heard(network: Network, *, netns: str, count: int, address: str = VIP) -> set[str]:
    heard = network.connect(8080, netns=netns, address=address, count=count)
    return {text.split()[1] for text in heard}


def _heard_from(network: Network, sources: list[str]) -> list[str]:
    """Returns the task that responds to a client with each of these source addresses."""
    client = network.start("-c", _CLIENTS, *sources, netns=network.first)
    return client.communicate("", timeout=60)[0].split()


def _counts(printed: str) -> dict[str, int]:
    return {whom: int(times) for whom, times in map(str.split, printed.splitlines())}


def _set_source_ports(low: int, high: int) -> None:
    """Sets the source port range for the node's own connections."""
    Path("/proc/sys/net/ipv4/ip_local_port_range").write_text(f"{low} {high}")


_OLD_NFT = """
text=$(cat)
if printf "%s" "$text" | grep -Eq "$0"; then echo "not supported" >&2; exit 1; fi
printf "%s" "$text" | nft "$@"
"""
"""A script that simulates an nft that rejects the pattern in `$0`."""

_CLIENTS = f"""
import socket, sys
for source in sys.argv[1:]:
    connection = socket.create_connection(("{VIP}", 8080), 5, (source, 0))
    print(connection.makefile().readline().split()[1])
"""

_SLOW_CLIENT = f"""
import socket, sys
connection = socket.create_connection(("{NODE}", 80), timeout=5)
print(connection.makefile().readline().strip(), flush=True)
sys.stdin.readline()
connection.sendall(b"x")
assert connection.recv(1) == b""
print("closed")
"""
