"""Tests that a complete worker reports failing subsystems to its manager."""

import asyncio
import itertools
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

import grpc
import pytest
from warren.api import convert
from warren.drivers.edge.protocols import IngressReport
from warren.model.conditions import ConditionState, NodeCondition
from warren.model.edges import EdgeTable
from warren.model.errors import DriverError, PartlyApplied, RuntimeUnavailable
from warren.model.links import BorderTable
from warren.testing.builders import at
from warren.testing.fake_border import FakeBorder
from warren.testing.fake_edge import FakeIngress
from warren.testing.fake_guard import FakeGuard
from warren.testing.fake_images import FakeImages
from warren.testing.fake_reserve import FakeReserve
from warren.testing.fake_resolver import FakeResolver
from warren.testing.fake_runtime import FakeRuntime
from warren.testing.fake_volumes import fake_mount_drivers
from warren.worker.disk_check import DiskCheck
from warren.worker.network import node_network, traffic
from warren.worker.network.border_role import BorderDrivers
from warren.worker.worker import Drivers, Worker

from tests.unit.worker.session.test_manager_session import a_manager
from tests.unit.worker.worker_kit import FakeManager, RunningWorker, an_assignment

ALL_OK = dict.fromkeys(("mesh", "balancer", "dns", "runtime", "disk"), "ok")


@pytest.fixture(autouse=True)
def fast_clock(monkeypatch: pytest.MonkeyPatch) -> None:
    """A minute passes between any two checks, so the second failure is reported."""
    minutes = itertools.count()
    monkeypatch.setattr("warren.worker.worker._now", lambda: at(60 * next(minutes)))
    monkeypatch.setattr("warren.worker.disk_check.INTERVAL_SECONDS", 0.05)
    monkeypatch.setattr("warren.worker.sync_loop.RESYNC_SECONDS", 0.05)


class Host(RunningWorker):
    """A host with every driver."""

    def __init__(self, directory: Path, manager: FakeManager) -> None:
        super().__init__(directory, manager.address)
        self.manager = manager
        self.resolver, self.guard, self.ingress = FakeResolver(), FakeGuard(), FakeIngress()
        self.image_store, self.sandboxes = FakeImages(self.runtime), FakeReserve()

    def fail(self, call: str, error: Exception) -> None:
        async def failing(*_: object) -> Any:
            raise error

        driver, _, method = call.partition(".")
        setattr(getattr(self, driver), method, failing)

    async def wait_reported(self, expected: dict[str, str]) -> None:
        """Runs a worker until it reports these messages, or states for conditions without one."""
        drivers = Drivers(
            runtime=self.runtime,
            commands=self.commands,
            prober=self.prober,
            network=node_network.NetworkDrivers(mesh=self.mesh, task_network=self.task_network),
            traffic=traffic.TrafficDrivers(
                balancer=self.balancer,
                resolver=self.resolver,
                guard=self.guard,
                ingress=self.ingress,
            ),
            files=self.files,
            border=BorderDrivers(create=FakeBorder),
            mounts=fake_mount_drivers(self.directory),
            images=self.image_store,
            reserve=self.sandboxes,
        )
        worker = Worker(
            self.config,
            self.member,
            drivers,
            connect=grpc.aio.insecure_channel,
            host_ends=self._ends,
        )
        running = asyncio.create_task(worker.run(self._stop))
        try:
            await self.manager.wait(lambda _: self._last_report() == expected)
        finally:
            self._stop.set()
            await running

    def _last_report(self) -> dict[str, str]:
        reports = [m.conditions for m in self.manager.received if m.HasField("conditions")]
        found = (convert.from_message(c, NodeCondition) for r in reports[-1:] for c in r.conditions)
        return {each.subsystem.value: each.message or each.state.value for each in found}


@asynccontextmanager
async def a_host(directory: Path) -> AsyncIterator[Host]:
    manager = await a_manager()
    manager.assignment = an_assignment(managers=(manager.address,))
    try:
        yield Host(directory, manager)
    finally:
        await manager.stop()


@pytest.mark.parametrize(
    ("call", "subsystem"),
    [
        ("mesh.apply", "mesh"),
        ("balancer.apply", "balancer"),
        ("guard.apply", "balancer"),
        ("resolver.apply", "dns"),
        ("runtime.instances", "runtime"),
        ("task_network.configure", "runtime"),
        ("sandboxes.check", "runtime"),
    ],
)
async def test_a_failing_driver_fails_its_subsystem(
    tmp_path: Path, call: str, subsystem: str
) -> None:
    async with a_host(tmp_path) as host:
        host.fail(call, DriverError("it is broken"))

        await host.wait_reported({**ALL_OK, subsystem: "it is broken"})


async def test_a_bug_in_a_driver_is_a_failure_too(tmp_path: Path) -> None:
    async with a_host(tmp_path) as host:
        host.fail("mesh.apply", RuntimeError("run bind() first"))

        await host.wait_reported({**ALL_OK, "mesh": "internal error: run bind() first"})


async def test_a_rejected_peer_does_not_fail_the_mesh(tmp_path: Path) -> None:
    async with a_host(tmp_path) as host:
        host.fail("mesh.apply", PartlyApplied("w2 and w3 have the same key"))

        await host.wait_reported(ALL_OK)


async def test_the_hello_claims_no_success_before_there_is_one(tmp_path: Path) -> None:
    async with a_host(tmp_path) as host:
        await host.wait_reported(ALL_OK)

        mesh = convert.from_message(host.manager.received[0].hello.conditions[0], NodeCondition)
        assert (mesh.subsystem.value, mesh.state) == ("mesh", ConditionState.STARTING)


async def test_an_edge_node_reports_on_its_ingress(tmp_path: Path) -> None:
    async with a_host(tmp_path) as host:
        assignment = an_assignment(managers=(host.manager.address,))
        host.manager.assignment = replace(assignment, edge=EdgeTable())
        host.ingress.report = IngressReport(down="port 80 is held by nginx")

        await host.wait_reported({**ALL_OK, "ingress": "port 80 is held by nginx"})


async def test_a_border_node_reports_on_its_links(tmp_path: Path) -> None:
    async with a_host(tmp_path) as host:
        assignment = an_assignment(managers=(host.manager.address,))
        host.manager.assignment = replace(assignment, border=BorderTable())

        await host.wait_reported({**ALL_OK, "border": "ok"})


async def test_a_full_disk_of_images_stays_reported_when_the_runtime_goes_down() -> None:
    images, results = FakeImages(FakeRuntime()), list[str]()
    images.other_files = images.disk_size
    check = DiskCheck((), images, results.append)

    async def unavailable() -> Any:
        raise RuntimeUnavailable("containerd is not responding")

    await check.check()
    images.disk = unavailable  # type: ignore[method-assign]
    await check.check()

    assert results == ["the file system of /images is full: new tasks need 512 MiB free"] * 2


async def test_a_directory_that_does_not_exist_yet_is_no_problem(tmp_path: Path) -> None:
    results: list[str] = []

    await DiskCheck((tmp_path / "logs",), None, results.append).check()

    assert results == [""]
