"""Routes every RPC: authorizes it, handles or forwards it, and converts errors to gRPC statuses.

A follower forwards bytes, which a newer version may have written. It parses a request only while
some manager is older than itself, to refuse what the leader would drop. A handler takes a request
and its `ApiCaller`, returns or yields messages, and raises `model.errors`.
"""

import asyncio
import logging
import time
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Mapping
from contextlib import aclosing, suppress
from dataclasses import dataclass
from datetime import timedelta
from functools import partial
from hashlib import sha256
from typing import Any, NoReturn

import grpc
from google.protobuf.message import Message

from warren import daemon_log
from warren.api import context_fingerprint, convert, methods, request_versions, status, warren_pb2
from warren.api.methods import Method
from warren.manager import authorization, request_rules
from warren.manager.authorization import ROOT, ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.rpc import retry_policy
from warren.manager.rpc.access_marks import AccessMark
from warren.manager.rpc.anonymous_calls import AnonymousCalls
from warren.manager.rpc.authorizer import Authorizer
from warren.manager.rpc.call_results import CallResults
from warren.manager.rpc.forwarding import Forwarder
from warren.manager.rpc.open_calls import OpenCalls
from warren.model.errors import LeaderMoved, NotFound, OutcomeUnknown, Unavailable, WarrenError
from warren.model.records import replace
from warren.model.views import ClusterView
from warren.state.cluster import ClusterState
from warren.state.versions import COMMANDS_VERSION

logger = logging.getLogger(__name__)

LEADER_TIMEOUT = timedelta(seconds=4)
"""The time that a call waits for an election before it fails as Unavailable."""

_UNARY_GRACE = 1.0
"""The seconds in which a unary call may finish after its caller has lost access. The call itself
may be the revocation.
"""
_RETRY_DELAY = 0.05
"""The seconds between attempts, unless the state changes sooner."""
_DEADLINE_MARGIN = 0.2
"""The seconds before the client's deadline at which retries stop, so that it gets the reason."""

_GET_CLUSTER = methods.control("GetCluster")

Context = grpc.aio.ServicerContext[bytes, bytes]


@dataclass(frozen=True, slots=True, kw_only=True)
class RpcHandler:
    """The handler of one RPC method, with its request type and policy."""

    request: type[Message]
    method: Method
    stale: Callable[[bytes], bool] | None = None
    """Returns whether a read request allows the manager's local, possibly stale, state."""
    unary: Callable[[Any, ApiCaller], Awaitable[Message]] | None = None
    stream: Callable[[Any, ApiCaller], AsyncGenerator[Message, None]] | None = None
    duplex: Callable[[AsyncIterator[bytes], ApiCaller], AsyncGenerator[bytes, None]] | None = None
    """The handler for a bidirectional stream of raw messages."""
    session: Callable[[AsyncIterator[bytes], ApiCaller, Context], Awaitable[None]] | None = None
    """The handler for a node's stream, which reads and writes raw messages itself. Exactly one of
    the four handlers is set.
    """


