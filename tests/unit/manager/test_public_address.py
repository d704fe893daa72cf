"""Tests what a manager with a public address gives to clients and to other nodes."""

import asyncio
import json
import socket
from dataclasses import replace

import pytest
from warren.api import channels, context_fingerprint, convert, warren_pb2, warren_pb2_grpc
from warren.bootstrap import node_files
from warren.core.cluster import ca_rotation, mesh
from warren.manager.context import cluster_of
from warren.manager.rpc.access_marks import AccessMark
from warren.manager.rpc.forwarding import open_channel
from warren.model.assignments import ManagerAddress
from warren.state.commands import SetNodeDescription
from warren.worker.session import membership

from tests.unit.manager.manager_kit import RunningManager, running_manager

PUBLIC = "203.0.113.1"


async def make_public(manager: RunningManager) -> None:
    (node,) = manager.context.store.state.nodes.values()
    description = replace(node.description, public_address=PUBLIC)
    await manager.context.store.propose(
        SetNodeDescription(node_id=node.id, description=description)
    )


async def test_clients_get_the_public_address_and_nodes_get_both() -> None:
    async with running_manager() as manager:
        await make_public(manager)
        context = manager.context
        (node,), (address,) = context.store.state.nodes.values(), context.managers()
        trusted, _ = ca_rotation.user_ca(cluster_of(context.store.state))

        assert context.client_endpoints() == (f"{PUBLIC}:0",)
        assert AccessMark(context).newest() == context_fingerprint.fingerprint(
            trusted, [f"{PUBLIC}:0"]
        )
        assert (address.api, address.public_api) == ("127.0.0.1:0", f"{PUBLIC}:0")
        assert convert.from_message(convert.to_message(address), ManagerAddress) == address
        assert mesh.peer(node).public_endpoint == f"{PUBLIC}:51820"


async def test_node_json_has_a_public_address_only_if_there_is_one() -> None:
    async with running_manager() as manager:
        config = manager.context.config
        path = node_files.membership_path(config)
        (before,) = json.loads(path.read_text())["managers"]
        await make_public(manager)

        membership.refresh_managers(path, manager.context.managers())

        assert list(before) == ["node_id", "name", "api", "raft"]
        assert membership.load(path).managers == manager.context.managers()
        assert node_files.read_membership(config).managers == manager.context.managers()


@pytest.mark.parametrize("is_silent", [True, False])
async def test_a_manager_is_reached_at_its_second_address_if_the_first_fails(
    is_silent: bool,
) -> None:
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    with socket.socket() as stranger:
        stranger.bind(("127.0.0.1", 0))
        if is_silent:
            stranger.listen()
        target = channels.any_of([f"127.0.0.1:{stranger.getsockname()[1]}", f"127.0.0.1:{port}"])
        async with running_manager(ports=(port, 0)) as manager:
            credentials = node_files.read_credentials(manager.context.config)
            async with open_channel(target, credentials) as channel, asyncio.timeout(10):
                stub = warren_pb2_grpc.ManagersStub(channel)
                response = await stub.GetLeader(warren_pb2.GetLeaderRequest())

    assert response.leader.name == "m1"
