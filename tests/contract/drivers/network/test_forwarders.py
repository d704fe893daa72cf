"""Tests which queries the real unbound forwards, and where to on a host with systemd-resolved.

The test writes the two files that systemd-resolved would. tests/hosts/host_traits has the real one.
"""

import asyncio
import re
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path

import pytest
from warren.drivers.dns.protocols import ResolverConfig
from warren.drivers.dns.unbound import Unbound
from warren.model.assignments import ServiceTraffic

from tests.contract.drivers.network.test_resolver import (
    ADDRESS,
    CONFIG,
    WEB,
    UnboundProcess,
    a_stateful,
    dig,
    given,
)
from tests.contract.support import namespaces

STUB, FIRST, SECOND = "127.0.0.53", "127.0.0.5", "127.0.0.6"


class Host:
    """An unbound whose resolv.conf names only the stub, and three servers that it can query."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.processes = [UnboundProcess(directory)]
        (directory / "resolv.conf").write_text(f"nameserver {STUB}\n")
        self.unbound = Unbound(
            directory,
            restart=self.processes[0].restart,
            resolv_conf=directory / "resolv.conf",
            resolved_servers=directory / "resolved.conf",
        )

    async def serve(self, address: str) -> None:
        """Starts a server that answers web.example.org with its own address."""
        process = UnboundProcess(self.directory / address)
        process.directory.mkdir()
        self.processes.append(process)
        server = Unbound(process.directory, restart=process.restart, resolv_conf=Path("/dev/null"))
        config = ResolverConfig(domain="example.org", listen=(address,), allow=())
        await server.apply(*given(config, {"web": replace(WEB, vip=address)}))

    async def apply(self, *of_resolved: str, config: ResolverConfig = CONFIG) -> None:
        lines = "".join(f"nameserver {address}\n" for address in of_resolved)
        (self.directory / "resolved.conf").write_text(lines)
        await self.unbound.apply(*given(config, {"web": WEB}))

    def forwarders(self) -> list[str]:
        return re.findall(r"forward-addr: (\S+)", (self.directory / "unbound.conf").read_text())


@pytest.fixture
async def host(private_network: None, tmp_path: Path) -> AsyncIterator[Host]:
    namespaces.require("unbound", "dig")
    namespaces.run(f"ip address replace {ADDRESS}/32 dev lo")
    made = Host(tmp_path)
    yield made
    for process in made.processes:
        await process.kill()


async def test_unbound_bypasses_a_resolved_that_queries_it_and_follows_its_servers(
    host: Host,
) -> None:
    for address in (STUB, FIRST, SECOND):
        await host.serve(address)
    answered_by = []

    for of_resolved in ((FIRST,), (ADDRESS, FIRST), (ADDRESS, SECOND)):
        await host.apply(*of_resolved)
        answered_by.append(await dig("web.example.org"))

    assert answered_by == [(STUB,), (FIRST,), (SECOND,)]


async def test_a_resolved_without_another_server_is_no_forwarder(host: Host) -> None:
    await host.apply(ADDRESS)

    assert (host.forwarders(), await dig("web.warren.internal")) == ([], (WEB.vip,))


async def test_forwarders_of_the_cluster_make_no_loop_either(host: Host) -> None:
    config = replace(CONFIG, forwarders=(f"{STUB}@53", ADDRESS, SECOND))

    await host.apply(ADDRESS, FIRST, config=config)

    assert host.forwarders() == [FIRST, SECOND]


class Upstream(asyncio.DatagramProtocol):
    """A DNS server that records the names that it is asked for, and answers NXDOMAIN."""

    def __init__(self) -> None:
        self.names: set[str] = set()

    def connection_made(self, transport: asyncio.DatagramTransport) -> None:
        self.transport = transport

    def datagram_received(self, data: bytes, sender: tuple[str, int]) -> None:
        labels, rest = [], data[12:]
        while length := rest[0]:
            labels.append(rest[1 : 1 + length].decode().lower())
            rest = rest[1 + length :]
        self.names.add(".".join(labels))
        self.transport.sendto(data[:2] + b"\x81\x83" + data[4:], sender)

    async def receives(self, *names: str) -> set[str]:
        """Queries unbound, and returns the names that it has forwarded."""
        self.names.clear()
        for name in names:
            await dig(name)
        return self.names.copy()


@pytest.fixture
async def upstream(host: Host) -> AsyncIterator[Upstream]:
    loop = asyncio.get_running_loop()
    transport, server = await loop.create_datagram_endpoint(Upstream, local_addr=(STUB, 53))
    yield server
    transport.close()


SERVICES = {
    "app": replace(WEB, name="app"),
    "redis": a_stateful("redis", "10.88.1.2"),
    "mq": a_stateful("mq"),
    "shop-db": replace(WEB, name="shop-db", stack="shop", aliases=("example.org",)),
}
SHORT_NAMES = (
    "tasks.app",
    "9.tasks.app",
    "_http._tcp.app",
    "2.tasks.redis",
    "2.TASKS.Redis",
    "redis.2.tasks.redis",
    "redis.2",
    "peers.mq",
    "tasks.db",
)
PUBLIC_NAMES = ("www.app", "peers.app", "zoo.app", "tasks.example.org", "tasks.com", "tasks.shop")


@pytest.mark.parametrize("before", [{}, SERVICES], ids=["added", "at_startup"])
async def test_short_names_are_never_forwarded_and_similar_public_ones_are(
    host: Host, upstream: Upstream, before: dict[str, ServiceTraffic]
) -> None:
    await host.unbound.apply(*given(CONFIG, before))

    await host.unbound.apply(*given(CONFIG, SERVICES))

    assert await upstream.receives(*SHORT_NAMES, *PUBLIC_NAMES) == set(PUBLIC_NAMES)
    assert host.processes[0].starts == 1


async def test_a_new_agent_forwards_the_short_names_of_removed_services_again(
    host: Host, upstream: Upstream
) -> None:
    await host.unbound.apply(*given(CONFIG, {**SERVICES, "db": replace(WEB, name="db")}))
    (process,) = host.processes
    successor = Unbound(
        host.directory, restart=process.restart, resolv_conf=host.directory / "resolv.conf"
    )

    await successor.apply(*given(CONFIG, {"shop-db": SERVICES["shop-db"]}))

    assert await upstream.receives("tasks.app", "tasks.db") == {"tasks.app"}
    assert process.starts == 1


@pytest.mark.parametrize("domain", ["cluster", "tasks.cluster"])
async def test_no_service_name_breaks_another_local_zone(
    host: Host, upstream: Upstream, domain: str
) -> None:
    config = replace(CONFIG, domain=domain)
    named = {name: replace(WEB, name=name) for name in ("cluster", "onion", "localhost", "2")}

    for services in ({}, named, {}, named):
        await host.unbound.apply(*given(config, {"web": WEB, **services}))

    assert await dig(f"web.{domain}") == (WEB.vip,)
    assert await upstream.receives(f"zoo.{domain}", "zoo.onion", "zoo.localhost", "zoo.2") == set()


@pytest.mark.parametrize("forwarders", [(), (STUB,)])
async def test_reverse_names_of_virtual_ips_and_tasks_are_answered_locally(
    host: Host, forwarders: tuple[str, ...]
) -> None:
    """Nothing listens upstream. The networks are not among those that unbound knows as private."""
    (host.directory / "resolv.conf").write_text("")
    networks = {"allow": (*CONFIG.allow, "198.18.0.0/16"), "other_networks": ("198.19.0.0/16",)}

    await host.apply(config=replace(CONFIG, forwarders=forwarders, **networks))

    assert await dig("7.0.18.198.in-addr.arpa", "PTR") is None
    assert await dig("7.0.19.198.in-addr.arpa", "PTR") is None
