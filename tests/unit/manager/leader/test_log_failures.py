"""Tests that all leader loops retry with backoff while the log rejects every proposal.

The test runs a complete manager in virtual time, with work for each loop.
"""

import asyncio
from collections import Counter
from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from warren.api import convert
from warren.bootstrap import node_files
from warren.bootstrap.node_files import NodeCredentials
from warren.drivers.checks.protocols import ProbeResult
from warren.manager.manager import Manager
from warren.manager.workers.sessions import Session
from warren.model.checks import HttpCheck
from warren.model.errors import Unavailable
from warren.model.rollouts import Analysis, RolloutPhase, Strategy, UpdatePolicy
from warren.model.services import Port, Secret
from warren.model.tasks import TaskState
from warren.model.volumes import Volume
from warren.state.cluster import ClusterState
from warren.state.commands import Batch
from warren.testing.builders import a_node, a_service, a_task, a_volume, an_update

from tests.unit.manager.api.test_secrets import an_apply, apply
from tests.unit.manager.leader.test_reencryptor import rotate
from tests.unit.manager.manager_kit import M1, Kit, a_cluster_state, a_kit
from tests.unit.worker.virtual_time import in_virtual_time


class VolumeDeletingSession(Session):
    """The session of a node that deletes every volume immediately."""

    async def delete_volume(self, volume: Volume, timeout: timedelta) -> None:
        return


class PassingAnalysisRunner:
    async def examine(self, analysis: Analysis, address: str, port: int) -> ProbeResult:
        return ProbeResult(healthy=True)


def a_busy_state() -> ClusterState:
    """Returns a state with a task to create, a blue/green rollout to analyze, and a volume to
    delete.
    """
    policy = UpdatePolicy(strategy=Strategy.BLUE_GREEN, smoke=Analysis(http=HttpCheck()))
    rollout = {"phase": RolloutPhase.TRIAL, "weight": 0, "batch": (1,)}
    web = an_update(update=policy, rollout=rollout, ports=(Port(target=8080),))
    return a_cluster_state(
        nodes=[M1, a_node("w1")],
        services=[web, a_service("new")],
        tasks=[a_task(1, "w1"), a_task(1, "w1", revision=2, address="10.88.1.9")],
        volumes=[replace(a_volume(node="w1"), removing=True)],
    )


@in_virtual_time
async def test_failed_proposals_are_retried_with_backoff(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def inline(function: Any, *args: Any) -> Any:
        return function(*args)

    proposed = Counter[str]()

    async def refuse(command: bytes, *_: object, **__: object) -> bytes:
        read = convert.command_from_bytes(command)
        proposed[type(read.commands[0] if isinstance(read, Batch) else read).__name__] += 1
        raise Unavailable("no quorum")

    nobody = NodeCredentials(ca_certificate="", certificate="", key=Secret(""))
    monkeypatch.setattr(node_files, "read_credentials", lambda _: nobody)
    monkeypatch.setattr(asyncio, "to_thread", inline)
    async with a_kit(a_busy_state()) as kit:
        await apply(kit, an_apply(value=b"x"))
        await rotate(kit)
        monkeypatch.setattr(kit.log, "propose", refuse)

        await _lead(kit, 120)

    loops = {"SetServiceVip", "SetTaskStatus", "RecordAnalysis", "ResealSecrets", "ForgetVolume"}
    assert proposed.keys() == loops
    assert min(proposed.values()) >= 5
    assert max(proposed.values()) <= 30


async def _lead(kit: Kit, seconds: float) -> None:
    manager, stop = Manager(kit.context, PassingAnalysisRunner()), asyncio.Event()
    manager.dispatcher._sessions.add(VolumeDeletingSession("w1", "w1"))
    running = asyncio.create_task(manager._run_loops(stop, lambda: None))
    await asyncio.sleep(1)
    status = a_task(1, "w1", state=TaskState.FAILED).status
    task_id = next(iter(kit.state.tasks))
    manager.dispatcher._reports.add("w1", {task_id: status})
    await asyncio.sleep(seconds)
    stop.set()
    await running
