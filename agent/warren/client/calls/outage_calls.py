"""The `Client` method for outage plans."""

from collections.abc import Sequence

from warren.api import convert, warren_pb2
from warren.client.calls.rpc import RpcCalls
from warren.model.outage_plans import Impact, OutagePlan

_PLANNING_SECONDS = 60.0


class OutageCalls(RpcCalls):
    """Predicts what happens if nodes are lost."""

    def plan_outage(
        self,
        nodes: Sequence[str] = (),
        *,
        label: str = "",
        each: str = "",
        fail_on: Impact = Impact.DOWN,
        ignore: Sequence[str] = (),
    ) -> OutagePlan:
        """Plans the loss of `nodes` together, or of those with a `label` such as `zone=a`.

        `each` is `node` or the key of a label, to plan one outage for each of them. The default is
        the cluster's `survive_loss_of`, or `node`. The objects in `ignore` never fail the plan.
        """
        request = warren_pb2.PlanOutageRequest(nodes=nodes, label=label, each=each, ignore=ignore)
        request.threshold = warren_pb2.Impact.Value(f"IMPACT_{fail_on.name}")
        response = self._call("PlanOutage", request, duration=_PLANNING_SECONDS)
        return convert.from_message(response, OutagePlan)
