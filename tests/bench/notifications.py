"""Measures notifications with the default settings: `python -m tests.bench.notifications [cpu]`.

It measures the leader's CPU time with 1,000 services, and on three hosts the time from a failure to
its message.
"""

import asyncio
import sys
import time
from collections.abc import Callable

from warren.manager.notifier import Notifier
from warren.model.notifications import NotificationChannel, NotificationSettings
from warren.testing.builders import a_node, a_service, a_task

from tests.bench import targets
from tests.harness import receivers
from tests.harness.cluster import Cluster, use_test_contexts
from tests.harness.receivers import Receiver
from tests.harness.waiting import wait_until
from tests.unit.manager.manager_kit import M1, a_cluster_state, a_kit
from tests.unit.manager.test_notifier import problems_of

SERVICES, REPLICAS, NODES, ROUNDS = 1000, 3, 50, 30
INTERVAL_SECONDS, CRASH_SECONDS, TARGET_SECONDS = 10, 20, 90


def main() -> None:
    share = asyncio.run(measure_cpu()) / INTERVAL_SECONDS * 100
    targets.report(f"CPU of one core, {SERVICES} services of {REPLICAS} tasks", share, 1, "%")
    if sys.argv[1:] != ["cpu"]:
        measure_delays()
    print()


async def measure_cpu() -> float:
    """Returns the CPU seconds of one look at the problems."""
    names = [f"app{number}" for number in range(SERVICES)]
    state = a_cluster_state(
        nodes=[M1, *(a_node(f"w{number + 2}") for number in range(NODES))],
        services=[a_service(name, replicas=REPLICAS) for name in names],
        tasks=[
            a_task(slot + 1, f"w{(at + slot) % NODES + 2}", service=name)
            for at, name in enumerate(names)
            for slot in range(REPLICAS)
        ],
        notifications=NotificationSettings(channels=(NotificationChannel(secret="chat"),)),
    )
    async with a_kit(state) as kit, asyncio.TaskGroup() as group:
        notifier, begin = Notifier(kit.context, lambda: problems_of(kit)), time.process_time()
        for _ in range(ROUNDS):
            await notifier.check(group)
        return (time.process_time() - begin) / ROUNDS


def measure_delays() -> None:
    use_test_contexts()
    cluster = Cluster(name="notifybench", variables={"warren_cluster_node_down_after": "5s"})
    with cluster.installed(), receivers.http_receiver(cluster.gateway, receivers.HTTP_PORT) as web:
        settings = {"notifications": {"channels": [{"secret": "chat"}]}}
        cluster.run_module("warren_apply", secrets={"chat": {"value": web.url()}}, cluster=settings)
        script = f"busybox sleep {CRASH_SECONDS}; exit 1"
        service = {"image": f"{cluster.registry}/hello:1", "command": ["/bin/busybox", "sh", "-c"]}
        cluster.run_module(
            "warren_apply", services={"crasher": {**service, "args": [script]}}, wait=False
        )
        with cluster.client() as client:
            tasks = lambda: client.get_service("crasher").tasks  # noqa: E731
            wait_until(lambda: any(each.status.failures for each in tasks()), seconds=120)
        measure(web, f"first crash of a task that runs for {CRASH_SECONDS} s", "service crasher")
        leader = cluster.warren_json("cluster", "info")["leader"]
        other = next(host for host in cluster.hosts if host != leader)
        stop = "systemctl kill -s STOP warren-worker"
        measure(web, "a worker hangs", f"node {other}", lambda: cluster.ssh(other, stop))
        cut = lambda: cluster.fleet("kill", leader)  # noqa: E731
        measure(web, "the leader loses power", f"node {leader}", cut)
        last = lambda: cluster.fleet("kill", other)  # noqa: E731
        measure(web, "the quorum is lost", "changes are not possible", last)


def measure(web: Receiver, title: str, text: str, fail: Callable[[], object] = str) -> None:
    web.received.clear()
    begin = time.monotonic()
    fail()
    wait_until(lambda: any(text in each.body for each in web.received), seconds=300)
    targets.report(f"Until the message: {title}", time.monotonic() - begin, TARGET_SECONDS, "s")


if __name__ == "__main__":
    main()
