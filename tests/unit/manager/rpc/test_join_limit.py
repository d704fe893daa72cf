"""Tests the rate limit for callers without a certificate, who all share one address here."""

from collections import Counter
from collections.abc import AsyncIterator, Awaitable
from dataclasses import replace
from typing import Any

import grpc
import pytest
from warren.api import channels, methods, warren_pb2, warren_pb2_grpc
from warren.bootstrap import tokens
from warren.manager import rate_limit
from warren.manager.context import cluster_of

from tests.unit.manager.api.test_membership import a_request
from tests.unit.manager.manager_kit import PORTS, RunningManager, an_address, running_manager

BURST = 5


@pytest.fixture
async def running(monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[RunningManager]:
    monkeypatch.setattr(rate_limit, "BURST", BURST)
    monkeypatch.setattr(rate_limit, "PER_SECOND", 0.001)
    async with running_manager(an_address(), PORTS) as running:
        yield running


@pytest.fixture
async def channel(running: RunningManager) -> AsyncIterator[grpc.aio.Channel]:
    ca = cluster_of(running.context.store.state).ca_certificate
    tls = grpc.ssl_channel_credentials(ca.encode())
    async with channels.for_worker(f"{an_address()}:{PORTS[1]}", tls) as channel:
        yield channel


async def code_of(call: Awaitable[Any]) -> str:
    try:
        await call
    except grpc.aio.AioRpcError as error:
        return error.code().name
    return "OK"


async def test_only_calls_without_a_valid_token_are_limited(
    running: RunningManager, channel: grpc.aio.Channel
) -> None:
    request = warren_pb2.CreateJoinTokenRequest(role=warren_pb2.NODE_ROLE_WORKER)
    token = (await warren_pb2_grpc.ControlStub(running.channel).CreateJoinToken(request)).token
    guess = replace(tokens.parse(token), secret=bytes(32)).text()
    stub = warren_pb2_grpc.MembershipStub(channel)

    async def join(number: int) -> None:
        await stub.GetJoinKey(warren_pb2.GetJoinKeyRequest())
        await stub.Join(a_request(token, f"w{number}", endpoint=f"192.0.2.{number}"))

    guessed = [await code_of(stub.Join(a_request(guess))) for _ in range(BURST + 1)]
    others = [
        await code_of(stub.Join(a_request("nonsense"))),
        await code_of(channel.unary_unary("/warren.v1.Membership/Join")(b"\xff")),
        await code_of(stub.RedeemInvitation(warren_pb2.RedeemInvitationRequest())),
    ]
    joined = [await code_of(join(number)) for number in range(1, 4 * BURST + 1)]

    assert guessed == ["UNAUTHENTICATED"] * BURST + ["UNAVAILABLE"]
    assert others == ["UNAVAILABLE"] * 3
    assert Counter(joined) == {"OK": 4 * BURST}


async def test_a_malformed_request_is_not_logged_as_a_bug(
    channel: grpc.aio.Channel, caplog: pytest.LogCaptureFixture
) -> None:
    open_to_all = [each for each in methods.METHODS if not each.callers]

    codes = {await code_of(channel.unary_unary(each.path)(b"\xff")) for each in open_to_all}

    assert (codes, caplog.messages) == ({"INVALID_ARGUMENT"}, [])
