"""Calls every method as every kind of caller on a real server, and checks the documented table."""

import re
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import grpc
import pytest
from warren.api import channels, duplex, status, warren_pb2
from warren.api.methods import (
    BACKUP,
    DEPLOYER,
    MANAGER,
    METHODS,
    OPERATOR,
    PEER,
    VIEWER,
    WORKER,
    Method,
)
from warren.bootstrap.node_files import NodeCredentials
from warren.manager import authorization
from warren.manager.api import autolock
from warren.manager.api.certificates import node_ca
from warren.manager.authorization import ROOT
from warren.manager.context import cluster_of
from warren.manager.rpc.forwarding import open_channel
from warren.model.peerings import Invitation, PeeringSpec
from warren.pki import certificates
from warren.pki.certificates import ClusterCa
from warren.state.commands import AddNode, PutInvitation, RedeemInvitation
from warren.testing.builders import a_node

from tests.unit.manager.manager_kit import (
    AUTHORITY,
    PORTS,
    RunningManager,
    an_address,
    running_manager,
)

PAGE = Path(__file__).parents[4] / "docs" / "security/model.md"
NOW = datetime.now(UTC)
ALL = {f"{method.service}.{method.name}": method for method in METHODS}
AS_ROOT = authorization.forwarding_metadata(ROOT)


@dataclass(frozen=True, slots=True, kw_only=True)
class Holder:
    """The holder of a certificate. By default, the cluster has just signed it."""

    name: str
    roles: tuple[str, ...]
    access: str = ""
    """The ID of a peer's credential."""
    authority: ClusterCa | None = None
    signed: datetime = NOW
    says: tuple[tuple[str, str], ...] = ()
    """The metadata to send with each call."""


HOLDERS = {
    "viewer": Holder(name="vera", roles=(VIEWER,)),
    "backup": Holder(name="timer", roles=(BACKUP,)),
    "deployer": Holder(name="ci", roles=(DEPLOYER,)),
    "operator": Holder(name="anna", roles=(OPERATOR,)),
    "worker": Holder(name="w1", roles=(WORKER,)),
    "manager": Holder(name="m1", roles=(MANAGER, WORKER)),
    "peer": Holder(name="east", roles=(PEER,), access="current"),
}
"""The callers that have a column in the documented table, besides `nobody`."""

REFUSED = {
    "removed": Holder(name="gone", roles=(MANAGER, WORKER)),
    "removed, vouching for root": Holder(name="gone", roles=(MANAGER, WORKER), says=AS_ROOT),
    "demoted, vouching for root": Holder(name="w1", roles=(MANAGER, WORKER), says=AS_ROOT),
    "removed peer": Holder(name="south", roles=(PEER,), access="current"),
    "replaced peer": Holder(name="east", roles=(PEER,), access="former"),
    "expired": Holder(name="anna", roles=(OPERATOR,), signed=NOW - timedelta(days=4000)),
    "another cluster's": Holder(name="anna", roles=(OPERATOR,), authority=AUTHORITY),
}
"""The callers that may not call any method."""


@pytest.fixture
async def running() -> AsyncIterator[RunningManager]:
    """Yields the leader m1 of a cluster that also has the worker w1 and the peer east."""
    async with running_manager(an_address(), PORTS) as manager:
        await manager.context.store.commit(AddNode(node=a_node("w1", number=2)))
        invitation, spec = Invitation(secret_hash="", expires_at=NOW), PeeringSpec(name="east")
        store = manager.context.store
        invited = await store.commit(
            PutInvitation(spec=spec, invitation=invitation, expected_version=0, now=NOW)
        )
        await store.commit(
            RedeemInvitation(
                name="east", cluster_id="other", access_id="current", expected_version=invited.index
            )
        )
        yield manager


@asynccontextmanager
async def channel_of(manager: RunningManager, holder: Holder) -> AsyncIterator[grpc.aio.Channel]:
    """Opens a channel with the holder's certificate."""
    cluster = cluster_of(manager.context.store.state)
    key = certificates.new_key()
    name = manager.context.membership.node_id if holder.name == "m1" else holder.name
    certificate = certificates.sign_node(
        holder.authority or node_ca(cluster),
        certificates.signing_request(key, name),
        node_id=name,
        name=holder.name,
        roles=holder.roles,
        now=holder.signed,
    )
    if holder.access:
        request = certificates.signing_request(key, name)
        certificate = certificates.sign_peer(
            node_ca(cluster), request, name=name, access_id=holder.access, now=NOW
        )
    credentials = NodeCredentials(
        ca_certificate=cluster.ca_certificate, certificate=certificate, key=key
    )
    async with open_channel(f"{an_address()}:{PORTS[0]}", credentials) as channel:
        yield channel


