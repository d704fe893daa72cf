"""Gathers what a manager knows in addition to the replicated state, and lists the problems."""

from collections.abc import Awaitable, Callable
from dataclasses import replace

from warren.api import convert, methods, warren_pb2
from warren.api.methods import Method
from warren.bootstrap import node_files
from warren.core.problems import report
from warren.core.problems.control_plane import ManagerFacts
from warren.core.problems.problem import Problem
from warren.manager import time_slices
from warren.manager.authorization import ROOT, ApiCaller
from warren.manager.context import ManagerContext, cluster_of
from warren.model.errors import DeadlineExceeded, Unavailable
from warren.model.views import ClusterView
from warren.pki import certificates
from warren.store.watch import wait_until

LEADER_TIMEOUT = 3.0
"""The seconds that the leader has to report on the managers."""

Handle = Callable[[Method, bytes, ApiCaller, float], Awaitable[bytes]]
"""The type of `Router.handle`."""


async def problems(context: ManagerContext, handle: Handle) -> tuple[Problem, ...]:
    """Returns the current problems. With a leader, they reflect all acknowledged writes."""
    facts, store = await gather(context, handle, ROOT), context.store
    await wait_until(
        lambda: store.state.index >= facts.cluster.index, store.changes, timeout=LEADER_TIMEOUT
    )
    state, now = time_slices.detached(store.state), context.now()
    return await context.plan_executor.run(
        lambda: report.find(state, facts, now), len(state.tasks) + len(state.services)
    )


async def gather(context: ManagerContext, handle: Handle, caller: ApiCaller) -> ManagerFacts:
    """Returns the facts, with the leader's view of the cluster if the leader responds."""

    async def cluster(request: warren_pb2.GetClusterRequest) -> ClusterView:
        data = request.SerializeToString()
        answer = await handle(methods.control("GetCluster"), data, caller, LEADER_TIMEOUT)
        return convert.from_message(warren_pb2.ClusterView.FromString(answer), ClusterView)

    state = context.store.state
    facts = ManagerFacts(
        name=context.membership.name,
        cluster=await cluster(warren_pb2.GetClusterRequest(stale=True)),
        store_error=context.store.status.trouble,
        is_locked=context.keyring.is_locked(state.secret_keys),
        ca_expires_at=certificates.valid_until(cluster_of(state).ca_certificate),
        certificate_expires_at=certificates.read_expiry(
            node_files.pki_path(context.config) / "node.crt"
        ),
    )
    if not context.has_leader():
        return replace(facts, leader_problem=context.no_leader_reason())
    try:
        return replace(facts, cluster=await cluster(warren_pb2.GetClusterRequest(members=True)))
    except (Unavailable, DeadlineExceeded) as error:
        return replace(facts, leader_problem=str(error))
