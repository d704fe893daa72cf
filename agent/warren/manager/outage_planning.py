"""Runs outage plans on the leader, for a request or for the warnings of a dry run.

They run in time slices, and one at a time, so that the event loop keeps serving heartbeats.
"""

import asyncio
from functools import partial

from warren.core.admission.findings import Warnings
from warren.core.outage_plans import margin, simulation
from warren.core.outage_plans.effects import ControlPlane
from warren.core.outage_plans.planner import OutagePlanner, WorstEffects
from warren.core.stacks.scopes import StackScope
from warren.manager import planning
from warren.manager.context import ManagerContext, cluster_of
from warren.manager.time_slices import run_sliced
from warren.model.errors import FailedPrecondition, NotFound
from warren.model.stores import StoreEngine
from warren.state.cluster import ClusterState
from warren.state.commands import Command

MARGIN_TIMEOUT = 6.0
"""The seconds that a dry run may spend on outages. Clients wait for ten by default."""


async def control_plane(context: ManagerContext) -> ControlPlane:
    """Returns what this manager knows about the other managers and about etcd."""
    store, managers = context.store, context.manager_set()
    has_etcd = store.status.engine is StoreEngine.ETCD
    return ControlPlane(
        unreachable=managers.voters - managers.reachable,
        joining=frozenset(node.id for node in store.state.managers()) - managers.voters,
        etcd=(await store.metrics()).etcd if has_etcd else None,
    )


async def planner_for(
    context: ManagerContext, state: ClusterState, control: ControlPlane
) -> OutagePlanner:
    """Returns a planner for a copy of the state. The caller holds `context.outage_plan`."""
    now, state = context.now(), planning.fork_state(state)
    if simulation.proceeding_rollouts(state):
        finish = partial(simulation.finish_rollouts, state, now)
        state = await context.plan_executor.run(finish, len(state.tasks))
    return await run_sliced(OutagePlanner.of(state, control, now))


async def margin_warnings(
    context: ManagerContext, state: ClusterState, command: Command, scope: StackScope | None
) -> Warnings:
    """Returns a warning for each outage in `survive_loss_of` that the command makes worse."""
    change = margin.Change.of(state, command, context.now())
    if change is None:
        return {}
    try:
        async with asyncio.timeout(MARGIN_TIMEOUT), context.outage_plan:
            return change.warnings(await _new_effects(context, state, change), scope)
    except (NotFound, FailedPrecondition) as error:
        return change.unchecked(str(error))
    except TimeoutError:
        return change.unchecked(f"that takes over {MARGIN_TIMEOUT:g}s; run warren plan outage")


async def _new_effects(
    context: ManagerContext, state: ClusterState, change: margin.Change
) -> WorstEffects:
    domains, control = change.domains(change.after), await control_plane(context)
    planner = await planner_for(context, change.after, control)
    effects = await run_sliced(planner.lasting_effects(domains))
    if not effects or cluster_of(state).spec.survive_loss_of != change.domain:
        return effects
    planner = await planner_for(context, state, control)
    return await run_sliced(planner.without_known(change.domains(state), effects))
