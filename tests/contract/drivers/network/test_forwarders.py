"""Tests where the real unbound forwards queries on a host with systemd-resolved.

The test writes the two files that systemd-resolved would. tests/hosts/host_traits has the real one.
"""

import re
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path

import pytest
from warren.drivers.dns.unbound import Unbound
from warren.drivers.ports import ResolverConfig

from tests.contract.drivers.network.test_resolver import (
    ADDRESS,
    CONFIG,
    WEB,
    UnboundProcess,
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
