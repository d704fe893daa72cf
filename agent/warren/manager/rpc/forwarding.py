"""Forwards calls to the leader as bytes, authenticated with this node's certificate.

Metadata identifies the original caller, and the leader trusts it because a manager sent it. One
channel to the latest leader stays open; an older channel closes when its last call ends.

A partitioned leader never responds, and its connection appears healthy for seconds. Forwarded calls
are therefore abandoned as soon as this manager learns of a new leader or loses its own quorum.
"""

import asyncio
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from typing import Any, TypeVar

import grpc

from warren.api import channels, convert, duplex, status, warren_pb2, warren_pb2_grpc
from warren.bootstrap.node_files import NodeCredentials
from warren.manager import authorization
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.model.assignments import ManagerAddress
from warren.model.errors import LeaderMoved, OutcomeUnknown, WarrenError
from warren.model.views import MemberView

T = TypeVar("T")

_DEFAULT_TIMEOUT = 30.0
_QUERY_TIMEOUT = 2.0


class Forwarder:
    """Calls the leader's API on behalf of clients."""

    def __init__(self, context: ManagerContext, credentials: Callable[[], NodeCredentials]) -> None:
        """Takes a function for `credentials`, because certificates are renewed at run time."""
        self._context = context
        self._credentials = credentials
        self._link: _Link | None = None

    async def call(
        self, method: str, data: bytes, caller: ApiCaller, timeout: float | None
    ) -> bytes:
        """Forwards a unary call and returns the leader's response."""
        async with self._leader_link() as link:
            call = link.channel.unary_unary(method, None, None)(
                data, timeout=timeout or _DEFAULT_TIMEOUT, metadata=_metadata(caller)
            )
            try:
                return bytes(await self._await_response(link, call))
            finally:
                call.cancel()

    async def stream(
        self, method: str, data: bytes, caller: ApiCaller, timeout: float | None
    ) -> AsyncGenerator[bytes, None]:
        """Forwards a server-streaming call until the client cancels it or the leader changes."""
        async with self._leader_link() as link:
            call = link.channel.unary_stream(method, None, None)(
                data, timeout=timeout, metadata=_metadata(caller)
            )
            responses: AsyncIterator[bytes] = aiter(call)
            try:
                while (
                    response := await self._await_response(link, anext(responses, None))
                ) is not None:
                    yield response
            except OutcomeUnknown as error:
                raise LeaderMoved(error.message) from error
            finally:
                call.cancel()

    async def duplex(
        self, method: str, requests: AsyncIterator[bytes], caller: ApiCaller, timeout: float | None
    ) -> AsyncGenerator[bytes, None]:
        """Forwards a bidirectional streaming call.

        The call survives a leader change while the old leader is reachable, since no other manager
        could take it over.
        """

        async def admitted() -> AsyncIterator[bytes]:
            """Holds requests until the leader accepts the call; earlier writes would hide its
            error.
            """
            if status.SESSION_KEY in (key for key, _ in await call.initial_metadata() or ()):
                async for request in requests:
                    yield request

        async with self._leader_link() as link:
            call: Any = link.channel.stream_stream(method, None, None)(
                admitted(), timeout=timeout, metadata=_metadata(caller)
            )
            duplex.keep_status(call)
            try:
                async for response in call:
                    yield response
            except grpc.aio.AioRpcError as error:
                raise _failure(error) from error
            finally:
                call.cancel()

    async def member(self, manager: ManagerAddress) -> MemberView:
        """Returns the status that a manager reports for itself."""
        request = warren_pb2.GetMemberRequest()
        response = await self.call_manager(manager, "GetMember", request, _QUERY_TIMEOUT)
        return convert.from_message(response, MemberView)

    async def unlock_member(
        self, manager: ManagerAddress, request: warren_pb2.UnlockRequest
    ) -> None:
        """Sends the unlock key to a manager."""
        await self.call_manager(manager, "UnlockMember", request, 2 * _QUERY_TIMEOUT)

    async def close(self) -> None:
        """Closes the connection to the leader."""
        link, self._link = self._link, None
        if link is not None:
            await link.close()

    async def call_manager(
        self, manager: ManagerAddress, method: str, request: Any, timeout: float
    ) -> Any:
        """Calls a method of the service `Managers` on any manager, over a new channel."""
        async with open_channel(self._context.target(manager), self._credentials()) as channel:
            try:
                stub = warren_pb2_grpc.ManagersStub(channel)
                return await getattr(stub, method)(request, timeout=timeout)
            except grpc.aio.AioRpcError as error:
                raise status.error_from_rpc(error) from error

    @asynccontextmanager
    async def _leader_link(self) -> AsyncIterator["_Link"]:
        """Provides the channel to the leader for the duration of one call."""
        leader = self._context.leader()
        if leader is None:
            raise LeaderMoved("no leader is known; try again")
        before, link, credentials = self._link, self._link, self._credentials()
        if link is None or not link.serves(leader, credentials):
            link = self._link = _Link(self._context, leader, credentials)
        link.calls += 1
        try:
            if before is not None and before is not link and not before.calls:
                await before.close()
            yield link
        finally:
            link.calls -= 1
            if link is not self._link and not link.calls:
                await link.close()

    @staticmethod
    async def _await_response(link: "_Link", response: Awaitable[T]) -> T:
        """Returns the leader's response, or raises OutcomeUnknown if the link is abandoned
        first.
        """
        pending = asyncio.ensure_future(response)
        try:
            await asyncio.wait((pending, link.abandoned), return_when=asyncio.FIRST_COMPLETED)
            if pending.done():
                return pending.result()
        except grpc.aio.AioRpcError as error:
            raise _failure(error) from error
        finally:
            pending.cancel()
        raise OutcomeUnknown("the leader changed before it responded")


