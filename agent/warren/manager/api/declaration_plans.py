"""Plans the services of a declaration together, because they compete for the same nodes."""

from collections.abc import Sequence
from functools import partial

from warren.core.plans import service_order, services
from warren.core.plans.services import ServicePlan
from warren.core.specs import assumptions
from warren.manager import planning
from warren.manager.api.services import ApplyResult
from warren.manager.context import ManagerContext
from warren.manager.time_slices import TimeSlicer
from warren.state.cluster import ClusterState
from warren.state.commands import StartRollout


async def plan_together(
    context: ManagerContext,
    after: ClusterState,
    changed: Sequence[ApplyResult],
    removed: Sequence[str],
) -> dict[str, ServicePlan]:
    """Returns the plans of the changed services by name. `after` includes the whole declaration."""
    now, new_id, slicer = context.now(), context.new_id, TimeSlicer()
    by_name = {each.change.spec.name: each for each in changed}
    order = service_order.planning_order(after, [each.change for each in changed])
    state = planning.fork_state(after)
    for name in (each for each in removed if changed and each in after.services):
        await slicer.checkpoint()
        removal = partial(services.simulate, state, name, now, new_id)
        _, state = await context.plan_executor.run(removal, len(state.tasks_of(name)))
    plans = {}
    for name in order:
        await slicer.checkpoint()
        before, change = by_name[name].state, by_name[name].change
        # Only the dry run of a playbook can refer to objects that do not exist.
        state, _ = assumptions.assume_dependencies(state, change.spec, now)
        plan = partial(services.plan_applied, before, state, change, now, new_id)
        size = planning.plan_size(state, change.spec, is_rollout=isinstance(change, StartRollout))
        plans[name], state = await context.plan_executor.run(plan, size)
    return plans
