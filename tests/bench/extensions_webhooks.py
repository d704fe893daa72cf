"""Measures what five validating webhooks add to a write, and what they delay if they hang.

Run it with `python -m tests.bench.extensions_webhooks`. The manager is real, with a log in memory
and simulated workers. It calls HTTPS servers on loopback, which run in a thread of this process.
"""

import logging
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AsyncExitStack, ExitStack, contextmanager, suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from itertools import count
from pathlib import Path
from statistics import median
from typing import Any

from warren.client.client import Client, connect
from warren.model import declarations
from warren.model.errors import FailedPrecondition
from warren.model.nodes import NodeState, NodeStatus
from warren.state.cluster import ClusterState
from warren.state.commands import SetNodeStatus

from tests.bench import targets
from tests.contract.support import self_signed
from tests.contract.support.webhook_servers import Behavior, Server, hangs, response, sends, serving
from tests.harness.in_memory.loop import background_loop
from tests.harness.in_memory.manager import InMemoryManager, isolated

WEBHOOKS, WRITES, TASKS = 5, 20, 30
_NUMBERS = count()


def main() -> None:
    logging.disable(logging.WARNING)
    with _cluster() as cluster:
        plain = median(_write_ms(cluster.client) for _ in range(WRITES))
        answers, first = sends(response(b'{"denials": []}'), after=0.05), []
        for _ in range(5):
            cluster.install(answers)
            first.append(_write_ms(cluster.client))
        slowed = median(_write_ms(cluster.client) for _ in range(WRITES))
        servers = cluster.install(hangs)
        denied = _write_ms(cluster.client)
        assert [len(each.requests) for each in servers] == [1] * WEBHOOKS
    rounds = [(_loss_ms(hanging=False), _loss_ms(hanging=True)) for _ in range(5)]
    unhindered, hindered = map(median, zip(*rounds, strict=True))
    targets.report("5 webhooks that answer in 50 ms: added to a write", slowed - plain, 70, "ms")
    targets.report("The same with 5 new TLS connections", median(first) - plain, None, "ms")
    targets.report("5 webhooks that hang, timeout 2 s: until the denial", denied, 2100, "ms")
    targets.report("A lost node's 10 tasks are replaced, without webhooks", unhindered, None, "ms")
    most = round(unhindered * 1.2) + 10
    targets.report("A lost node's 10 tasks are replaced, while 5 hang", hindered, most, "ms")
    print()


@dataclass(frozen=True, slots=True)
class _Cluster:
    manager: InMemoryManager
    client: Client
    place: Path
    serve: Callable[[Behavior], Server]

    def install(self, behavior: Behavior) -> list[Server]:
        """Points the policies at new servers."""
        started = [self.serve(behavior) for _ in range(WEBHOOKS)]
        policies = [
            {
                "name": f"hook-{number}",
                "kinds": ["service"],
                "webhook": {"url": f"https://127.0.0.1:{each.port}/", "ca_config": "ca"},
            }
            for number, each in enumerate(started)
        ]
        ca = {"name": "ca", "src": str(self.place / "certificate.pem")}
        _apply(self.client, configs=[ca], admission_policies=policies)
        return started


@contextmanager
def _cluster() -> Iterator[_Cluster]:
    with ExitStack() as stack:
        stack.enter_context(isolated())
        place = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self_signed.write(place, "127.0.0.1")
        loop, servers = stack.enter_context(background_loop()), AsyncExitStack()
        stack.callback(lambda: loop.run(servers.aclose()))
        manager = InMemoryManager(stack.enter_context(background_loop()), place)
        stack.callback(manager.stop)
        client = stack.enter_context(connect(endpoints=[manager.listen_unix(place / "api.sock")]))
        _apply(client, services=[{"name": "web", "image": "web:1", "replicas": TASKS}])

        def serve(behavior: Behavior) -> Server:
            return loop.run(
                servers.enter_async_context(serving(behavior, place, keep_alive=WRITES))
            )

        yield _Cluster(manager, client, place, serve)


def _apply(client: Client, **sections: Any) -> None:
    client.apply_declaration(declarations.parse(sections, lambda path: Path(path).read_bytes()))


def _write_ms(client: Client) -> float:
    service = {"name": f"s{next(_NUMBERS)}", "image": "web:1", "replicas": 0}
    began = time.perf_counter()
    with suppress(FailedPrecondition):
        _apply(client, services=[service])
    return (time.perf_counter() - began) * 1000


def _loss_ms(*, hanging: bool) -> float:
    """Loses a node of a new cluster, with `hanging` while a write waits for the webhooks."""
    with _cluster() as cluster, ThreadPoolExecutor(1) as pool:
        if not hanging:
            return _replacement_ms(cluster.manager)
        servers = cluster.install(hangs)
        waiting = pool.submit(_write_ms, cluster.client)
        while not all(each.requests for each in servers) and not waiting.done():
            time.sleep(0.01)
        found = _replacement_ms(cluster.manager)
        assert not waiting.done()
        return found


def _replacement_ms(manager: InMemoryManager) -> float:
    """Returns the time from marking a node as down until its tasks are ready elsewhere."""

    def is_replaced(state: ClusterState) -> bool:
        return (
            sum(t.ready and t.wanted and t.node_id != "m3" for t in state.tasks.values()) == TASKS
        )

    manager.crash("m3")
    began, down = time.perf_counter(), NodeStatus(state=NodeState.DOWN, since=datetime.now(UTC))
    manager.commit(SetNodeStatus(node_id="m3", status=down))
    manager.wait_until(is_replaced)
    return (time.perf_counter() - began) * 1000


if __name__ == "__main__":
    main()
