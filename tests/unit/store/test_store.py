"""Tests the store with the fake log: commands update the state, and rejections raise errors."""

import asyncio
from collections.abc import AsyncIterator
from dataclasses import fields, replace
from datetime import timedelta

import pytest
from warren.api import convert
from warren.model.admission import AdmissionPolicy, AdmissionPolicySpec
from warren.model.audit import AuditLine
from warren.model.custom_resources import (
    CustomResource,
    CustomResourceDefinition,
    CustomResourceDefinitionSpec,
    CustomResourceSpec,
)
from warren.model.errors import Conflict, DeadlineExceeded, NotFound, Unavailable
from warren.model.identity_providers import UsedToken
from warren.model.image_names import full_name
from warren.model.image_tags import ImageTag, key
from warren.model.notifications import ReceiverStatus
from warren.model.pushed_images import PushedImage
from warren.model.rankings import Ranking, RankingSpec
from warren.model.routes import NamedRoute
from warren.state.cluster import ClusterState
from warren.state.commands import (
    Applied,
    CreateCluster,
    PutService,
    Rejected,
    RemoveJoinToken,
    RemoveService,
)
from warren.store import encryption
from warren.store.store import CHUNK_OBJECTS, Store, snapshot_chunks
from warren.testing.builders import (
    NOON,
    a_certificate,
    a_cluster,
    a_config,
    a_lease,
    a_node,
    a_secret,
    a_service,
    a_spec,
    a_state,
    a_task,
    a_token,
    a_volume,
    an_access,
)
from warren.testing.fake_log import FakeLog
from warren.testing.federation_builders import a_peering, an_import

EMPTY = a_state()
"""An empty cluster at index 100."""
PUT = PutService(spec=a_spec(), expected_version=0, now=NOON)


def snapshot_of(state: ClusterState) -> bytes:
    data: bytes = convert.to_message(state).SerializeToString()
    return data


@pytest.fixture
async def log() -> FakeLog:
    return FakeLog(snapshot=snapshot_of(EMPTY))


@pytest.fixture
async def store(log: FakeLog) -> AsyncIterator[Store]:
    made = Store(log)
    await made.start()
    yield made
    await made.stop()


async def test_a_proposed_command_is_in_the_state_when_its_outcome_is_known(store: Store) -> None:
    outcome = await store.propose(PUT)

    assert outcome == Applied(index=101)
    assert store.state.services["web"].spec == a_spec()


async def test_a_rejection_is_an_outcome_of_propose_and_an_error_of_commit(store: Store) -> None:
    remove = RemoveService(name="web", expected_version=0, now=NOON)

    outcome = await store.propose(remove)

    assert outcome == Rejected(index=101, reason="NotFound", message="service web not found")
    with pytest.raises(NotFound, match="service web not found"):
        await store.commit(remove)
    await store.commit(PUT)
    with pytest.raises(
        Conflict, match="service web was changed concurrently: expected version 0, found 103"
    ):
        await store.commit(PUT)


async def test_a_failed_proposal_changes_nothing(store: Store, log: FakeLog) -> None:
    log.fail_next()
    log.fail_next(outcome_unknown=True)

    with pytest.raises(Unavailable):
        await store.propose(PUT)
    with pytest.raises(DeadlineExceeded):
        await store.propose(PUT)

    assert store.state == EMPTY


async def test_a_change_of_the_state_wakes_waiters(store: Store) -> None:
    waiter = asyncio.create_task(store.changes.wait_newer(store.changes.count))
    await asyncio.sleep(0)

    await store.propose(PUT)

    await waiter
    assert store.state.index == 101


async def test_a_leadership_change_wakes_waiters_too(store: Store, log: FakeLog) -> None:
    waiter = asyncio.create_task(store.changes.wait_newer(store.changes.count))
    await asyncio.sleep(0)

    log.follow("10.86.0.2:7445")

    await waiter
    assert (store.status.leader, store.status.is_leader) == ("10.86.0.2:7445", False)


async def test_a_barrier_requires_leadership(store: Store, log: FakeLog) -> None:
    log.follow(None)

    with pytest.raises(Unavailable):
        await store.barrier()


async def test_the_state_is_the_same_after_a_restart() -> None:
    log = FakeLog()
    store = Store(log)
    await store.start()
    await store.propose(CreateCluster(cluster=a_cluster(), node=a_node("m1")))
    await store.propose(PUT)
    again = Store(FakeLog(entries=tuple(log.entries)))

    await again.start()

    assert again.state == store.state
    await again.stop()


async def test_a_snapshot_holds_the_whole_state() -> None:
    state = a_state(
        nodes=[a_node(f"w{number}") for number in range(CHUNK_OBJECTS + 1)],
        services=[a_service()],
        tasks=[a_task()],
        tokens=[a_token()],
        secrets=[a_secret()],
        configs=[a_config()],
        volumes=[a_volume()],
        accesses=[an_access()],
        leases=[a_lease()],
        routes=[NamedRoute(name="www", host="www.example", service="web")],
        certificates=[a_certificate()],
    )
    state = replace(
        state,
        secret_keys=encryption.new_keys("c1", NOON),
        edge_problems={"shop on w1": "port 80 is taken"},
        receivers={"chat": ReceiverStatus(error="HTTP status 429")},
        used_tokens={"0a": UsedToken(digest="0a", kept_until=NOON)},
        audit=AuditLine(number=1, line="{}"),
        images={"sha256:1": PushedImage(digest="sha256:1", holders=("w1",), pushed_at=NOON)},
        image_tags={
            key("a", "b"): ImageTag(stack="a", image=full_name("b"), digest="", resolved_at=NOON)
        },
        peerings={"west": a_peering()},
        imports={"web": an_import()},
        admission_policies={
            "rule": AdmissionPolicy(
                spec=AdmissionPolicySpec(name="rule"), created_at=NOON, updated_at=NOON
            )
        },
        rankings={"power": Ranking(spec=RankingSpec(name="power"), written_at=NOON)},
        custom_resource_definitions={
            "disk": CustomResourceDefinition(
                spec=CustomResourceDefinitionSpec(name="disk"), created_at=NOON, updated_at=NOON
            )
        },
        custom_resources={
            "disk/a": CustomResource(
                spec=CustomResourceSpec(kind="disk", name="a"), created_at=NOON, updated_at=NOON
            )
        },
    )
    assert [field.name for field in fields(state) if not getattr(state, field.name)] == []
    store = Store(FakeLog(snapshot=b"".join(snapshot_chunks(state))))

    await store.start()

    assert store.state == state
    await store.stop()


async def test_an_invalid_command_is_skipped_deterministically(
    store: Store, log: FakeLog, caplog: pytest.LogCaptureFixture
) -> None:
    outcome = convert.outcome_from_bytes(await log.propose(b"\xff", timedelta(seconds=1)))

    assert outcome == Rejected(index=101, reason="InvalidInput", message="malformed command")
    assert "skipping a command in the log that cannot be applied" in caplog.text
    assert await store.propose(RemoveJoinToken(token_id="x")) == Rejected(
        index=102, reason="NotFound", message="join token x not found"
    )
