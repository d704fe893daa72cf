"""Tests that a backup is a consistent snapshot and that only authorized callers can take one."""

from dataclasses import replace

import pytest
import warren
from warren.api import convert, warren_pb2
from warren.manager import authorization
from warren.manager.api import backup
from warren.manager.api.backup import BackupApi
from warren.manager.authorization import ROOT, ApiCaller
from warren.manager.context import cluster_of
from warren.manager.handlers import api_handlers
from warren.manager.workers.sessions import Sessions
from warren.model.clusters import CaPhase, CaRotation
from warren.model.errors import PermissionDenied, Unavailable
from warren.model.services import Secret
from warren.model.views import BackupHead
from warren.state.cluster import ClusterState
from warren.state.commands import PutService
from warren.state.versions import COMMANDS_VERSION
from warren.testing.builders import NOON, a_node, a_spec

from tests.unit.manager.identity_kit import with_identity_ca
from tests.unit.manager.manager_kit import BOTH, a_cluster_state, a_kit, running_manager


def state_in(parts: list[warren_pb2.BackupPart]) -> ClusterState:
    data = b"".join(part.data for part in parts)
    return convert.from_message(warren_pb2.ClusterState.FromString(data), ClusterState)


async def test_returns_the_complete_state_after_the_header() -> None:
    nodes = [a_node(f"m{number}", roles=BOTH) for number in range(1, 150)]
    async with a_kit(a_cluster_state(nodes=nodes)) as kit:
        request = warren_pb2.BackupRequest()
        head, *parts = [part async for part in BackupApi(kit.context).backup(request, ROOT)]

        assert state_in(parts) == kit.state
        assert kit.context.backups.value == NOON
        assert convert.from_message(head.head, BackupHead) == BackupHead(
            cluster="warren",
            cluster_id="c1",
            created_at=NOON,
            index=kit.state.index,
            nodes=149,
            services=0,
            commands_version=COMMANDS_VERSION,
            warren=warren.__version__,
        )


async def test_only_root_on_a_manager_gets_the_ca_key() -> None:
    async with a_kit() as kit:
        timer = ApiCaller(name="timer", roles=frozenset({"operator"}), access="a1")

        stream = BackupApi(kit.context).backup(warren_pb2.BackupRequest(), timer)
        _, *parts = [part async for part in stream]

        cluster = kit.state.cluster
        assert cluster is not None
        assert state_in(parts) == replace(kit.state, cluster=replace(cluster, ca_key=Secret("")))


async def test_only_root_on_a_manager_gets_the_identity_ca() -> None:
    state = with_identity_ca(a_cluster_state(nodes=[a_node("m1", roles=BOTH)]))
    timer = ApiCaller(name="timer", roles=frozenset({"operator"}), access="a1")
    found = []
    async with a_kit(state) as kit:
        for caller in (ROOT, timer):
            stream = BackupApi(kit.context).backup(warren_pb2.BackupRequest(), caller)
            _, *parts = [part async for part in stream]
            found.append(cluster_of(state_in(parts)).identity_ca)

    assert found == [cluster_of(state).identity_ca, None]


async def test_holds_no_write_that_came_after_it_began() -> None:
    async with a_kit() as kit:
        stream = BackupApi(kit.context).backup(warren_pb2.BackupRequest(), ROOT)
        await anext(stream)
        before = kit.state
        put = PutService(spec=a_spec("web"), expected_version=0, now=NOON)
        await kit.context.store.commit(put)

        parts = [part async for part in stream]

        assert state_in(parts) == before != kit.state


async def test_a_backup_requires_leadership() -> None:
    async with a_kit() as kit:
        kit.log.follow("10.86.0.2:7445")

        with pytest.raises(Unavailable):
            await anext(BackupApi(kit.context).backup(warren_pb2.BackupRequest(), ROOT))


async def test_is_not_for_nodes() -> None:
    async with a_kit() as kit:
        route = api_handlers(kit.context, Sessions())["/warren.v1.Control/Backup"]
        caller = ApiCaller(name="m2", roles=frozenset({"manager", "worker"}))

        with pytest.raises(
            PermissionDenied, match="Backup requires the role backup or operator, but m2 is"
        ):
            authorization.require(caller, route.method)


async def test_is_served_to_root() -> None:
    async with running_manager() as running:
        call = running.channel.unary_stream(
            "/warren.v1.Control/Backup", None, warren_pb2.BackupPart.FromString
        )
        head, *parts = [part async for part in call(b"")]

        assert head.head.cluster == "warren"
        assert state_in(parts).cluster == running.context.store.state.cluster


async def test_only_root_on_a_manager_gets_the_next_key_of_a_ca_rotation() -> None:
    state = a_cluster_state(nodes=[a_node("m1", roles=BOTH)])
    rotation = CaRotation(
        phase=next(iter(CaPhase)), since=NOON, users_until=NOON, next_key=Secret("next")
    )
    state = replace(state, cluster=replace(cluster_of(state), ca_rotation=rotation))
    timer = ApiCaller(name="timer", roles=frozenset({"operator"}), access="a1")
    found = []
    async with a_kit(state) as kit:
        for caller in (ROOT, timer):
            stream = BackupApi(kit.context).backup(warren_pb2.BackupRequest(), caller)
            _, *parts = [part async for part in stream]
            found.append(cluster_of(state_in(parts)).ca_rotation)

    assert found == [rotation, replace(rotation, next_key=Secret(""))]


async def test_a_state_that_needs_several_messages_arrives_whole(monkeypatch) -> None:
    monkeypatch.setattr(backup, "PART_BYTES", 1000)
    nodes = [a_node(f"m{number}", roles=BOTH) for number in range(1, 150)]
    async with a_kit(a_cluster_state(nodes=nodes)) as kit:
        stream = BackupApi(kit.context).backup(warren_pb2.BackupRequest(), ROOT)
        _, *parts = [part async for part in stream]

        assert (len(parts) > 1, state_in(parts)) == (True, kit.state)
