"""Adds the plan of `core/plans/actions.py` to the response of a dry run."""

from collections.abc import Callable
from datetime import datetime
from functools import partial
from typing import Any, TypeVar, cast

from warren.core.plans.actions import NewId
from warren.manager import planning
from warren.manager.api.writes import Decide, WriteIntent, WriteOptions, execute_write
from warren.manager.context import ManagerContext
from warren.state.apply import apply
from warren.state.cluster import ClusterState

A = TypeVar("A")

Planner = Callable[[ClusterState, str, datetime, NewId], tuple[str, ...]]
"""A function that plans for the named object, on the state after the action."""


async def execute_planned(
    context: ManagerContext,
    options: WriteOptions,
    decide: Decide[A],
    planner: Planner,
    name: str,
) -> A:
    """Executes a write. In a dry run that changes something, it sets the response's `plan`."""
    decided: list[tuple[ClusterState, WriteIntent[A]]] = []

    def recording(state: ClusterState, options: WriteOptions) -> WriteIntent[A]:
        decided.append((state, decide(state, options)))
        return decided[-1][1]

    response = await execute_write(context, options, recording)
    state, intent = decided[-1]
    if options.dry_run and intent.command is not None:
        after = apply(planning.fork_state(state), intent.command)[0]
        make = partial(planner, after, name, context.now(), context.new_id)
        cast(Any, response).plan.extend(await context.plan_executor.run(make, len(state.tasks)))
    return response
