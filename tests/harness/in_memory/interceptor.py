"""Records calls and injects faults between gRPC and the real router.

It never builds a response. Each call waits until the cluster has reacted to the earlier ones, so a
test sees the same state on a fast machine and on a busy one.
"""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import aclosing
from dataclasses import dataclass, field
from typing import Any

import grpc
from warren.api import status
from warren.manager.rpc.router import Context, Router, abort_with_error
from warren.model.errors import Unavailable


@dataclass(kw_only=True)
class Faults:
    """The faults to inject into the next calls. Tests may change them at any time."""

    unavailable: int = 0
    """The number of calls that fail as if there were no leader."""
    hanging: bool = False
    """True if the calls after those never get a response."""
    broken_streams: int = 0
    """The number of streams that end after their first message, as when the leader dies."""
    unimplemented: set[str] = field(default_factory=set)
    """The methods that are unimplemented, as on a manager of an older release."""
    leader: str = ""
    """The endpoint that unary responses name as the leader, as a follower's do, if set."""


class Interceptor(grpc.GenericRpcHandler):  # type: ignore[type-arg]
    """Serves the methods of a router."""

    def __init__(
        self,
        router: Router,
        faults: Faults,
        calls: list[str],
        settle: Callable[[], Awaitable[None]],
    ) -> None:
        self._router = router
        self._faults = faults
        self._calls = calls
        self._settle = settle
        self._passed: set[object] = set()

    def service(self, handler_call_details: grpc.HandlerCallDetails) -> Any:
        handler: Any = self._router.service(handler_call_details)
        service, _, name = handler_call_details.method.rpartition("/")
        if handler is None or not service.endswith(".Control"):
            return handler
        if name in self._faults.unimplemented:
            return None
        if handler.unary_unary is not None:
            return grpc.unary_unary_rpc_method_handler(self._unary(name, handler.unary_unary))
        if handler.unary_stream is not None:
            return grpc.unary_stream_rpc_method_handler(self._stream(name, handler.unary_stream))
        return grpc.stream_stream_rpc_method_handler(self._stream(name, handler.stream_stream))

    def _unary(self, name: str, handler: Any) -> Any:
        async def serve(request: bytes, context: Context) -> bytes:
            await self._begin(name, context)
            answer = await handler(request, context)
            if self._faults.leader:
                context.set_trailing_metadata(((status.LEADER_KEY, self._faults.leader),))
            return answer

        return serve

    def _stream(self, name: str, handler: Any) -> Any:
        async def serve(request: Any, context: Context) -> AsyncIterator[bytes]:
            await self._begin(name, context)
            async with aclosing(handler(request, context)) as messages:
                async for message in messages:
                    yield message
                    if self._faults.broken_streams:
                        self._faults.broken_streams -= 1
                        return

        return serve

    async def _begin(self, name: str, context: Context) -> None:
        call = _call_id(context)
        # On a busy machine, the client repeats a call that is slow. That is still one call.
        if call is None or call not in self._passed:
            self._calls.append(name)
        if self._faults.unavailable:
            self._faults.unavailable -= 1
            await abort_with_error(context, name, Unavailable("no leader is known"))
        if self._faults.hanging:
            await asyncio.Event().wait()
        self._passed.add(call)
        await self._settle()


def _call_id(context: Context) -> object:
    """Returns the ID that all attempts of a call share, or None."""
    return dict(context.invocation_metadata() or ()).get(status.CALL_KEY)
