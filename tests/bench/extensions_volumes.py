"""Measures the start of a task while the calls of ten volume driver programs hang.

    python -m tests.bench.extensions_volumes

The executor, the volume manager and the programs are real, and the container runtime is a fake.
"""

import asyncio
import statistics
import tempfile
import time
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path
from unittest import mock

from warren.drivers.volumes.custom.registry import DriverRegistry
from warren.model.tasks import Task, TaskState
from warren.testing.builders import a_mount
from warren.testing.fake_runtime import FakeRuntime
from warren.testing.fake_volumes import fake_mount_drivers

from tests.bench import targets
from tests.unit.drivers.volumes.custom.driver_kit import a_driven_volume, a_host, a_program
from tests.unit.worker import executor_kit
from tests.unit.worker.tasks.test_volumes import a_task_with
from tests.unit.worker.virtual_time import now
from tests.unit.worker.worker_kit import a_task

STARTS = 50


async def wait_for(condition: Callable[[], bool]) -> None:
    async with asyncio.timeout(20):
        while not condition():  # noqa: ASYNC110 - a timer would round the measurement
            await asyncio.sleep(0)


async def start(agent: executor_kit.Agent, tasks: Sequence[Task]) -> float:
    """Assigns the tasks, and returns the milliseconds until the last one runs."""
    begin, statuses = time.perf_counter(), agent.reporter
    agent.executor.assign(tasks)
    task_id = tasks[-1].id
    await wait_for(
        lambda: task_id in statuses.latest and statuses.latest[task_id].state is TaskState.RUNNING
    )
    return (time.perf_counter() - begin) * 1000


async def median_start(directory: Path, hanging: int) -> float:
    a_program(directory / "drivers/lvm", mount="sleep 50")
    custom = DriverRegistry(directory / "drivers", a_host(directory), ())
    drivers = replace(fake_mount_drivers(directory), custom=custom)
    volumes = [a_driven_volume(f"data{slot}") for slot in range(hanging)]
    tasks = [a_task_with(a_mount(f"data{slot}"), slot=slot + 1) for slot in range(hanging)]
    with mock.patch.object(executor_kit, "fake_mount_drivers", return_value=drivers):
        runtime = FakeRuntime(now=now)
        async with executor_kit.an_agent(directory, runtime, tasks, volumes=volumes) as agent:
            loading = asyncio.create_task(agent.volumes.run())
            await wait_for(lambda: all("waiting" in agent.status(t).message for t in tasks))
            durations = []
            for slot in range(1, STARTS + 1):
                tasks.append(a_task(service="plain", slot=slot))
                durations.append(await start(agent, tasks))
            loading.cancel()
    return statistics.median(durations)


def measure(hanging: int) -> float:
    with tempfile.TemporaryDirectory() as directory:
        return asyncio.run(median_start(Path(directory), hanging))


def main() -> None:
    usual = measure(0)
    targets.report("A task starts", usual, None, "ms")
    targets.report(
        "A task starts while 10 driver calls hang", measure(10), round(usual + 1, 1), "ms"
    )
    print()


if __name__ == "__main__":
    main()
