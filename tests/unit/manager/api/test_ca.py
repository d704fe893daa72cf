"""Tests CA rotation with a node and users on a real server."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from warren.api import channels, convert, warren_pb2
from warren.client import client, contexts, issuing, rotations
from warren.manager.context import cluster_of
from warren.model.accesses import AccessRole
from warren.model.clusters import CaTrust
from warren.model.errors import FailedPrecondition, Unavailable
from warren.state.commands import AddNode
from warren.testing.builders import a_node
from warren.worker import certificates

from tests.unit.manager.manager_kit import (
    BOTH,
    PORTS,
    RunningManager,
    ScriptedWorker,
    an_address,
    running_manager,
)

TIMEOUT = timedelta(seconds=20)


@pytest.fixture
async def running(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> AsyncIterator[RunningManager]:
    monkeypatch.setenv("WARREN_CONFIG_DIR", str(tmp_path))
    async with running_manager(an_address(), PORTS) as manager:
        yield manager


@asynccontextmanager
async def following(manager: RunningManager) -> AsyncIterator[None]:
    """Runs the part of the node's worker that handles certificates."""
    worker = ScriptedWorker(manager, manager.context.membership.node_id)
    worker.say(hello=warren_pb2.Hello(follows_ca=True))
    files = certificates.files(manager.context.config.state_dir)
    renewal = certificates.CertificateRenewer(
        files,
        connect=lambda: channels.for_worker(
            f"{an_address()}:{PORTS[0]}", files.channel_credentials()
        ),
        now=lambda: datetime.now(UTC),
        roles=BOTH,
        certified=lambda _: None,
        ca_followed=lambda step: worker.say(ca_followed=warren_pb2.CaFollowed(step=step)),
    )

    async def listen() -> None:
        while True:
            message = await worker.hears()
            if message.WhichOneof("message") == "ca_trust":
                renewal.trust(convert.from_message(message.ca_trust, CaTrust))

    async with asyncio.TaskGroup() as group:
        parts = [group.create_task(listen()), group.create_task(renewal.run())]
        await worker.hears_assignment()
        yield
        for part in parts:
            part.cancel()


def issue(manager: RunningManager, *names: str) -> None:
    """Creates a context for each user, as root on the Unix socket."""
    socket = f"unix://{manager.context.config.socket_path}"
    with client.connect(endpoints=[socket]) as root:
        for name in names:
            context = issuing.issue(root, name, role=AccessRole.OPERATOR, valid=timedelta(days=30))
            contexts.save(name, context)


def use(name: str) -> str:
    """Calls the cluster as the user, and returns the digest of its CA."""
    with client.connect(context=name, timeout=3) as user:
        return user.get_cluster().ca_digest


async def test_users_active_during_a_ca_rotation_keep_access(
    running: RunningManager,
) -> None:
    await asyncio.to_thread(issue, running, "anna", "vera", "ops")
    before = await asyncio.to_thread(use, "anna")

    def replace_ca() -> bool:
        with client.connect(context="ops") as operator:
            assert rotations.replace_ca(operator, overlap=timedelta(days=7), timeout=TIMEOUT)
            assert use("anna") == before
            return rotations.replace_ca(operator, overlap=timedelta(), timeout=TIMEOUT)

    async with following(running):
        assert await asyncio.to_thread(replace_ca)
        after = [await asyncio.to_thread(use, name) for name in ("anna", "ops", "anna")]
        with pytest.raises(Unavailable, match="certificate"):
            await asyncio.to_thread(use, "vera")

    assert len({before, *after}) == 2
    assert before not in after


async def test_no_node_is_left_behind(running: RunningManager) -> None:
    await running.context.store.commit(AddNode(node=a_node("w1", number=2)))
    await asyncio.to_thread(issue, running, "ops")

    def replace_ca() -> None:
        with client.connect(context="ops") as operator:
            operator.rotate_ca(overlap=timedelta())

    async with following(running):
        with pytest.raises(FailedPrecondition, match="not connected: w1"):
            await asyncio.to_thread(replace_ca)
        old = ScriptedWorker(running, "w1")
        old.say(hello=warren_pb2.Hello())
        await old.hears_assignment()
        with pytest.raises(
            FailedPrecondition, match="older release of Warren: w1; upgrade them first"
        ):
            await asyncio.to_thread(replace_ca)
        old.leave()

    assert cluster_of(running.context.store.state).ca_rotation is None
