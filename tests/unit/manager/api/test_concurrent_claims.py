"""Tests that concurrent writes to different objects cannot take the same port, name or volume."""

import asyncio
from dataclasses import replace

import pytest
from warren.api import convert
from warren.manager import time_slices
from warren.model.clusters import ClusterSpec
from warren.model.dependencies import Dependency
from warren.model.errors import DeadlineExceeded, OutcomeUnknown, WarrenError
from warren.model.routes import Route, RouteTls
from warren.model.services import Placement, Port
from warren.model.volumes import MountKind, MountSpec

from tests.unit.manager.api.test_call_costs import HTTP, a_cluster, caller_of, new_service
from tests.unit.manager.manager_kit import a_kit

PUBLISHED = (Port(target=80, published=8000),)
MOUNTS = (MountSpec(type=MountKind.VOLUME, source="v0", target="/data"),)
PER_SLOT = {"stateful": True, "mounts": (MountSpec(source="data", target="/data", per_slot=True),)}
PASSTHROUGH = Route(host="shop.example.com", port="http", tls=RouteTls.PASSTHROUGH)


def service(name, **values):
    request = new_service(name, **values)
    return "ApplyService", {"spec": request.spec, "fields": request.fields}


def declaration(name, *, others=0, **values):
    services = [new_service(name, **values), *(new_service(f"new{n}") for n in range(others))]
    return "ApplyDeclaration", {"services": services}


def gateway_port(port):
    spec = convert.to_message(ClusterSpec(gateway_port=port))
    return "ApplyCluster", {"spec": spec, "fields": ["gateway_port"]}


def delay_commits(kit, monkeypatch):
    """Makes each commit take a while, and returns how many were pending as each one began."""
    propose, pending, counts = kit.log.propose, [], []

    async def delayed(data, *args, **kwargs):
        pending.append(data)
        counts.append(len(pending))
        for _ in range(20):
            await asyncio.sleep(0)
        pending.remove(data)
        return await propose(data, *args, **kwargs)

    monkeypatch.setattr(kit.log, "propose", delayed)
    return counts


def stall_first_commit(kit, monkeypatch, outcome):
    """Keeps the first entry uncommitted until another follows it, and returns an event for it.

    Its proposer waits for the future `outcome`. As in a real log, a barrier does not commit it.
    """
    propose, stalled, appended = kit.log.propose, [], asyncio.Event()

    async def stalling(*args, **kwargs):
        if not appended.is_set():
            stalled.append((args, kwargs))
            appended.set()
            await outcome
        while stalled:
            earlier, options = stalled.pop()
            await propose(*earlier, **options)
        return await propose(*args, **kwargs)

    monkeypatch.setattr(kit.log, "propose", stalling)
    return appended


async def started(call):
    task = asyncio.ensure_future(call)
    await asyncio.sleep(0)
    return task


@pytest.mark.parametrize(
    ("first", "second", "message"),
    [
        (service("a", ports=PUBLISHED), service("b", ports=PUBLISHED), "already published"),
        (service("s0", ports=PUBLISHED), service("s1", ports=PUBLISHED), "already published"),
        (service("a", ports=PUBLISHED), declaration("b", ports=PUBLISHED), "already published"),
        (
            service("a", ports=PUBLISHED),
            declaration("b", others=20, ports=PUBLISHED),
            "already published",
        ),
        (gateway_port(8000), service("b", ports=PUBLISHED), "reserved for the cluster"),
        (
            service("a", stack="shop", aliases=("db",)),
            service("b", stack="shop", aliases=("db",)),
            "already used",
        ),
        (service("a", mounts=MOUNTS), service("b", mounts=MOUNTS), "already writes"),
        (
            service("a", ports=HTTP, routes=(PASSTHROUGH,)),
            service("b", ports=HTTP, routes=(replace(PASSTHROUGH, path="/b", tls=RouteTls.OFF),)),
            "only route of its host",
        ),
        (service("a", **PER_SLOT), service("b", **PER_SLOT), "already writes"),
        (
            service("a", depends_on=(Dependency(service="b"),)),
            service("b", depends_on=(Dependency(service="a"),)),
            "forms a cycle",
        ),
        (
            service("a", placement=Placement(with_=("b",))),
            service("b", placement=Placement(apart_from=("a",))),
            "must be placed with b",
        ),
    ],
    ids=[
        *("port", "update", "declaration", "large", "gateway", "alias", "volume", "passthrough"),
        *("slot volumes", "cycle", "affinity"),
    ],
)
async def test_the_second_of_two_conflicting_writes_is_rejected(
    monkeypatch, first, second, message
):
    monkeypatch.setattr(time_slices, "SLICE_SECONDS", 0)
    async with a_kit(a_cluster()) as kit:
        delay_commits(kit, monkeypatch)
        call = caller_of(kit)
        accepted = await started(call(first[0], **first[1]))

        with pytest.raises(WarrenError, match=message):
            await call(second[0], **second[1])

        assert (await accepted).changed


@pytest.mark.parametrize("error", [asyncio.CancelledError, OutcomeUnknown])
async def test_a_write_keeps_its_claim_if_its_call_ends_before_the_commit(monkeypatch, error):
    async with a_kit(a_cluster()) as kit:
        call, outcome = caller_of(kit), asyncio.Future()
        appended = stall_first_commit(kit, monkeypatch, outcome)
        first = await started(call("ApplyService", **service("a", ports=PUBLISHED)[1]))
        await appended.wait()
        if error is OutcomeUnknown:
            outcome.set_exception(DeadlineExceeded("no quorum"))
        else:
            first.cancel()
        with pytest.raises(error):
            await first

        with pytest.raises(WarrenError, match="already published by service a"):
            await call("ApplyService", **service("b", ports=PUBLISHED)[1])

        entries = len(kit.log.entries)
        await call("ApplyService", **service("c", mounts=MOUNTS)[1])
        assert len(kit.log.entries) == entries + 1


async def test_writes_that_take_nothing_new_are_committed_concurrently(monkeypatch):
    async with a_kit(a_cluster()) as kit:
        call = caller_of(kit)
        await call("ApplyService", **service("a", ports=PUBLISHED)[1])
        counts = delay_commits(kit, monkeypatch)
        writes = [
            service("b", stack="shop"),
            service("a", ports=PUBLISHED, replicas=3),
            service("c"),
        ]

        await asyncio.gather(*(call(method, **fields) for method, fields in writes))

    assert max(counts) == 3
