"""Measures outage plans in a large cluster: `python -m tests.bench.outage_plans [NODES]`.

Calls pass through the real handlers, with a log in memory. Each node has 30 tasks, in services of
1 to 30 replicas. They reserve memory, a third is spread over five zones, and some have a volume.
"""

import asyncio
import logging
import sys
import time
from collections.abc import Awaitable, Callable
from dataclasses import replace
from itertools import count, cycle
from statistics import median

from warren.api import convert, warren_pb2
from warren.core.base import decisions
from warren.core.outage_plans.simulation import SettledCluster
from warren.manager.api.outage_plans import OutagePlansApi
from warren.manager.api.services import ServicesApi
from warren.manager.authorization import ROOT
from warren.model import manifest
from warren.state import maps
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import PutService
from warren.store.log import LogMember
from warren.store.raft import gc_tuning
from warren.testing.builders import GIB, NOON, a_node, a_state, a_volume

from tests.bench import targets
from tests.unit.manager.manager_kit import BOTH, a_kit

TASKS_PER_NODE, ROUNDS = 30, 5


def a_large_state(node_count: int) -> ClusterState:
    nodes = [
        a_node(f"w{n}", labels={"zone": f"z{n % 5}"}, cpus=16, memory=16 * GIB)
        for n in range(1, node_count + 1)
    ]
    nodes[:3] = [replace(each, spec=replace(each.spec, roles=BOTH)) for each in nodes[:3]]
    volumes = [a_volume(f"s{number}") for number in range(0, 3 * node_count, 30)]
    state, left = a_state(nodes=nodes, volumes=volumes), TASKS_PER_NODE * node_count
    for number, size in zip(count(), cycle((1, 3, 5, 10, 11, 30))):
        if not left:
            break
        data = _service(f"s{number}", min(size, left))
        data["placement"] = {"spread": ["node.labels.zone"] if number % 3 == 1 else []}
        if f"s{number}" in state.volumes:
            data["mounts"] = [{"source": f"s{number}", "target": "/data"}]
        state, _ = apply(
            state, PutService(spec=manifest.parse_service(data)[0], expected_version=0, now=NOON)
        )
        left -= data["replicas"]
    state = decisions.complete(SettledCluster.of(state, NOON)).state
    assert sum(task.ready for task in state.tasks.values()) == TASKS_PER_NODE * node_count
    return replace(state, tasks=maps.bucketed_if_large(dict(state.tasks)))


def _service(name: str, replicas: int) -> dict:
    resources = {"reservations": {"memory": "256MiB", "cpus": 0.25}}
    return {"name": name, "image": "web:1", "replicas": replicas, "resources": resources}


async def measure(call: Callable[[], Awaitable[object]]) -> tuple[float, float]:
    """Returns the median seconds of a call, and the longest hold of the event loop in ms."""
    times, longest = [], 0.0
    for _ in range(ROUNDS):
        began, task = time.perf_counter(), asyncio.ensure_future(call())
        while not task.done():
            turn = time.perf_counter()
            await asyncio.sleep(0)
            longest = max(longest, time.perf_counter() - turn)
        task.result()
        times.append(time.perf_counter() - began)
    return median(times), longest * 1000


async def main(node_count: int) -> None:
    logging.disable(logging.WARNING)
    state = a_large_state(node_count)
    spec = replace(state.cluster.spec, survive_loss_of="node")
    state = replace(state, cluster=replace(state.cluster, spec=spec))
    gc_tuning.enable_short_collections()
    async with a_kit(state) as kit:
        members = (LogMember(node_id=each.id, address=each.id) for each in state.managers())
        kit.log.set_members(*members)
        plans, services = OutagePlansApi(kit.context), ServicesApi(kit.context)
        given, fields = manifest.parse_service(_service("new", 10))
        change = warren_pb2.ApplyServiceRequest(
            spec=convert.to_message(given), fields=fields, dry_run=True
        )
        nodes, zones = (warren_pb2.PlanOutageRequest(each=each) for each in ("node", "zone"))
        outages = (await plans.plan_outage(nodes, ROOT)).outages
        assert all("quorum" in each.intact for each in outages)
        is_target = node_count == 100
        for title, call, most in (
            ("each node", lambda: plans.plan_outage(nodes, ROOT), 2 if is_target else None),
            ("each of 5 zones", lambda: plans.plan_outage(zones, ROOT), None),
            ("each node, in a dry run", lambda: services.apply_service(change, ROOT), None),
        ):
            seconds, held = await measure(call)
            targets.report(f"Outages of {title}, {node_count} nodes", seconds, most, "s")
            targets.report("  the longest hold of the event loop", held, 100, "ms")
    print()


if __name__ == "__main__":
    asyncio.run(main(int(sys.argv[1]) if sys.argv[1:] else 100))
