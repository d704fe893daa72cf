"""Handles PlanOutage."""

from warren.api import convert, warren_pb2
from warren.core.outage_plans import domains
from warren.manager import outage_planning
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext, cluster_of
from warren.manager.time_slices import TimeSlicer, run_sliced
from warren.model.outage_plans import Impact
from warren.model.records import replace


class OutagePlansApi:
    """Handles the PlanOutage RPC."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context

    async def plan_outage(
        self, request: warren_pb2.PlanOutageRequest, caller: ApiCaller
    ) -> warren_pb2.OutagePlan:
        context = self._context
        name = warren_pb2.Impact.Name(request.threshold or warren_pb2.IMPACT_DOWN)
        fail_on = Impact[name.removeprefix("IMPACT_")]
        async with context.outage_plan:
            state = await context.store.barrier()
            cluster_of(state)
            chosen = domains.select(
                state, nodes=request.nodes, label=request.label, each=request.each
            )
            control = await outage_planning.control_plane(context)
            planner = await outage_planning.planner_for(context, state, control)
            plan = await run_sliced(planner.plan(state, chosen, fail_on, set(request.ignore)))
        response: warren_pb2.OutagePlan = convert.to_message(replace(plan, outages=()))
        slicer = TimeSlicer()
        for outage in plan.outages:
            response.outages.append(convert.to_message(outage))
            await slicer.checkpoint()
        return response
