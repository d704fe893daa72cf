"""Measures how a leader issues 1,000 identities at once, on sessions without a network.

python -m tests.bench.identities
"""

import asyncio
import time

from warren.api import convert, warren_pb2
from warren.manager.workers.dispatcher import Dispatcher
from warren.manager.workers.liveness import NodeLiveness
from warren.manager.workers.reports import StatusBatcher
from warren.manager.workers.sessions import Sessions
from warren.model.tasks import TaskState
from warren.testing.builders import a_node

from tests.bench.targets import report
from tests.unit.manager.identity_kit import a_public_key, a_task_with_proxy, with_identity_ca
from tests.unit.manager.manager_kit import Kit, ScriptedWorker, a_cluster_state, a_kit

IDENTITIES = 1000
NODES = 50


def main() -> None:
    """Prints the results next to their targets."""
    seconds, entries, pause = asyncio.run(_measure())
    report(f"{IDENTITIES:,} identities at once, on {NODES} nodes", seconds, 5, "s")
    report("Log entries for them", entries, 0)
    report("Longest pause of the leader's event loop meanwhile", pause * 1000, None, "ms")


async def _measure() -> tuple[float, int, float]:
    nodes = [a_node(f"w{number}") for number in range(1, NODES + 1)]
    tasks = [
        a_task_with_proxy(slot, nodes[slot % NODES].id, state=TaskState.PREPARING)
        for slot in range(1, IDENTITIES + 1)
    ]
    async with a_kit(with_identity_ca(a_cluster_state(nodes=nodes, tasks=tasks))) as kit:
        context, pauses = kit.context, [0.0]
        dispatcher = Dispatcher(context, Sessions(), NodeLiveness(), StatusBatcher(context))
        workers = {node.id: ScriptedWorker(dispatcher, node.id, reports=False) for node in nodes}
        requests = {node.id: _requests(kit, node.id) for node in nodes}
        for node in nodes:
            hello = warren_pb2.Hello(description=convert.to_message(node.description))
            workers[node.id].say(hello=hello)
            workers[node.id].say(heartbeat=warren_pb2.Heartbeat())
            await workers[node.id].hears()
        loops = [asyncio.create_task(each) for each in (dispatcher.identities.run(), _tick(pauses))]

        index, began = kit.state.index, time.monotonic()
        await asyncio.gather(*(_obtain(workers[name], requests[name]) for name in workers))
        result = time.monotonic() - began, kit.state.index - index, max(pauses)

        for task in (running := [*loops, *(worker.session for worker in workers.values())]):
            task.cancel()
        await asyncio.gather(*running, return_exceptions=True)
    return result


def _requests(kit: Kit, node_id: str) -> warren_pb2.IdentityRequests:
    return warren_pb2.IdentityRequests(
        requests=(
            warren_pb2.IdentityRequest(task_id=task.id, public_key=a_public_key())
            for task in kit.state.tasks_on(node_id)
        )
    )


async def _obtain(worker: ScriptedWorker, requests: warren_pb2.IdentityRequests) -> None:
    worker.say(identity_requests=requests)
    missing = len(requests.requests)
    while missing:
        for issued in (await worker.hears()).identities.identities:
            assert issued.certificate, issued.error
            missing -= 1


async def _tick(pauses: list[float]) -> None:
    while True:
        began = time.monotonic()
        await asyncio.sleep(0)
        pauses.append(time.monotonic() - began)


if __name__ == "__main__":
    main()
    print()
