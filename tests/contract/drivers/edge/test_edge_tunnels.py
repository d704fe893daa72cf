"""Tests that a client cannot pass the ingress's rules in a tunnel, or as a local client."""

import asyncio
from contextlib import AsyncExitStack
from dataclasses import replace

import pytest
from warren.config import EDGE_USER
from warren.drivers.balancer.nftables import Nftables
from warren.model.proxies import MtlsMode

from tests.contract.support import (
    balancer_network,
    edge_network,
    namespaces,
    proxy_clients,
    tunnels,
)
from tests.contract.support.edge_network import FIRST, PORT, a_route, a_service, a_table, ask
from tests.contract.support.proxy_clients import Connection


@pytest.mark.parametrize(
    ("others", "mtls", "only_websocket"),
    [
        ((), MtlsMode.PERMISSIVE, False),
        ((a_route("admin.example", allow=("192.0.2.0/24",)),), MtlsMode.PERMISSIVE, True),
        ((a_route("other.example", path="/public"),), MtlsMode.PERMISSIVE, True),
        ((a_route("other.example", max_body_size=1000),), MtlsMode.PERMISSIVE, True),
        ((a_route("admin.example", client_ca_secret="missing"),), MtlsMode.PERMISSIVE, True),
        ((), MtlsMode.STRICT, True),
    ],
    ids=["no rules", "restricted", "one path", "a limit", "restricted and unserved", "strict"],
)
async def test_no_tunnel_passes_the_rules_of_any_route(edge, others, mtls, only_websocket):
    async def connect():
        reader, writer = await asyncio.open_connection("127.0.0.1", 80)
        stack.callback(writer.close)
        return Connection(reader, writer)

    async with edge_network.listening(FIRST, PORT, tunnels.accept_any), AsyncExitStack() as stack:
        await edge.serve(a_table(a_route(), *others), a_service(FIRST, mtls=mtls))
        found = await tunnels.attempt_all(connect, "shop.example")

    assert found == tunnels.expected(only_websocket=only_websocket)


async def test_a_host_network_task_does_not_take_its_ingress_for_a_local_client(edge):
    node = balancer_network.MESH
    config = replace(balancer_network.CONFIG, mesh_network="10.86.0.0/16", ingress_user=EDGE_USER)
    namespaces.run("ip link add mesh0 up type veth peer name other")
    namespaces.run(f"ip route add {config.task_network} dev mesh0")
    try:
        await Nftables(layout="ranges").apply(config, {})
        async with edge_network.listening(node, PORT, proxy_clients.describe_requests):
            await edge.serve(a_route(), a_service(node))
            seen = (await ask()).heard
    finally:
        namespaces.run("ip link delete mesh0")

    assert (seen["task"], seen["source"]) == (node, "10.88.0.0")
