"""Tests which certificates the leader signs on a session."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from unittest import mock

import pytest
from cryptography import x509
from warren.api import warren_pb2
from warren.manager.workers import identities
from warren.manager.workers.identities import IdentityIssuer
from warren.manager.workers.sessions import Session
from warren.model.errors import Unavailable
from warren.model.features import ALL_FEATURES
from warren.model.nodes import NodeDescription
from warren.model.tasks import DesiredState, Task, TaskState
from warren.pki import certificates
from warren.state.cluster import ClusterState
from warren.state.commands import SetTaskStatus
from warren.testing.builders import a_node, a_task

from tests.unit.manager.identity_kit import a_public_key, a_task_with_proxy, with_identity_ca
from tests.unit.manager.manager_kit import Kit, a_cluster_state, a_kit, outgoing

KEY = a_public_key()


def a_state(*tasks: Task) -> ClusterState:
    return a_cluster_state(nodes=[a_node("w1"), a_node("w2")], tasks=tasks)


@asynccontextmanager
async def issuing(state: ClusterState) -> AsyncIterator[tuple[Kit, IdentityIssuer]]:
    async with a_kit(state) as kit, asyncio.timeout(20), asyncio.TaskGroup() as group:
        issuer = IdentityIssuer(kit.context)
        running = group.create_task(issuer.run())
        yield kit, issuer
        running.cancel()


def a_session(node: str = "w1", features: tuple[str, ...] = ALL_FEATURES) -> Session:
    session = Session(node, node)
    session.description = NodeDescription(features=features)
    return session


def request(issuer: IdentityIssuer, node: str, *tasks: Task, key: str = KEY) -> Session:
    session = a_session(node)
    requests = [warren_pb2.IdentityRequest(task_id=task.id, public_key=key) for task in tasks]
    issuer.request(session, warren_pb2.IdentityRequests(requests=requests))
    return session


async def responses(session: Session, count: int = 1) -> list[warren_pb2.IssuedIdentity]:
    found: list[warren_pb2.IssuedIdentity] = []
    while len(found) < count:
        found += (await outgoing(session)).identities.identities
    return found


async def test_the_first_request_creates_the_ca_which_is_sent_before_the_certificate() -> None:
    task = a_task_with_proxy(desired=DesiredState.STOPPED)
    async with issuing(a_state(task)) as (_, issuer):
        session = request(issuer, "w1", task)

        trust = (await outgoing(session)).identity_trust
        (issued,) = await responses(session)

    assert (issued.task_id, issued.public_key, issued.error) == (task.id, KEY, "")
    assert (trust.step, trust.signer) == (1, certificates.key_id(trust.certificates))
    x509.load_pem_x509_certificate(issued.certificate.encode()).verify_directly_issued_by(
        x509.load_pem_x509_certificate(trust.certificates.encode())
    )


@pytest.mark.parametrize(
    ("task", "error"),
    [
        (a_task_with_proxy(1, "w2"), "the task is not assigned to this node"),
        (a_task_with_proxy(1, ""), "the task is not assigned to this node"),
        (a_task_with_proxy(id="unknown"), "the task is not assigned to this node"),
        (a_task_with_proxy(state=TaskState.LOST), "the task has ended"),
        (a_task(1, "w1"), "the task has neither an identity nor a proxy"),
    ],
)
async def test_other_tasks_get_nothing_and_create_no_ca(task: Task, error: str) -> None:
    state = a_state() if task.id == "unknown" else a_state(task)
    async with issuing(state) as (kit, issuer):
        (issued,) = await responses(request(issuer, "w1", task))

        assert (issued.certificate, issued.error) == ("", error)
        assert kit.state.cluster == state.cluster


async def test_a_task_that_ends_while_its_request_waits_gets_nothing() -> None:
    task = a_task_with_proxy()
    async with a_kit(with_identity_ca(a_state(task))) as kit:
        issuer = IdentityIssuer(kit.context)
        session = request(issuer, "w1", task)
        ended = replace(task.status, state=TaskState.FAILED)
        await kit.context.store.commit(SetTaskStatus(task_id=task.id, status=ended))

        running = asyncio.create_task(issuer.run())
        (issued,) = await responses(session)
        running.cancel()

    assert issued.error == "the task has ended"


async def test_an_invalid_key_fails_only_its_own_request() -> None:
    task = a_task_with_proxy()
    async with issuing(a_state(task)) as (_, issuer):
        bad, good = request(issuer, "w1", task, key="x"), request(issuer, "w1", task)

        errors = [(await responses(session))[0].error for session in (bad, good)]

    assert errors == ["public_key: is not a PEM-encoded public key", ""]


async def test_a_node_with_many_requests_does_not_delay_others_and_writes_no_entry() -> None:
    many = [a_task_with_proxy(slot) for slot in range(1, 201)]
    single = a_task_with_proxy(201, "w2")
    async with issuing(with_identity_ca(a_state(*many, single))) as (kit, issuer):
        index = kit.state.index
        busy, other = request(issuer, "w1", *many), request(issuer, "w2", single)

        with mock.patch.object(Session, "send", autospec=True, side_effect=Session.send) as send:
            issued = await responses(busy, len(many))

        recipients = [
            call.args[0] for call in send.call_args_list if call.args[1].HasField("identities")
        ]
        assert recipients[:3] == [busy, other, busy]
        assert [each.task_id for each in issued if each.certificate] == [t.id for t in many]
        assert kit.state.index == index


async def test_a_failure_to_store_the_ca_is_reported_and_a_later_request_succeeds() -> None:
    task = a_task_with_proxy()
    async with issuing(a_state(task)) as (kit, issuer):
        with mock.patch.object(kit.context.store, "commit", side_effect=Unavailable("no quorum")):
            (first,) = await responses(request(issuer, "w1", task))
        (second,) = await responses(request(issuer, "w1", task))

    assert (first.error, second.error) == ("the identity CA could not be created: no quorum", "")


def test_the_cas_are_sent_once_and_never_to_an_older_agent() -> None:
    state = with_identity_ca(a_state())
    current, older = a_session(), a_session(features=())

    with mock.patch.object(Session, "send", autospec=True) as send:
        for session in (current, current, older):
            identities.send_trust(session, state)

    assert [call.args[0] for call in send.call_args_list] == [current]
