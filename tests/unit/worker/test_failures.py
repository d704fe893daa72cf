"""Tests that a complete worker retries every persistent failure with backoff.

Each test makes one method of one driver fail for two minutes of virtual time. A new worker loop is
therefore covered automatically, but a new driver method must be added to the list.
"""

import asyncio
import inspect
import json
from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import pytest
from warren.drivers.runtime.protocols import StartRequest
from warren.model.errors import DriverError, RuntimeUnavailable
from warren.model.services import PullPolicy
from warren.model.volumes import MountKind, MountSpec
from warren.testing.fake_guard import FakeGuard
from warren.testing.fake_resolver import FakeResolver
from warren.testing.fake_runtime import FakeRuntime
from warren.testing.fake_volumes import FakeMounts, fake_mount_drivers
from warren.worker.metrics.history import HistoryContext
from warren.worker.network import node_network, traffic
from warren.worker.session.assignment_store import AssignmentStore
from warren.worker.worker import Drivers, Worker

from tests.unit.worker.virtual_time import in_virtual_time, now
from tests.unit.worker.worker_kit import RunningWorker, a_task, an_assignment, stopped

CALLS = (
    *(f"runtime.{name}" for name in ("instances", "wait_end", "ensure_image", "start", "stop")),
    *("runtime.remove", "runtime.usages"),
    *("mesh.apply", "mesh.mtu", "task_network.configure", "balancer.apply", "resolver.apply"),
    "guard.apply",
    *("mounts.mount", "mounts.unmount"),
)
ERRORS = (
    DriverError("it is broken"),
    RuntimeUnavailable("it is not responding"),
    KeyError("a bug"),
)


class FaultInjector:
    """Wraps a driver, counts its calls by method, and makes one method fail with varying errors."""

    def __init__(self, driver: Any, broken: str = "") -> None:
        self._driver, self._broken = driver, broken
        self.calls = Counter[str]()

    def __getattr__(self, name: str) -> Any:
        found = getattr(self._driver, name)
        if not inspect.iscoroutinefunction(found) or name == "close":
            return found

        async def call(*args: object, **options: object) -> Any:
            self.calls[name] += 1
            if name == self._broken:
                raise ERRORS[self.calls[name] % len(ERRORS)]
            return await found(*args, **options)

        return call


async def inline(function: Callable[..., Any], *args: Any) -> Any:
    """Replaces `asyncio.to_thread`, because threads do not work in virtual time."""
    return function(*args)


class Host:
    """A worker that lost its managers right after receiving an assignment.

    It has one task to start, one to stop, and one unassigned task that has exited.
    """

    def __init__(self, directory: Path, *managers: str) -> None:
        self.kit = RunningWorker(directory, *managers)
        self.runtime = FakeRuntime(now=now)
        self.drivers: dict[str, Any] = {
            "runtime": self.runtime,
            "mesh": self.kit.mesh,
            "task_network": self.kit.task_network,
            "balancer": self.kit.balancer,
            "resolver": FakeResolver(),
            "guard": FakeGuard(),
            "mounts": FakeMounts(),
        }

    async def prepare(self) -> None:
        """Creates the state that a previous agent would have left."""
        starting, stopping, stray = a_task(1, image="new:1"), a_task(2), a_task(3)
        memory = MountSpec(type=MountKind.TMPFS, target="/memory")
        starting = replace(starting, template=replace(starting.template, mounts=(memory,)))
        for task in (stopping, stray):
            await self.runtime.ensure_image(task.template.image, PullPolicy.MISSING, None)
            log = self.kit.config.log_dir / task.id / "0.log"
            await self.runtime.start(
                StartRequest(task=task, attempt=0, node_name="w1", log_path=log)
            )
        self.runtime.exit(stray.id, 1)
        self.assignment = an_assignment(starting, stopped(stopping))
        kept = AssignmentStore(self.kit.config.state_dir / "worker" / "assignment.db")
        kept.save(self.assignment)
        kept.close()
        holds = {stray.id: {"has": [""], "writes": [""]}}
        (self.kit.config.state_dir / "worker" / "volumes.json").write_text(json.dumps(holds))
        (self.kit.directory / "mounts" / "tasks" / stray.id / "0.0").mkdir(parents=True)

    async def live(self, seconds: float, connect: Callable[[str], Any]) -> None:
        """Runs a new agent for the given number of seconds."""
        parts, stop = self.drivers, asyncio.Event()
        drivers = Drivers(
            runtime=parts["runtime"],
            commands=self.kit.commands,
            prober=self.kit.prober,
            network=node_network.NetworkDrivers(
                mesh=parts["mesh"], task_network=parts["task_network"]
            ),
            traffic=traffic.TrafficDrivers(
                balancer=parts["balancer"], resolver=parts["resolver"], guard=parts["guard"]
            ),
            files=self.kit.files,
            mounts=replace(fake_mount_drivers(self.kit.directory), mounts=parts["mounts"]),
        )
        worker = Worker(
            self.kit.config, self.kit.member, drivers, connect=connect, host_ends=_stays
        )
        running = asyncio.create_task(worker.run(stop))
        asyncio.get_running_loop().call_soon(worker._handle_assignment, self.assignment)
        await asyncio.sleep(seconds)
        stop.set()
        await running


@pytest.fixture(autouse=True)
def virtual_world(monkeypatch: pytest.MonkeyPatch) -> None:
    """Replaces threads and the system clock."""
    monkeypatch.setattr(asyncio, "to_thread", inline)
    monkeypatch.setattr("warren.worker.worker._now", now)
    context = partial(HistoryContext, monotonic=lambda: asyncio.get_running_loop().time())
    monkeypatch.setattr("warren.worker.worker.HistoryContext", context)


@pytest.mark.parametrize("call", CALLS)
@in_virtual_time
async def test_a_persistent_failure_is_retried_with_backoff(tmp_path: Path, call: str) -> None:
    host = Host(tmp_path)
    await host.prepare()
    driver, _, name = call.partition(".")
    broken = host.drivers[driver] = FaultInjector(host.drivers[driver], name)

    await host.live(120, _no_manager)

    assert 4 <= broken.calls[name] <= 26


@in_virtual_time
async def test_every_driver_call_of_a_worker_is_covered(tmp_path: Path) -> None:
    host = Host(tmp_path)
    await host.prepare()
    host.drivers = {name: FaultInjector(driver) for name, driver in host.drivers.items()}

    await host.live(10, _no_manager)

    made = {f"{name}.{call}" for name, driver in host.drivers.items() for call in driver.calls}
    assert made == set(CALLS)


@in_virtual_time
async def test_unreachable_managers_are_retried_with_a_backoff_of_up_to_two_seconds(
    tmp_path: Path,
) -> None:
    host = Host(tmp_path, "m1:7443", "m2:7443")
    await host.prepare()
    asked = []

    def connect(address: str) -> Any:
        asked.append(address)
        return _no_manager(address)

    await host.live(120, connect)

    assert 60 < len(asked) < 130  # The delays have jitter.


def _no_manager(_: str) -> Any:
    raise OSError("no way there")


async def _stays() -> bool:
    return False
