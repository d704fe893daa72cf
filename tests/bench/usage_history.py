"""Measures the leader's cost of a usage history of 1,000 nodes, and a worker's memory under churn.

Run it with `python -m tests.bench.usage_history`. The nodes respond in the same process with
serialized messages, so the cost of gRPC is not included.
"""

import asyncio
import time
import tracemalloc
from collections.abc import Callable

from warren.api import convert, warren_pb2
from warren.core.usage_history.merging import KEPT_POINTS
from warren.manager.api.usage_history import UsageHistoryApi
from warren.manager.authorization import ROOT
from warren.manager.workers.sessions import Session, Sessions
from warren.model.usage_history import METRICS, STEP
from warren.testing.builders import a_node, a_service, a_task
from warren.worker.metrics.sample_rings import SampleRings

from tests.modules.samples import some_samples
from tests.unit.manager.manager_kit import a_cluster_state, a_kit

NODES = 1000


async def respond(session: Session, samples: Callable[[str], bytes]) -> None:
    """Responds to a session's requests until canceled."""
    while True:
        command = (await session.wait_outgoing()).read_samples
        answer = warren_pb2.SamplesAnswer.FromString(samples(command.keys[0]))
        await session.deliver(command.request_id, answer)


async def measure_leader() -> None:
    """Prints the CPU time of queries. Each node runs five tasks, and three of them run `web`."""
    names = [f"w{number}" for number in range(NODES)]
    tasks = [a_task(slot, names[slot % NODES], service="other") for slot in range(5 * NODES)]
    state = a_cluster_state(
        nodes=[a_node(name) for name in names],
        services=[a_service("web"), a_service("other")],
        tasks=[*tasks, *(a_task(slot, names[slot]) for slot in range(3))],
    )
    full, empty = (
        warren_pb2.SamplesAnswer(samples=convert.to_message(each)).SerializeToString()
        for each in (some_samples(**dict.fromkeys(METRICS, (1.5,) * KEPT_POINTS)), some_samples())
    )
    sessions, responders = Sessions(), []
    for number, name in enumerate(names):
        sessions.add(session := Session(name, name))
        session.keeps_usage_history = True
        responder = respond(
            session, lambda key, n=number: full if key == "host" or n < 3 else empty
        )
        responders.append(asyncio.create_task(responder))
    async with a_kit(state) as kit:
        api = UsageHistoryApi(kit.context, sessions)
        kit.state.tasks_of("web")
        for label, service, steps in (
            ("cluster", "", 0),
            ("cluster, cached", "", 0),
            ("service, first query", "web", 0),
            ("service, later query", "web", 1),
        ):
            kit.clock.advance(steps * STEP)
            began = time.process_time()
            await api.get_usage_history(warren_pb2.GetUsageHistoryRequest(service=service), ROOT)
            print(f"{label}: {1000 * (time.process_time() - began):.1f} ms of CPU")
    for each in responders:
        each.cancel()


def measure_worker() -> None:
    """Prints the memory of the samples of 100 tasks, of which 20 are replaced in every step."""
    values = dict.fromkeys(METRICS[:4], 1.0)
    tracemalloc.start()
    rings = SampleRings()
    for slot in range(1, 361):
        keys = [f"task/{20 * slot + each}" for each in range(100)]
        rings.record(slot, dict.fromkeys([*keys, *(f"service/{n}" for n in range(100))], values))
        if slot % 120 == 0:
            print(f"worker after {slot // 120} h: {tracemalloc.get_traced_memory()[0] // 1000} KB")


if __name__ == "__main__":
    asyncio.run(measure_leader())
    measure_worker()
