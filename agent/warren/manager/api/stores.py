"""Handles GetStore and MoveStore, and the calls between managers that a move consists of.

The leader has every manager verify the target, records the attempt in the audit trail, and then
lets `store/movable.py` move the log. A move to etcd needs one copy of the state, which the leader
writes. For a move to Raft, every manager writes its own, so the new log is replicated at once.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Any

from warren.api import convert, warren_pb2
from warren.core.cluster import stores
from warren.core.specs import port_specs
from warren.manager.api import writes
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext, cluster_of
from warren.model.assignments import ManagerAddress
from warren.model.errors import (
    FailedPrecondition,
    InvalidInput,
    Unavailable,
    Unsupported,
    WarrenError,
)
from warren.model.reserved_ports import ETCD
from warren.model.stores import StoreEngine, StoreMoved, StoreView
from warren.state.commands import BeginStoreMove
from warren.store.movable import MovableLog
from warren.store.raft import members
from warren.store.store_pb2 import Move

logger = logging.getLogger(__name__)

CallManager = Callable[[ManagerAddress, str, Any, float], Awaitable[Any]]
"""Calls a method of another manager: (manager, method, request, timeout in seconds)."""

STEP_TIMEOUT = 20.0
"""The seconds that a manager has to verify the target, and again to write its copy."""
_ENGINES = {
    warren_pb2.STORE_ENGINE_RAFT: StoreEngine.RAFT,
    warren_pb2.STORE_ENGINE_ETCD: StoreEngine.ETCD,
}


async def call_unavailable(manager: ManagerAddress, *_call: object) -> None:
    """Raises Unavailable. This is the default for a manager without connections to the others."""
    raise Unavailable(f"{manager.name} was not called")


async def store_view(context: ManagerContext) -> StoreView:
    """Returns the status of this manager's storage engine."""
    status = context.store.status
    view = StoreView(engine=status.engine, manager=context.membership.name, error=status.trouble)
    if status.engine is StoreEngine.RAFT:
        return view
    metrics = await context.store.metrics()
    found = stores.warnings(metrics.etcd) if metrics.etcd is not None and not view.error else ()
    return replace(view, etcd=metrics.etcd, warnings=(*found, *metrics.warnings))