async def refusals(
    channel: grpc.aio.Channel, says: tuple[tuple[str, str], ...] = ()
) -> dict[str, str]:
    """Returns the rejection message for each method that the caller may not call. A handler's error
    about the empty request does not count as a rejection.
    """
    answers = {
        f"{method.service}.{method.name}": await ask(channel, method, says) for method in METHODS
    }
    return {name: why for name, why in answers.items() if why}


async def an_empty_stream() -> AsyncIterator[bytes]:
    yield b""


async def ask(channel: grpc.aio.Channel, method: Method, says: tuple[tuple[str, str], ...]) -> str:
    schema = warren_pb2.DESCRIPTOR.services_by_name[method.service].methods_by_name[method.name]
    call: Any = (
        channel.stream_stream(method.path, None, None)(an_empty_stream(), metadata=says, timeout=10)
        if schema.client_streaming
        else channel.unary_stream(method.path, None, None)(b"", metadata=says, timeout=10)
    )
    duplex.keep_status(call)
    with suppress(grpc.aio.AioRpcError):
        async for _ in call:
            pass
    code, sentence = await call.code(), await call.details()
    assert code not in (grpc.StatusCode.INTERNAL, grpc.StatusCode.DEADLINE_EXCEEDED), sentence
    if code is grpc.StatusCode.UNAVAILABLE:
        # Either the connection failed, or the caller is no longer trusted as a manager.
        is_answer = status.ERROR_KEY in dict(await call.trailing_metadata() or ())
        return "" if is_answer and "no longer a manager" not in str(sentence) else str(sentence)
    is_refused = code in (grpc.StatusCode.PERMISSION_DENIED, grpc.StatusCode.UNAUTHENTICATED)
    return str(sentence) if is_refused else ""


async def test_permissions_match_the_documented_table(
    running: RunningManager, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(autolock, "CATCH_UP_TIMEOUT", timedelta())
    cluster = cluster_of(running.context.store.state)
    trust = grpc.ssl_channel_credentials(cluster.ca_certificate.encode())
    allowed = {}
    options = (("grpc.ssl_target_name_override", "manager.warren"),)
    async with grpc.aio.secure_channel(f"{an_address()}:{PORTS[1]}", trust, options) as channel:
        allowed["nobody"] = set(ALL) - set(await refusals(channel))
    for kind, holder in HOLDERS.items():
        async with channel_of(running, holder) as channel:
            allowed[kind] = set(ALL) - set(await refusals(channel))

    assert set(ALL) - set(await refusals(running.channel)) == allowed["operator"]
    assert allowed == table()


@pytest.mark.parametrize("method", ["Membership.Join", "Control.ApplyDeclaration"])
async def test_the_join_port_rejects_a_large_message(running: RunningManager, method: str) -> None:
    cluster = cluster_of(running.context.store.state)
    trust = grpc.ssl_channel_credentials(cluster.ca_certificate.encode())
    data = warren_pb2.JoinRequest(csr="x" * 2**16).SerializeToString()

    async with channels.for_manager(f"{an_address()}:{PORTS[1]}", trust) as channel:
        call: Any = channel.unary_unary(ALL[method].path, None, None)(data, timeout=10)
        code, details = await call.code(), await call.details()

    assert code is grpc.StatusCode.RESOURCE_EXHAUSTED
    assert f"larger than max ({len(data)} vs. 65536)" in details


@pytest.mark.parametrize("kind", REFUSED)
async def test_removed_and_unknown_callers_may_call_nothing(
    running: RunningManager, kind: str
) -> None:
    async with channel_of(running, REFUSED[kind]) as channel:
        refused = await refusals(channel, REFUSED[kind].says)

    assert sorted(refused) == sorted(ALL)


def table() -> dict[str, set[str]]:
    """Returns the documented permissions: for each kind of caller, the methods marked `yes`."""
    groups = {
        group: {f"Control.{name}" for cell in cells for name in re.findall(r"`(\w+)`", cell)}
        for group, *cells in zip(*rows("Resource"), strict=True)
    }
    (_, *kinds), *cells = rows("Methods")
    return {
        kind: {
            name
            for names, *answers in cells
            if answers[number] == "yes"
            for name in groups.get(names) or (each.strip(" `") for each in names.split(","))
        }
        for number, kind in enumerate(kinds)
    }


def rows(first_heading: str) -> list[list[str]]:
    """Returns the cells of one table of the page, starting with its headings."""
    text = PAGE.read_text()
    headings, _, *lines = text[text.index(f"| {first_heading} |") :].split("\n\n")[0].splitlines()
    return [[cell.strip() for cell in line.strip("|").split("|")] for line in (headings, *lines)]