class Router(grpc.GenericRpcHandler):  # type: ignore[type-arg]
    """Dispatches calls to handlers by full method name, such as `/warren.v1.Control/GetNode`."""

    def __init__(
        self, context: ManagerContext, forwarder: Forwarder, handlers: Mapping[str, RpcHandler]
    ) -> None:
        self._context = context
        self._forwarder = forwarder
        self._authorizer = Authorizer(context, self._catch_up)
        self.open_calls = OpenCalls(context)
        self._anonymous = AnonymousCalls(context)
        self._mark = AccessMark(context)
        self._rpc_handlers = handlers
        self._results = CallResults()
        self._grpc_handlers = {
            method: self._grpc_handler(handler) for method, handler in handlers.items()
        }

    def service(
        self, handler_call_details: grpc.HandlerCallDetails
    ) -> "grpc.RpcMethodHandler[bytes, bytes] | None":
        """Returns the gRPC handler for a call."""
        return self._grpc_handlers.get(handler_call_details.method)

    async def authorize(self, method: Method, caller: ApiCaller) -> ApiCaller:
        """Returns the caller with its current roles and stacks.

        Raises PermissionDenied if it may not call `method`, whatever the request.
        """
        self._authorizer.precheck(method, caller)
        return await self._authorizer.authorize(method, caller)

    async def handle(self, method: Method, data: bytes, caller: ApiCaller, timeout: float) -> bytes:
        """Handles a unary call from an authenticated caller that did not arrive over gRPC.

        Raises WarrenError if the call is rejected.
        """
        call = self._call(method, data, caller, timeout)
        if call.handler.stale is not None and call.handler.stale(data):
            return await self._handle_locally(call.handler, data, call.caller)
        return await self._supervised_call(call)

    def handle_stream(
        self, method: Method, data: bytes, caller: ApiCaller, timeout: float | None = None
    ) -> AsyncGenerator[bytes, None]:
        """Handles a streaming call from an authenticated caller that did not arrive over gRPC."""
        return self._supervised_stream(self._call(method, data, caller, timeout))

    def handle_duplex(
        self, method: Method, requests: AsyncIterator[bytes], caller: ApiCaller
    ) -> AsyncGenerator[bytes, None]:
        """Handles a bidirectional stream of an authenticated caller that is not a gRPC client."""
        handler = self._rpc_handlers[method.path]
        caller = self._admit(handler, caller)
        return self.open_calls.stream(method, caller, self._exchange(handler, requests, caller))

    async def read(self, method: Method, caller: ApiCaller, *, stale: bool) -> ClusterState:
        """Authorizes the caller for `method`, and returns the state to build its response from.

        Unless `stale` is set, a follower gets the leader's index and waits to catch up with it.
        """
        self._authorizer.precheck(method, caller)
        if not stale:
            await self._wait_index((await self._cluster(caller)).index)
        return self._authorizer.state_for(method, caller)

    async def _catch_up(self) -> ClusterState:
        """Returns a state with all acknowledged writes. The calls that it allows are supervised."""
        if self._context.is_leader():
            await self._context.store.barrier()
        else:
            await self._wait_index((await self._cluster(ROOT)).index)
        self.open_calls.review()
        return self._context.store.state

    async def _cluster(self, caller: ApiCaller) -> warren_pb2.ClusterView:
        """Returns the leader's view of the cluster."""
        data = warren_pb2.GetClusterRequest().SerializeToString()
        answer = await self.handle(_GET_CLUSTER, data, caller, LEADER_TIMEOUT.total_seconds())
        return warren_pb2.ClusterView.FromString(answer)

    async def _fitted(self, call: "_Call") -> "_Call":
        """Returns the call as all managers understand it, or raises FailedPrecondition."""
        store = self._context.store
        if store.knows(COMMANDS_VERSION) or call.handler.method.service != _GET_CLUSTER.service:
            return call
        request = call.handler.request.FromString(call.data)
        known = max(store.commands_version, request_versions.FIRST_RELEASE)
        # A large declaration takes too long for the event loop.
        if await asyncio.to_thread(request_versions.fits, request, known):
            return call
        # This manager may not have heard from all others yet, so the leader decides.
        cluster = convert.from_message(await self._cluster(call.caller), ClusterView)
        await asyncio.to_thread(
            request_versions.fit, request, request_versions.supported_by(cluster)
        )
        return replace(call, data=request.SerializeToString())

    async def _wait_index(self, index: int) -> None:
        store = self._context.store
        try:
            async with asyncio.timeout(LEADER_TIMEOUT.total_seconds()):
                while store.state.index < index:
                    await store.changes.wait_newer(store.changes.count)
        except TimeoutError as error:
            raise Unavailable(
                "this manager lags too far behind the leader; try another manager"
            ) from error

    def _call(
        self, method: Method, data: bytes, caller: ApiCaller, timeout: float | None
    ) -> "_Call":
        handler = self._rpc_handlers[method.path]
        end = time.monotonic() + timeout if timeout is not None else None
        return _Call(
            handler=handler,
            data=data,
            caller=self._admit(handler, caller),
            time_remaining=lambda: end - time.monotonic() if end is not None else None,
        )

    def _grpc_handler(self, handler: RpcHandler) -> "grpc.RpcMethodHandler[bytes, bytes]":
        if handler.session is not None:
            return grpc.stream_stream_rpc_method_handler(self._session(handler))
        if handler.duplex is not None:
            return grpc.stream_stream_rpc_method_handler(self._duplex(handler))
        if handler.stream is not None:
            return grpc.unary_stream_rpc_method_handler(self._streaming(handler))
        return grpc.unary_unary_rpc_method_handler(self._unary(handler))

    def _unary(self, handler: RpcHandler) -> Any:
        async def serve(data: bytes, context: Context) -> bytes:
            try:
                caller = self._enter(handler, context, data)
                if handler.stale is not None and handler.stale(data):
                    return await self._handle_locally(handler, data, caller)
                answer = await self._supervised_call(
                    _Call(handler, data, caller, context.time_remaining)
                )
                if caller.access and not caller.forwarded:
                    context.set_trailing_metadata(self._trailing_metadata(handler.method))
                return answer
            except Exception as error:  # noqa: BLE001 - every error becomes a status
                return await abort_with_error(context, handler.method.path, error)

        return serve

    def _trailing_metadata(self, method: Method) -> status.Metadata:
        """Returns a user's trailing metadata: the access mark, and the leader if it is
        elsewhere.
        """
        mark = ((context_fingerprint.KEY, self._mark.newest()),)
        leader = self._context.leader() if method.leader and not self._context.is_leader() else None
        return mark if leader is None else (*mark, (status.LEADER_KEY, leader.for_clients))

    async def _supervised_call(self, call: "_Call") -> bytes:
        # The call may be the one that removes the manager that has forwarded it.
        caller = replace(call.caller, via="")
        async with self.open_calls.supervising(call.handler.method, caller, _UNARY_GRACE):
            return await self._call_with_retries(call)

    async def _call_with_retries(self, call: "_Call") -> bytes:
        """Handles or forwards a call, and retries after leader changes within the deadline.

        Only the manager that first received the call retries it.
        """
        call = await self._fitted(call)
        caller, maybe_done = call.caller, False
        retry_deadline = self._retry_deadline(call.time_remaining())
        while True:
            changes = self._context.store.changes.count
            try:
                return await self._attempt(replace(call, caller=caller), retry_deadline)
            except WarrenError as error:
                maybe_done |= isinstance(error, OutcomeUnknown) and call.handler.method.changes
                is_expired = time.monotonic() + _RETRY_DELAY > retry_deadline
                if (
                    is_expired
                    or caller.forwarded
                    or not (call.handler.method.repeatable and retry_policy.is_retryable(error))
                ):
                    raise retry_policy.final_error(error, maybe_done=maybe_done) from error
            caller = replace(caller, attempt=caller.attempt + 1)
            await self._wait_change(changes)

    async def _attempt(self, call: "_Call", retry_deadline: float) -> bytes:
        if await self._should_handle_locally(call.handler, call.caller, retry_deadline):
            try:
                return await self._handle_locally(call.handler, call.data, call.caller)
            except WarrenError as error:
                seen = retry_policy.client_error(error, is_leader=self._context.is_leader())
                raise seen from error
        remaining = call.time_remaining()
        return await self._forwarder.call(
            call.handler.method.path, call.data, call.caller, remaining
        )

    async def _handle_locally(self, handler: RpcHandler, data: bytes, caller: ApiCaller) -> bytes:
        caller = await self._authorizer.authorize(handler.method, caller)
        if not handler.method.changes:
            return await self._handle(handler, data, caller)
        with self._context.write_coalescer.writing():
            if not handler.method.repeatable:
                return await self._handle(handler, data, caller)
            # The client chooses the call ID, so the ID alone must not reveal a result.
            key = handler.method, caller.name, caller.access, caller.call, sha256(data).digest()
            return await self._results.once(key, partial(self._handle, handler, data, caller))

    async def _handle(self, handler: RpcHandler, data: bytes, caller: ApiCaller) -> bytes:
        assert handler.unary is not None
        response = await handler.unary(self._request(handler, data, caller), caller)
        if not _filter(handler, response, caller):
            raise NotFound(f"{handler.method.name} found nothing in the stacks of {caller.name}")
        return response.SerializeToString()

    def _request(self, handler: RpcHandler, data: bytes, caller: ApiCaller) -> Message:
        """Parses a request, and raises PermissionDenied if the caller must not send it."""
        request = handler.request.FromString(data)
        self._authorizer.check_request(handler.method, request, caller)
        return request

    async def _checked(
        self, handler: RpcHandler, requests: AsyncIterator[bytes], caller: ApiCaller
    ) -> AsyncIterator[bytes]:
        """Passes on the messages of a bidirectional stream, whose first one names the target."""
        is_first = True
        async for data in requests:
            if is_first:
                self._request(handler, data, caller)
                is_first = False
            yield data

    def _streaming(self, handler: RpcHandler) -> Any:
        async def serve(data: bytes, context: Context) -> AsyncIterator[bytes]:
            try:
                caller = self._enter(handler, context)
                call = _Call(handler, data, caller, context.time_remaining)
                async with aclosing(self._supervised_stream(call)) as messages:
                    async for message in messages:
                        yield message
            except Exception as error:  # noqa: BLE001 - every error becomes a status
                await abort_with_error(context, handler.method.path, error)

        return serve

    def _supervised_stream(self, call: "_Call") -> AsyncGenerator[bytes, None]:
        return self.open_calls.stream(call.handler.method, call.caller, self._stream(call))

    async def _stream(self, call: "_Call") -> AsyncGenerator[bytes, None]:
        """Handles or forwards a streaming call. A resumable one continues with the next leader."""
        call = await self._fitted(call)
        while True:
            changes = self._context.store.changes.count
            messages = await self._stream_once(call)
            try:
                async with aclosing(messages):
                    async for message in messages:
                        yield message
                return
            except WarrenError as error:
                is_lost = retry_policy.is_retryable(error)
                if not (is_lost and call.handler.method.resumable) or call.caller.forwarded:
                    raise
            await self._wait_change(changes)

    async def _stream_once(self, call: "_Call") -> AsyncGenerator[bytes, None]:
        retry_deadline = self._retry_deadline(call.time_remaining())
        if await self._should_handle_locally(call.handler, call.caller, retry_deadline):
            return self._stream_locally(call)
        remaining = call.time_remaining()
        return self._forwarder.stream(call.handler.method.path, call.data, call.caller, remaining)

    async def _stream_locally(self, call: "_Call") -> AsyncGenerator[bytes, None]:
        assert call.handler.stream is not None
        caller = await self._authorizer.authorize(call.handler.method, call.caller)
        messages = call.handler.stream(self._request(call.handler, call.data, caller), caller)
        try:
            async with aclosing(messages):
                async for message in messages:
                    if _filter(call.handler, message, caller):
                        yield message.SerializeToString()
        except WarrenError as error:
            raise retry_policy.client_error(error, is_leader=self._context.is_leader()) from error

    def _duplex(self, handler: RpcHandler) -> Any:
        """Returns a handler for a bidirectional stream, which cannot restart on another leader."""

        async def serve(requests: AsyncIterator[bytes], context: Context) -> AsyncIterator[bytes]:
            try:
                caller = self._enter(handler, context)
                source = self._exchange(handler, requests, caller, context)
                messages = self.open_calls.stream(handler.method, caller, source)
                async with aclosing(messages):
                    async for message in messages:
                        yield message
            except Exception as error:  # noqa: BLE001 - every error becomes a status
                await abort_with_error(context, handler.method.path, error)

        return serve

    async def _exchange(
        self,
        handler: RpcHandler,
        requests: AsyncIterator[bytes],
        caller: ApiCaller,
        context: Context | None = None,
    ) -> AsyncGenerator[bytes, None]:
        """Yields the responses of the local handler, or those of the leader."""
        assert handler.duplex is not None
        time_remaining = context.time_remaining if context is not None else lambda: None
        retry_deadline = self._retry_deadline(time_remaining())
        if not await self._should_handle_locally(handler, caller, retry_deadline):
            remaining = time_remaining()
            messages = self._forwarder.duplex(handler.method.path, requests, caller, remaining)
        else:
            caller = await self._authorizer.authorize(handler.method, caller)
            if context is not None:
                await context.send_initial_metadata(((status.SESSION_KEY, "open"),))
            if caller.scope is not None:
                requests = self._checked(handler, requests, caller)
            messages = handler.duplex(requests, caller)
        async with aclosing(messages):
            async for message in messages:
                yield message

    def _session(self, handler: RpcHandler) -> Any:
        assert handler.session is not None
        answer = handler.session

        async def serve(requests: AsyncIterator[bytes], context: Context) -> None:
            try:
                caller = self._enter(handler, context)
                await answer(
                    requests, await self._authorizer.authorize(handler.method, caller), context
                )
            except Exception as error:  # noqa: BLE001 - every error becomes a status
                await abort_with_error(context, handler.method.path, error)

        return serve

    async def _wait_change(self, since: int) -> None:
        """Pauses briefly, unless the state has changed since the given count."""
        with suppress(TimeoutError):
            async with asyncio.timeout(_RETRY_DELAY):
                await self._context.store.changes.wait_newer(since)

    def _enter(self, handler: RpcHandler, context: Context, data: bytes = b"") -> ApiCaller:
        # The peer has the form `ipv4:192.0.2.7:50412`, and only its address is kept.
        address = context.peer().rpartition(":")[0].partition(":")[2]
        caller = self._admit(handler, authorization.caller_of(context), address)
        if not caller.roles and not caller.forwarded:
            self._anonymous.admit(handler.method, data, address)
        return caller

    def _admit(self, handler: RpcHandler, caller: ApiCaller, address: str = "") -> ApiCaller:
        self._authorizer.precheck(handler.method, caller, address)
        if not caller.call and handler.method.repeatable:
            return replace(caller, call=self._context.new_call())
        return caller

    @staticmethod
    def _retry_deadline(remaining: float | None) -> float:
        """Returns the time at which retries stop, early enough to report the error."""
        timeout = LEADER_TIMEOUT.total_seconds()
        if remaining is not None:
            timeout = min(timeout, remaining - _DEADLINE_MARGIN)
        return time.monotonic() + timeout

    async def _should_handle_locally(
        self, handler: RpcHandler, caller: ApiCaller, retry_deadline: float
    ) -> bool:
        if not handler.method.leader or self._context.is_leader():
            return True
        if self._context.has_leader() and not caller.forwarded:
            return False
        waits = [
            asyncio.create_task(self._context.wait_leader()),
            asyncio.create_task(self._context.wait_isolated()),
        ]
        timeout = max(0.0, retry_deadline - time.monotonic())
        try:
            await asyncio.wait(waits, timeout=timeout, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for wait in waits:
                wait.cancel()
        if not self._context.has_leader():
            # A partitioned manager fails fast, because another one may be able to reach a quorum.
            raise Unavailable(self._context.no_leader_reason())
        if self._context.is_leader():
            return True
        if caller.forwarded:
            raise LeaderMoved("the leader has changed; try again")
        return False


@dataclass(frozen=True, slots=True)
class _Call:
    """A call as it was received."""

    handler: RpcHandler
    data: bytes
    caller: ApiCaller
    time_remaining: Callable[[], float | None]
    """Returns the seconds until the client's deadline, or None if there is none."""


def _filter(handler: RpcHandler, response: Message, caller: ApiCaller) -> bool:
    """Removes what the caller must not see from a response. Returns False if nothing is left."""
    scope = caller.scope
    return scope is None or request_rules.filter_response(handler.method, response, scope)


async def abort_with_error(
    context: grpc.aio.ServicerContext[Any, Any], method: str, error: Exception
) -> NoReturn:
    """Aborts a call with the status of `error`. An unexpected error is logged as a bug."""
    if isinstance(error, grpc.aio.AbortError):
        raise error  # The handler has already set the status.
    if isinstance(error, WarrenError):
        await context.abort(status.code_of(error), str(error), status.metadata_of(error))
    if not daemon_log.is_lost_caller(error):
        logger.error("%s failed with an internal error", method, exc_info=error)
    await context.abort(grpc.StatusCode.INTERNAL, status.INTERNAL_ERROR)