class _Link:
    """A channel to a leader. `calls` counts the calls in progress on it."""

    def __init__(
        self, context: ManagerContext, leader: ManagerAddress, credentials: NodeCredentials
    ) -> None:
        self.channel = open_channel(context.target(leader), credentials)
        self.abandoned = asyncio.create_task(_wait_abandoned(context, leader))
        self.calls = 0
        self._target = leader, credentials

    def serves(self, leader: ManagerAddress, credentials: NodeCredentials) -> bool:
        """Returns whether the channel can be reused for this leader and these credentials."""
        return self._target == (leader, credentials) and not self.abandoned.done()

    async def close(self) -> None:
        self.abandoned.cancel()
        await self.channel.close(None)


async def _wait_abandoned(context: ManagerContext, leader: ManagerAddress) -> None:
    """Waits until another manager is the leader, or this manager has lost its quorum."""
    waits = [
        asyncio.create_task(context.wait_other_leader(leader)),
        asyncio.create_task(context.wait_isolated()),
    ]
    try:
        await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)
    finally:
        for wait in waits:
            wait.cancel()


def open_channel(api: str, credentials: NodeCredentials) -> grpc.aio.Channel:
    """Opens a channel to a manager of the same cluster."""
    return channels.for_manager(
        api,
        grpc.ssl_channel_credentials(
            credentials.ca_certificate.encode(),
            credentials.key.encode(),
            credentials.certificate.encode(),
        ),
    )


def _failure(error: grpc.aio.AioRpcError) -> WarrenError:
    """Returns the leader's own error, or OutcomeUnknown if the call got no response."""
    if status.is_from_manager(error):
        return status.error_from_rpc(error)
    if error.code() in (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.CANCELLED):
        return OutcomeUnknown("the leader cannot be reached from this manager")
    if error.code() is grpc.StatusCode.DEADLINE_EXCEEDED:
        return OutcomeUnknown("the leader did not respond in time")
    return status.error_from_rpc(error)


def _metadata(caller: ApiCaller) -> tuple[tuple[str, str], ...]:
    claim = authorization.forwarding_metadata(caller)
    if not caller.call:
        return claim
    return (*claim, (status.CALL_KEY, caller.call), (status.ATTEMPT_KEY, str(caller.attempt)))
