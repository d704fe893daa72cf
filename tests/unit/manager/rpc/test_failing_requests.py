"""Tests that an unexpected error in any method is returned as an internal error and does not stop
the manager.
"""

import asyncio
from typing import Any, NoReturn
from unittest.mock import AsyncMock, Mock

import grpc
import pytest
from warren.api import duplex, warren_pb2, warren_pb2_grpc
from warren.api.methods import METHODS, Method
from warren.manager.gateway import identity
from warren.manager.rpc import redirects
from warren.manager.rpc.authorizer import Authorizer
from warren.manager.rpc.router import Router

from tests.unit.manager.gateway.gateway_kit import a_site
from tests.unit.manager.manager_kit import running_manager

ANSWER = "internal error in the manager; see the warren-manager log"


def fail(*_: object) -> NoReturn:
    raise KeyError("a bug")


async def status_of(channel: grpc.aio.Channel, method: Method) -> tuple[grpc.StatusCode, str]:
    call: Any = channel.unary_stream(method.path, None, None)(b"", timeout=10)
    duplex.keep_status(call)
    return await call.code(), await call.details()


async def test_every_method_reports_an_unexpected_error(monkeypatch: pytest.MonkeyPatch) -> None:
    async with running_manager() as manager:
        with monkeypatch.context() as patch:
            patch.setattr(Router, "_admit", fail)
            statuses = {await status_of(manager.channel, method) for method in METHODS}
        control: Any = warren_pb2_grpc.ControlStub(manager.channel)
        await control.GetCluster(warren_pb2.GetClusterRequest())

    assert statuses == {(grpc.StatusCode.INTERNAL, ANSWER)}


async def test_redirecting_a_session_is_not_logged_as_an_error(monkeypatch, caplog) -> None:
    async def redirect(_context, stream) -> None:
        await stream.abort(grpc.StatusCode.FAILED_PRECONDITION, "the leader is m2")

    monkeypatch.setattr(redirects, "require_leadership", redirect)
    monkeypatch.setattr(Authorizer, "precheck", Mock())
    monkeypatch.setattr(Authorizer, "authorize", AsyncMock())
    (session,) = (method for method in METHODS if method.path.endswith("Dispatcher/Session"))

    async with running_manager() as manager:
        status = await status_of(manager.channel, session)

    assert status == (grpc.StatusCode.FAILED_PRECONDITION, "the leader is m2")
    assert "internal error" not in caplog.text


async def test_the_gateway_reports_an_unexpected_error(monkeypatch: pytest.MonkeyPatch) -> None:
    async with a_site() as site:
        with monkeypatch.context() as patch:
            patch.setattr(Router, "handle", fail)
            failed = await site.ask("GET", "/services")
        later = await site.ask("GET", "/services")

    assert (failed.status, failed.body["message"], later.status) == (500, ANSWER, 200)


async def test_a_gateway_that_fails_to_open_is_tried_again(monkeypatch: pytest.MonkeyPatch) -> None:
    tls = identity.tls

    def fail_once(*_: object) -> NoReturn:
        monkeypatch.setattr(identity, "tls", tls)
        fail()

    monkeypatch.setattr(identity, "tls", fail_once)

    async with asyncio.timeout(20), a_site() as site:
        assert (await site.ask("GET", "/services")).status == 200
