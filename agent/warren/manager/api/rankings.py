"""Writes, gets, lists and deletes rankings.

A ranking is written at most once a second. An earlier write waits for its turn instead of failing,
so that a playbook may write twice in a row, and a program in a tight loop is slowed down.
"""

import asyncio
from collections import Counter
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import replace
from functools import partial

from warren.api import convert, warren_pb2
from warren.core.placement import rankings
from warren.core.plans import rankings as ranking_plans
from warren.core.specs import ranking_specs
from warren.manager import planning
from warren.manager.api.kind_api import KindApi
from warren.manager.api.writes import WriteIntent, WriteOptions, execute_write, lease_of
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.model import kinds
from warren.model.errors import FailedPrecondition
from warren.model.rankings import WRITE_INTERVAL, RankingApplied, RankingSpec
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import PutRanking, RemoveRanking

WAITING_MAX = 5
"""The number of writes of one ranking that may be in progress. Further ones are refused."""

_Written = tuple[ClusterState, PutRanking, int]
"""The state that a write was decided on, its command, and its log index."""


class RankingsApi(KindApi):
    """Handles the ranking RPCs."""

    kind = kinds.RANKING
    get_ranking = KindApi.get
    list_rankings = KindApi.list_all

    def __init__(self, context: ManagerContext) -> None:
        super().__init__(context)
        self._locks: dict[str, asyncio.Lock] = {}
        self._writers: Counter[str] = Counter()

    async def apply_ranking(
        self, request: warren_pb2.ApplyRankingRequest, caller: ApiCaller
    ) -> warren_pb2.RankingApplied:
        given = convert.from_message(request.spec, RankingSpec)
        ranking_specs.check_given(given, request.fields)
        options = replace(WriteOptions.of(request, caller), lease=lease_of(request))

        def decide(state: ClusterState, options: WriteOptions) -> WriteIntent[_Written]:
            version = options.require_stored(
                state.rankings.get(given.name), f"ranking {given.name}"
            )
            command = PutRanking(
                spec=ranking_specs.merge(state, given, request.fields),
                expected_version=options.expected_version or version,
                by=caller.name,
                now=self._context.now(),
            )
            return WriteIntent(
                command=command,
                version=version,
                respond=lambda _, index: (state, command, index),
                summary="" if version else f"ranking {given.name} created",
            )

        if options.dry_run:
            return await self._response(*await execute_write(self._context, options, decide))
        async with self._turn(given.name):
            written = await execute_write(self._context, options, decide)
        return await self._response(*written)

    async def delete_ranking(
        self, request: warren_pb2.DeleteRankingRequest, caller: ApiCaller
    ) -> warren_pb2.RankingDeleted:
        name = request.name
        remove = RemoveRanking(name=name, expected_version=request.expected_version)

        def decide(
            state: ClusterState, options: WriteOptions
        ) -> WriteIntent[tuple[bool, ClusterState]]:
            stored = state.rankings.get(name)
            if stored is not None:
                options.require_version(stored.version, f"ranking {name}")
            return WriteIntent(
                command=remove if stored is not None else None,
                version=stored.version if stored is not None else state.index,
                respond=lambda changed, _: (changed, state),
                summary=f"ranking {name} removed",
            )

        options = WriteOptions.of(request, caller)
        changed, state = await execute_write(self._context, options, decide)
        if not changed:
            return warren_pb2.RankingDeleted()
        after, _ = apply(planning.fork_state(state), remove)
        specs = (after.services[each].spec for each in sorted(after.ranked().get(name, ())))
        return warren_pb2.RankingDeleted(
            changed=True,
            plan=await self._plan(after, name),
            warnings=[line for spec in specs for line in rankings.named_warnings(after, spec)],
        )

    @asynccontextmanager
    async def _turn(self, name: str) -> AsyncIterator[None]:
        """Waits for the earlier writes of the ranking, and until a second after the last one."""
        if self._writers[name] >= WAITING_MAX:
            raise FailedPrecondition(
                f"ranking {name} can be written once a second, and {WAITING_MAX} writes are "
                "already waiting; use one writer for each ranking"
            )
        self._writers[name] += 1
        try:
            async with self._locks.setdefault(name, asyncio.Lock()):
                if stored := self._context.store.state.rankings.get(name):
                    left = stored.written_at + WRITE_INTERVAL - self._context.now()
                    # An earlier leader's clock may have been ahead.
                    await asyncio.sleep(min(left, WRITE_INTERVAL).total_seconds())
                yield
        finally:
            self._writers[name] -= 1
            if not self._writers[name]:
                del self._writers[name], self._locks[name]

    async def _response(
        self, state: ClusterState, command: PutRanking, index: int
    ) -> warren_pb2.RankingApplied:
        name, stored = command.spec.name, state.rankings.get(command.spec.name)
        before = stored.spec if stored is not None else None
        after, _ = apply(planning.fork_state(state), command)
        changed = bool(rankings.changed_names(state, after))
        version = index if changed or stored is None else stored.version
        view = replace(rankings.view(after, name), version=version)
        response = RankingApplied(
            changed=changed,
            before=before,
            after=command.spec,
            view=view,
            changes=ranking_specs.changes(stored, command.spec),
            version=version,
            plan=await self._plan(after, name) if changed else (),
            warnings=view.warnings,
        )
        message: warren_pb2.RankingApplied = convert.to_message(response)
        return message

    async def _plan(self, after: ClusterState, name: str) -> tuple[str, ...]:
        plan = partial(ranking_plans.lines, after, name, self._context.now())
        size = len(ranking_plans.waiting_tasks(after, name))
        return await self._context.plan_executor.run(plan, size)

    def viewer(self, state: ClusterState) -> Callable[[str], object]:
        return partial(rankings.view, state)
