"""Handles Rebalance, which previews all task moves or starts the first batch of them.

The client waits for each batch and calls again, so nothing keeps moving after it disconnects.
"""

import logging

from warren.api import convert, warren_pb2
from warren.core.placement import rebalancing
from warren.core.plans import discards
from warren.core.services import moves
from warren.manager import planning
from warren.manager.api import writes
from warren.manager.api.writes import WriteOptions
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.model.errors import InvalidInput
from warren.model.units import format_duration
from warren.model.views import MoveView, Rebalanced
from warren.state.commands import Batch

logger = logging.getLogger(__name__)


class RebalancingApi:
    """Handles the Rebalance RPC."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context

    async def rebalance(
        self, request: warren_pb2.RebalanceRequest, caller: ApiCaller
    ) -> warren_pb2.Rebalanced:
        if request.budget < 0:
            raise InvalidInput("must not be negative", path="budget")
        options = WriteOptions(caller=caller, dry_run=request.dry_run)
        state, now = await writes.state_for(self._context, options), self._context.now()
        budget = request.budget or rebalancing.default_budget(state)
        forked = planning.fork_state(state)
        found = await self._context.plan_executor.run(
            lambda: rebalancing.plan(forked, now, budget), len(state.tasks)
        )
        if not request.dry_run:
            found = moves.first_batch(state, found)
        if found and not request.dry_run:
            commands = moves.commands(found, now, self._context.new_id)
            await writes.commit(self._context, caller, Batch(commands=commands))
            logger.info("%s tasks moved by %s", len(found), caller.name)
        response = Rebalanced(
            warnings=discards.of_tasks(state, (move.task for move in found)),
            budget=budget,
            moves=tuple(
                MoveView(
                    service=move.task.service,
                    task=move.task.name,
                    source=move.source.spec.name,
                    target=move.target.spec.name,
                )
                for move in found
            ),
            waiting=tuple(
                f"{node.spec.name} will receive tasks once it has been ready for "
                f"{format_duration(rebalancing.READY_FOR)}"
                for node in rebalancing.recently_ready_nodes(state, now)
            ),
        )
        message: warren_pb2.Rebalanced = convert.to_message(response)
        return message