class StoresApi:
    """Handles the RPCs for the storage engine."""

    def __init__(self, context: ManagerContext, call_manager: CallManager) -> None:
        self._context = context
        self._call_manager = call_manager
        self._moving = asyncio.Lock()

    async def get_store(
        self, request: warren_pb2.GetStoreRequest, caller: ApiCaller
    ) -> warren_pb2.StoreView:
        view: warren_pb2.StoreView = convert.to_message(await store_view(self._context))
        return view

    async def move_store(
        self, request: warren_pb2.MoveStoreRequest, caller: ApiCaller
    ) -> warren_pb2.StoreMoved:
        async with self._moving:
            response: warren_pb2.StoreMoved = convert.to_message(await self._move(request, caller))
        return response

    async def get_log_location(
        self, request: warren_pb2.GetLogLocationRequest, caller: ApiCaller
    ) -> warren_pb2.GetLogLocationResponse:
        # Without a state, the router cannot tell whether the caller is still a manager.
        cluster_of(self._context.store.state)
        return warren_pb2.GetLogLocationResponse(location=self._log.location.to_bytes())

    async def check_move(
        self, request: warren_pb2.CheckMoveRequest, caller: ApiCaller
    ) -> warren_pb2.CheckMoveResponse:
        etcd_cluster_id, prefix = await self._log.check(_engine(request.engine))
        return warren_pb2.CheckMoveResponse(etcd_cluster_id=etcd_cluster_id, prefix=prefix)

    async def stage_move(
        self, request: warren_pb2.StageMoveRequest, caller: ApiCaller
    ) -> warren_pb2.StageMoveResponse:
        move, store = Move.FromString(request.move), self._context.store
        while store.state.index < move.state_index:
            await store.changes.wait_newer(store.changes.count)
        await self._log.stage(move)
        return warren_pb2.StageMoveResponse()

    @property
    def _log(self) -> MovableLog:
        if self._context.log is None:
            raise Unsupported("this manager cannot change its storage engine")
        return self._context.log

    async def _move(self, request: warren_pb2.MoveStoreRequest, caller: ApiCaller) -> StoreMoved:
        context, engine = self._context, _engine(request.engine)
        term = context.store.status.term
        await context.store.barrier()
        source = self._log.location
        names = tuple(sorted(each.name for each in context.managers()))
        other = next(each for each in StoreEngine if each is not engine)
        moved = StoreMoved(changed=True, before=other, after=engine, managers=names)
        if source.engine is engine:
            if caller.key() and source.request == caller.key():  # An earlier attempt has moved it.
                return replace(moved, prefix=source.prefix, paused=self._log.last_pause)
            return StoreMoved(changed=False, before=engine, after=engine, prefix=source.prefix)
        etcd_cluster_id, prefix = await self._check_all(request, caller)
        if request.dry_run:
            return replace(moved, prefix=prefix)
        target = source.successor(
            engine, etcd_cluster_id=etcd_cluster_id, prefix=prefix, request=caller.key()
        )
        # Every attempt must advance the state, so this command has no idempotency key.
        await writes.commit(context, caller, BeginStoreMove(engine=engine), key="")
        await self._log.move(target, term, lambda move: self._stage_all(move, engine, caller))
        logger.info("log moved to %s by %s", engine.value, caller.name)
        return replace(moved, prefix=prefix, paused=self._log.last_pause)

    async def _check_all(
        self, request: warren_pb2.MoveStoreRequest, caller: ApiCaller
    ) -> tuple[int, str]:
        context = self._context
        await context.wait_managers_reachable("")
        stores.check_managers(context.store.state, context.manager_set())
        context.store.require_support(BeginStoreMove)
        if _engine(request.engine) is StoreEngine.ETCD:
            port_specs.check_unused(context.store.state, ETCD)
        if trouble := context.store.status.trouble:
            raise FailedPrecondition(trouble)
        check = warren_pb2.CheckMoveRequest(engine=request.engine)
        found = await self._call_all("CheckMove", check, self.check_move(check, caller))
        return stores.common_target(
            {name: (each.etcd_cluster_id, each.prefix) for name, each in found.items()}
        )

    async def _stage_all(self, move: Move, engine: StoreEngine, caller: ApiCaller) -> None:
        managers = {each.node_id for each in self._context.managers()}
        if members.from_bytes(move.configuration).voters != managers:
            raise FailedPrecondition("a manager is being promoted or demoted; try again afterwards")
        if engine is StoreEngine.ETCD:
            await self._log.stage(move)
            return
        request = warren_pb2.StageMoveRequest(move=move.SerializeToString())
        await self._call_all("StageMove", request, self.stage_move(request, caller))

    async def _call_all(self, method: str, request: Any, local: Awaitable[Any]) -> dict[str, Any]:
        """Returns the response of every manager by name. `local` is this manager's call."""
        own = self._context.membership.node_id
        managers = sorted(self._context.managers(), key=lambda each: each.name)
        calls = (
            local
            if each.node_id == own
            else self._call_manager(each, method, request, STEP_TIMEOUT)
            for each in managers
        )
        results = await asyncio.gather(*calls, return_exceptions=True)
        found = dict(zip((each.name for each in managers), results, strict=True))
        for name, result in found.items():
            if isinstance(result, WarrenError):
                raise FailedPrecondition(f"{name}: {result}") from result
            if isinstance(result, BaseException):
                raise result
        return found


def _engine(number: "warren_pb2.StoreEngine.ValueType") -> StoreEngine:
    if number not in _ENGINES:
        raise InvalidInput("must be raft or etcd", path="engine")
    return _ENGINES[number]
