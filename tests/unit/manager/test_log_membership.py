"""Tests how often a manager requests Raft membership."""

import asyncio
from dataclasses import replace
from pathlib import Path

import pytest
from warren.bootstrap import node_files
from warren.bootstrap.node_files import NodeCredentials
from warren.config import Config
from warren.manager import log_membership
from warren.model.errors import PermissionDenied, Unavailable, WarrenError
from warren.model.nodes import NodeRole
from warren.model.services import Secret
from warren.state.commands import PutNodeSpec, RemoveNode
from warren.testing.builders import NOON, a_node

from tests.unit.manager.manager_kit import BOTH, M1, a_cluster_state, a_kit
from tests.unit.worker.virtual_time import in_virtual_time

NOBODY = NodeCredentials(ca_certificate="", certificate="", key=Secret(""))


@pytest.mark.parametrize(
    ("refusal", "times"),
    [
        (Unavailable("no leader"), [0, 0.5, 1.5, 3.5, 5.5, 7.5]),
        (PermissionDenied("it was removed"), [0, 0.5, 1.5, 3.5, 7.5, 15.5]),
    ],
)
@in_virtual_time
async def test_a_removed_manager_backs_off_and_others_retry_soon(
    monkeypatch: pytest.MonkeyPatch, refusal: WarrenError, times: list[float]
) -> None:
    asked: list[float] = []

    async def ask(*_: object) -> WarrenError | None:
        asked.append(asyncio.get_running_loop().time())
        return refusal if len(asked) < 6 else None

    monkeypatch.setattr(log_membership, "_request_membership", ask)
    async with a_kit() as kit:
        kit.log.follow(None)
        assert await log_membership.join_log(kit.context, lambda: NOBODY)

    assert asked == times


async def test_a_manager_demoted_while_offline_stops_asking(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    async def ask(*_: object) -> WarrenError | None:
        return PermissionDenied("m1 is a worker")

    monkeypatch.setattr(log_membership, "_request_membership", ask)
    async with a_kit() as kit:
        kit.log.follow(None)
        context = replace(kit.context, config=Config(state_dir=tmp_path))
        node_files.write_membership(
            context.config, replace(context.membership, roles=(NodeRole.WORKER,))
        )

        assert not await log_membership.join_log(context, lambda: NOBODY)


@in_virtual_time
async def test_a_manager_that_is_missing_from_the_state_is_not_demoted(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def ask(*_: object) -> WarrenError | None:
        return PermissionDenied("m1 is not a node of this cluster")

    monkeypatch.setattr(log_membership, "_request_membership", ask)
    async with a_kit(a_cluster_state(nodes=[M1, a_node("m2", roles=BOTH)])) as kit:
        waiting = asyncio.create_task(log_membership.wait_demoted(kit.context, lambda: NOBODY))
        await asyncio.sleep(1)

        await kit.context.store.commit(RemoveNode(node_id="m1", now=NOON))
        await asyncio.sleep(60)

        assert not waiting.done()
        waiting.cancel()


@in_virtual_time
async def test_a_manager_that_learns_that_it_was_demoted_once_stays(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    refusal: WarrenError | None = None

    async def ask(*_: object) -> WarrenError | None:
        return refusal

    monkeypatch.setattr(log_membership, "_request_membership", ask)
    async with a_kit() as kit:
        context = kit.context
        waiting = asyncio.create_task(log_membership.wait_demoted(context, lambda: NOBODY))

        for roles in ((NodeRole.WORKER,), BOTH, (NodeRole.WORKER,)):
            node = kit.state.nodes["m1"]
            spec = replace(node.spec, roles=roles)
            await context.store.commit(
                PutNodeSpec(node_id="m1", spec=spec, expected_version=node.version)
            )
            await asyncio.sleep(5)
            assert not waiting.done()

        refusal = PermissionDenied("m1 is a worker")
        await asyncio.wait_for(waiting, 5)
