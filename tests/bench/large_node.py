"""Measures what 1,000 peers and 30,000 endpoints cost one node, with the real drivers.

Run `python -m tests.bench.large_node` as root. It uses wireguard-go, nftables and unbound in
private network namespaces, and prints one JSON line per result. The peers do not exist, so no
handshake completes. `agent_ms` is the CPU time of the worker, and `programs_ms` that of `nft`.
"""

import asyncio
import os
import tempfile
import time
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from ipaddress import IPv4Address
from pathlib import Path

from warren.core.traffic.dns import RecordCache
from warren.drivers.balancer.nftables import Nftables
from warren.drivers.dns.unbound import Unbound
from warren.drivers.wireguard.interface import WireGuard
from warren.model.assignments import Endpoint, ServiceTraffic
from warren.model.services import Port
from warren.state import maps
from warren.testing.builders import a_mesh_key
from warren.worker.session.assignment_store import AssignmentStore

from tests.bench import names
from tests.bench.balancer import print_result, processor_seconds
from tests.contract.support import balancer_network, mesh_hosts, namespaces
from tests.contract.support.dns_client import Asker
from tests.contract.support.peers import a_config, many_peers
from tests.unit.worker.worker_kit import an_assignment

PEERS = 1000
REPLICAS = (PEERS, *(100,) * 290)
"""The endpoints of each service. The first one is global."""


@contextmanager
def measured(name: str) -> Iterator[None]:
    own, before = time.process_time(), os.times()
    yield
    own, after = time.process_time() - own, os.times()
    programs = sum(after[2:4]) - sum(before[2:4])
    print_result(name, agent_ms=round(own * 1000, 1), programs_ms=round(programs * 1000))


def a_service(number: int, replicas: int) -> ServiceTraffic:
    first = IPv4Address("10.88.2.2") + sum(REPLICAS[:number])
    return ServiceTraffic(
        name=f"service-{number}",
        vip=str(IPv4Address("10.92.1.1") + number),
        ports=(Port(name="http", target=8080),),
        endpoints=tuple(
            Endpoint(address=str(first + n), task_id=f"{number}-{n}", node_id=f"id{n}", slot=n + 1)
            for n in range(replicas)
        ),
    )


def steps() -> list[tuple[str, Mapping[str, ServiceTraffic]]]:
    """Returns successive states of the services, each with the name of its change."""
    services = maps.bucketed_if_large(
        {f"service-{number}": a_service(number, count) for number, count in enumerate(REPLICAS)}
    )
    found = [("all endpoints", services), ("no change", services)]
    for name in ("service-1", "service-1", "service-0"):  # The first change after a load is faster.
        endpoints = services[name].endpoints
        services = maps.put(services, name, replace(services[name], endpoints=endpoints[1:]))
        found.append((f"one endpoint of {len(endpoints)}", services))
    return found


async def measure_mesh(directory: Path) -> None:
    *peers, joining = many_peers(PEERS + 1)
    rotated = replace(joining, public_key=a_mesh_key("rotated"))
    now = datetime.now(UTC)
    with ExitStack() as stack:
        mesh_hosts.make_bridge()
        host = mesh_hosts.Host(1, stack, directory)
        stack.enter_context(namespaces.entered(host.netns))
        mesh = WireGuard(
            host.interface,
            userspace=True,
            key_path=directory / "mesh.key",
            underlay_address="192.168.9.1",
            now=lambda: now,
        )
        for name, seconds, wanted in (
            ("all peers", 0, peers),
            ("resync every 5 s", 5, peers),
            ("one peer joins", 1, [*peers, joining]),
            ("one peer rotates its key", 1, [*peers, rotated]),
            ("full plan every 60 s", 60, [*peers, rotated]),
        ):
            now += timedelta(seconds=seconds)
            with measured(f"mesh: {name}"):
                await mesh.apply(a_config(*wanted))
        found = {status.public_key for status in await mesh.peers()}
        assert found == {peer.public_key for peer in (*peers, rotated)}


async def measure_balancer(layout: str) -> None:
    balancer = Nftables(layout=layout)
    for name, services in steps():
        with measured(f"balancer, layout {layout}: {name}"):
            await balancer.apply(balancer_network.CONFIG, services)
    await balancer.close()


def endpoint_changes(count: int) -> tuple[float, ...]:
    """Returns the CPU time of the worker and nft for each lost endpoint of 1,000, in ms."""
    name = "service-0"

    async def measure() -> tuple[float, ...]:
        balancer, services, times = Nftables(layout="ranges"), steps()[0][1], []
        await balancer.apply(balancer_network.CONFIG, services)
        for _ in range(count):
            smaller = replace(services[name], endpoints=services[name].endpoints[1:])
            services, before = maps.put(services, name, smaller), processor_seconds()
            await balancer.apply(balancer_network.CONFIG, services)
            times.append((processor_seconds() - before) * 1000)
        await balancer.close()
        return tuple(times)

    with namespaces.own_network():
        namespaces.run(f"ip addr add {balancer_network.CONFIG.gateway}/32 dev lo")
        return asyncio.run(measure())


async def measure_dns(directory: Path) -> None:
    running, records = names.Running(directory, core=0), RecordCache()
    unbound = Unbound(directory, restart=running.restart)
    try:
        for name, services in steps():
            with measured(f"DNS: {name}"):
                await unbound.apply(names.CONFIG, records.of(names.CONFIG.domain, services))
        with Asker(names.ADDRESS) as asker:
            assert asker.ask(f"100.tasks.service-290.{names.CONFIG.domain}").count == 1
    finally:
        await running.end()


def measure_store(directory: Path) -> None:
    store = AssignmentStore(directory / "assignment.db")
    *peers, joining = many_peers(PEERS + 1)
    assignment = replace(an_assignment(), peers=tuple(peers))
    for name, services in steps():
        assignment = replace(assignment, services=services)
        with measured(f"store: {name}"):
            store.save(assignment)
    with measured("store: one peer joins"):
        store.save(replace(assignment, peers=(*peers, joining)))
    store.close()


async def main(directory: Path) -> None:
    measure_store(directory)
    with namespaces.own_network():
        await measure_mesh(directory)
    for layout in ("ranges", "chains", "linear"):
        with namespaces.own_network():
            namespaces.run(f"ip addr add {balancer_network.CONFIG.gateway}/32 dev lo")
            await measure_balancer(layout)
    with namespaces.own_network():
        namespaces.run(f"ip addr add {names.ADDRESS}/32 dev lo")
        await measure_dns(directory)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        asyncio.run(main(Path(temporary)))
