"""Tests that a rollback or an abort cannot store a spec that an apply would be refused for."""

from dataclasses import replace

import pytest
from warren.model.dependencies import Dependency
from warren.model.errors import FailedPrecondition
from warren.model.rollouts import RolloutState
from warren.model.services import NetworkMode, Placement, Port
from warren.state.commands import SetRollout
from warren.testing.builders import NOON

from tests.unit.manager.api.test_call_costs import a_cluster, caller_of
from tests.unit.manager.api.test_concurrent_claims import (
    MOUNTS,
    PER_SLOT,
    delay_commits,
    service,
    started,
)
from tests.unit.manager.manager_kit import a_kit

CONFLICTS = {
    "volume": (
        service("a", mounts=MOUNTS),
        service("a", mounts=()),
        service("b", mounts=MOUNTS),
        "volume v0 is not shared, and service b already writes to it",
    ),
    "slot volumes": (
        service("a", **PER_SLOT),
        service("a", mounts=()),
        service("b", **PER_SLOT),
        "service b already writes to the volumes data-<slot>",
    ),
    "replicas": (
        service("a", mounts=MOUNTS),
        service("a", mounts=()),
        service("a", replicas=3),
        "allows only one writer, but the service has 3 replicas",
    ),
    "port": (
        service("a", network_mode=NetworkMode.HOST, ports=(Port(target=8000),)),
        service("a", network_mode=NetworkMode.CLUSTER),
        service("b", ports=(Port(target=80, published=8000),)),
        "is already published by service b",
    ),
    "cycle": (
        service("a", placement=Placement(with_=("b",))),
        service("a", placement=Placement()),
        service("b", depends_on=(Dependency(service="a"),)),
        "forms a cycle: a waits for b waits for a",
    ),
    "alias": (
        service("a", stack="shop", aliases=("db",)),
        service("a", stack="blog"),
        service("b", stack="shop", aliases=("db",)),
        "the name db is already used by service b",
    ),
}


async def complete_rollout(kit):
    live = kit.state.services["a"].live_rollout
    ended = replace(live, state=RolloutState.COMPLETE, ended_at=NOON)
    await kit.context.store.commit(
        SetRollout(service="a", rollout=ended, expected_version=live.version, now=NOON)
    )


@pytest.mark.parametrize("conflict", CONFLICTS)
@pytest.mark.parametrize(
    ("method", "is_live", "dry_run"),
    [
        ("RollBackService", False, False),
        ("RollBackService", False, True),
        ("RollBackService", True, False),
        ("AbortRollout", True, False),
    ],
)
async def test_a_revision_that_is_no_longer_valid_is_not_restored(
    conflict, method, is_live, dry_run
):
    *writes, message = CONFLICTS[conflict]
    async with a_kit(a_cluster()) as kit:
        call = caller_of(kit)
        for name, fields in writes:
            await call(name, **fields)
        if not is_live:
            await complete_rollout(kit)
        before = kit.state

        with pytest.raises(
            FailedPrecondition, match=f"^cannot roll back to revision 1: .*{message}"
        ):
            await call(method, service="a", dry_run=dry_run)

        assert kit.state is before


async def test_a_rollout_that_cannot_be_aborted_can_be_paused():
    async with a_kit(a_cluster()) as kit:
        call = caller_of(kit)
        for name, fields in CONFLICTS["volume"][:3]:
            await call(name, **fields)

        assert (await call("PauseRollout", service="a")).changed


@pytest.mark.parametrize("is_live", [False, True])
async def test_a_rollback_waits_for_a_write_that_takes_its_volume(monkeypatch, is_live):
    first, second, other, message = CONFLICTS["volume"]
    async with a_kit(a_cluster()) as kit:
        call = caller_of(kit)
        for name, fields in (first, second):
            await call(name, **fields)
        if not is_live:
            await complete_rollout(kit)
        delay_commits(kit, monkeypatch)
        accepted = await started(call(other[0], **other[1]))

        with pytest.raises(FailedPrecondition, match=message):
            await call("RollBackService", service="a")

        assert (await accepted).changed
