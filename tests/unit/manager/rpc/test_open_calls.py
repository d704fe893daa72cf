"""Tests that the calls in progress end with their credential, for every method of the API."""

import asyncio
from collections.abc import AsyncIterator, Callable, Iterable
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from datetime import timedelta
from typing import Any

import grpc
import pytest
from warren.api import channels, methods, warren_pb2
from warren.manager import handlers
from warren.manager.api.accesses import AccessesApi
from warren.manager.authorization import ROOT
from warren.model.accesses import Access, AccessRole
from warren.pki import certificates
from warren.state.commands import Command, PutAccess, RemoveAccess

from tests.unit.manager.gateway.terminal_kit import TIMEOUT, until
from tests.unit.manager.manager_kit import PORTS, RunningManager, an_address, running_manager

SCHEMAS = warren_pb2.DESCRIPTOR.services_by_name["Control"].methods_by_name
METHODS = [
    each for each in methods.METHODS if each.service == "Control" and "operator" in each.callers
]
LARGE = warren_pb2.BackupPart(data=bytes(2**16))
DAY = timedelta(days=1)


class EndlessHandlers:
    """Stands in for every handler. None of them ever finishes."""

    def __init__(self, *, floods: bool) -> None:
        self.running: set[str] = set()
        self._floods = floods

    def find(self, name: str, _apis: Iterable[object]) -> Any:
        async def unary(*_: object) -> None:
            self.running.add(name)
            try:
                await asyncio.Event().wait()
            finally:
                self.running.remove(name)

        async def stream(*_: object) -> AsyncIterator[object]:
            self.running.add(name)
            try:
                while self._floods:
                    yield LARGE.SerializeToString() if SCHEMAS[name].client_streaming else LARGE
                await asyncio.Event().wait()
            finally:
                self.running.remove(name)

        return stream if name in SCHEMAS and SCHEMAS[name].server_streaming else unary


@asynccontextmanager
async def a_user(running: RunningManager) -> AsyncIterator[tuple[Access, grpc.aio.Channel]]:
    """Yields the credential of the operator anna, and her connection."""
    key = certificates.new_key()
    request = warren_pb2.IssueOperatorCertificateRequest(
        csr=certificates.signing_request(key, "anna"), name="anna"
    )
    issued = await AccessesApi(running.context).issue_operator_certificate(request, ROOT)
    pems = (issued.ca_certificate, key, issued.certificate)
    tls = grpc.ssl_channel_credentials(*(pem.encode() for pem in pems))
    async with channels.for_worker(f"{an_address()}:{PORTS[0]}", tls) as channel:
        yield running.context.store.state.accesses[issued.access], channel


def begin(channel: grpc.aio.Channel, method: methods.Method) -> Any:
    schema = SCHEMAS[method.name]
    if schema.client_streaming:
        return channel.stream_stream(method.path)(iter(()))
    return (channel.unary_stream if schema.server_streaming else channel.unary_unary)(method.path)(
        b""
    )


async def ending_of(call: Any) -> tuple[str, str]:
    """Reads what is left of a call, and returns its status code and message."""
    async with asyncio.timeout(TIMEOUT):
        with suppress(grpc.aio.AioRpcError):
            while hasattr(call, "read") and await call.read() is not grpc.aio.EOF:
                pass
        return (await call.code()).name, await call.details()


@pytest.mark.parametrize(
    ("floods", "change", "code", "message"),
    [
        (False, lambda a: RemoveAccess(access_id=a.id), "PERMISSION_DENIED", "anna was revoked"),
        (True, lambda a: RemoveAccess(access_id=a.id), "PERMISSION_DENIED", "anna was revoked"),
        (
            False,
            lambda a: PutAccess(access=replace(a, expires_at=a.issued_at)),
            "UNAUTHENTICATED",
            "the credential of anna expired on",
        ),
    ],
    ids=["revoked while idle", "revoked while the client does not read", "expired"],
)
async def test_every_call_ends_with_its_credential(
    monkeypatch: pytest.MonkeyPatch,
    floods: bool,
    change: Callable[[Access], Command],
    code: str,
    message: str,
) -> None:
    endless = EndlessHandlers(floods=floods)
    monkeypatch.setattr(handlers, "find_handler", endless.find)
    async with running_manager(an_address(), PORTS) as running, a_user(running) as (anna, channel):
        calls = {method.name: begin(channel, method) for method in METHODS}
        await until(lambda: endless.running == set(calls))

        await running.context.store.commit(change(anna))

        await until(lambda: not endless.running)
        endings = {name: await ending_of(call) for name, call in calls.items()}
    assert {
        name: each for name, each in endings.items() if each[0] != code or message not in each[1]
    } == {}


async def test_a_lower_role_ends_only_what_it_does_not_allow_and_a_renewal_ends_nothing(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    endless = EndlessHandlers(floods=False)
    monkeypatch.setattr(handlers, "find_handler", endless.find)
    streams = [each for each in METHODS if SCHEMAS[each.name].server_streaming]
    allowed = {each.name for each in streams if "viewer" in each.callers}
    async with running_manager(an_address(), PORTS) as running, a_user(running) as (anna, channel):
        calls = {method.name: begin(channel, method) for method in streams}
        await until(lambda: endless.running == set(calls))

        renewed = replace(anna, expires_at=anna.expires_at + DAY, role=AccessRole.VIEWER)
        await running.context.store.commit(PutAccess(access=renewed))

        codes = {(await ending_of(calls[name]))[0] for name in set(calls) - allowed}
        assert (codes, endless.running) == ({"PERMISSION_DENIED"}, allowed)


async def test_a_call_ends_when_the_clock_passes_the_expiry() -> None:
    async with running_manager(an_address(), PORTS) as running, a_user(running) as (anna, channel):
        request = warren_pb2.EventsRequest(follow=True).SerializeToString()
        call = channel.unary_stream(methods.control("Events").path)(request)
        await call.read()

        object.__setattr__(running.context, "now", lambda: anna.expires_at)

        assert (await ending_of(call))[0] == "UNAUTHENTICATED"


async def test_users_can_revoke_their_own_credential() -> None:
    async with running_manager(an_address(), PORTS) as running, a_user(running) as (_, channel):
        request = warren_pb2.RevokeAccessRequest(access="anna").SerializeToString()

        answer = await channel.unary_unary(methods.control("RevokeAccess").path)(request)

    assert warren_pb2.RevokeAccessResponse.FromString(answer).revoked == 1
