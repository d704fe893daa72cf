"""Tests the proxies of a node's tasks, with real runners and traffic rules in virtual time."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import timedelta
from pathlib import Path
from typing import Any

from warren.drivers.host.protocols import Mount
from warren.drivers.proxy import haproxy
from warren.drivers.proxy.proxy_programs import ProxyPrograms
from warren.drivers.runtime import cri_requests
from warren.drivers.runtime.protocols import ExecOutput
from warren.model.assignments import Endpoint, ServiceTraffic
from warren.model.errors import DriverError, ProxyUnreachable
from warren.model.identities import IdentitySettings
from warren.model.instances import Instance
from warren.model.proxies import ProxySettings
from warren.model.proxy_plans import DesiredProxy
from warren.model.security import Security
from warren.model.services import Port
from warren.model.tasks import Health, Task, TaskState
from warren.model.usages import Usage
from warren.testing.fake_balancer import FakeBalancer
from warren.testing.fake_proxies import FakeProxies
from warren.testing.fake_runtime import Program
from warren.testing.fake_task_files import FakeTaskFiles
from warren.worker.network.traffic import TrafficController, TrafficDrivers
from warren.worker.tasks.identities import IdentityStore
from warren.worker.tasks.proxies import ProxyController, ProxyDrivers
from warren.worker.tasks.reporter import StatusReporter

from tests.unit.worker.executor_kit import an_agent
from tests.unit.worker.tasks.test_identity_store import LIFETIME, Leader
from tests.unit.worker.tasks.test_sidecars import MIGRATE, NEVER, RecordingRuntime
from tests.unit.worker.virtual_time import in_virtual_time, now
from tests.unit.worker.worker_kit import a_task, an_assignment, running, stopped

PROGRAMS = ProxyPrograms(mounts=(Mount(source=Path("/usr"), target="/usr"),))
LOAD_RULES = haproxy.rules_command(PROGRAMS.nft)
SILENT = ProxyUnreachable("the proxy does not respond")
WEB = ServiceTraffic(name="web", vip="10.87.0.1", ports=(Port(target=8080),), proxied=True)


def with_proxy(slot: int = 1, **template: Any) -> Task:
    task = a_task(slot)
    return replace(task, template=replace(task.template, proxy=ProxySettings(), **template))


def a_callee(*slots: int, name: str = "api") -> ServiceTraffic:
    endpoints = (
        Endpoint(task_id=f"{name}-{n}", address=f"10.88.2.{n}", node_id="n2", slot=n, proxied=True)
        for n in slots
    )
    vip = f"10.87.0.{len(name)}"
    return replace(WEB, name=name, vip=vip, allow_from=("web",), endpoints=tuple(endpoints))


FIRST, SECOND = with_proxy(1), with_proxy(2)


class SlowProxies(FakeProxies):
    """Takes time for each change, as a real proxy does."""

    seconds = 0.02

    async def apply(
        self, task_id: str, desired: DesiredProxy, load_rules: Callable[[], Awaitable[None]]
    ) -> str:
        await asyncio.sleep(self.seconds)
        return await super().apply(task_id, desired, load_rules)


class Runtime(RecordingRuntime):
    """Lets the processes of chosen tasks use CPU time."""

    def __init__(self) -> None:
        super().__init__()
        self.working: set[str] = set()

    async def usages(self, instances: Sequence[Instance]) -> Mapping[str, Usage]:
        seconds = asyncio.get_running_loop().time()
        self.used = {task_id: Usage(cpu_seconds=seconds / 100) for task_id in self.working}
        return await super().usages(instances)


class Node:
    """A host, whose containers and files outlast its agents."""

    def __init__(self, directory: Path, *tasks: Task) -> None:
        self.runtime, self.driver = Runtime(), SlowProxies()
        self.programs: ProxyPrograms | None = PROGRAMS
        self.index = self.applied_index = 0
        self._directory, self._files = directory, FakeTaskFiles()
        self.tasks, self.callees = tasks, (a_callee(1, 2),)

    @asynccontextmanager
    async def agent(self, *, connected: bool = True) -> AsyncIterator["Node"]:
        self.reporter = StatusReporter(changed=lambda: self.traffic.refresh())
        self.reporter.expect(task.id for task in self.tasks)
        async with (
            an_agent(
                self._directory,
                self.runtime,
                files=self._files,
                reporter=self.reporter,
                new_proxies=self._new_proxies,
                wait_withdrawn=lambda task: self.traffic.wait_withdrawn(task),
            ) as self._agent,
            running(self.traffic.run()),
            running(self._agent.identities.run()),
        ):
            self.identities = self._agent.identities
            try:
                if connected:
                    async with Leader().session(self.identities):
                        await self.assign(seconds=1)
                        yield self
                else:
                    await self.assign(seconds=1)
                    yield self
            finally:
                await self.proxies.close()

    async def assign(self, *callees: ServiceTraffic, seconds: float = 0.1) -> None:
        """Sends the next assignment, with `tasks` and by default the same callees, and waits."""
        self.index, self.callees = self.index + 1, callees or self.callees  # type: ignore[assignment]
        services = {each.name: each for each in (WEB, *self.callees)}
        assignment = replace(an_assignment(*self.tasks, index=self.index), services=services)
        self._agent.executor.assign(self.tasks, services)
        self.traffic.assign(assignment)
        await asyncio.sleep(seconds)

    def endpoints(self, task: Task) -> list[int]:
        """Returns the slots of the `api` tasks that the task's proxy calls."""
        api = next(c for c in self.driver.served[task.id].plan.callees if c.name == "api")
        return [each.slot for each in api.endpoints]

    def status(self, task: Task) -> tuple[TaskState, Health, str]:
        status = self.reporter.latest[task.id]
        return status.state, status.health, status.message

    def _new_proxies(self, identities: IdentityStore) -> ProxyController:
        self.proxies = ProxyController(
            ProxyDrivers(proxies=self.driver, find_programs=lambda: self.programs),
            self.runtime,
            identities,
            cluster_id="c1",
            now=now,
            on_applied=lambda: self.traffic.on_proxy_applied(),
        )
        self.traffic = TrafficController(
            TrafficDrivers(balancer=FakeBalancer()),
            node_id="node-1",
            mesh_interface="warren0",
            reporter=self.reporter,
            on_applied=lambda index: setattr(self, "applied_index", index),
            held=lambda _: None,
            proxies=self.proxies,
        )
        return self.proxies


READY = (TaskState.RUNNING, Health.NONE, "")


@in_virtual_time
async def test_the_proxy_starts_before_init_containers_and_stops_last(tmp_path: Path) -> None:
    task = with_proxy(sidecars=(MIGRATE,))
    async with Node(tmp_path, task).agent() as node:
        node.tasks = (stopped(task),)
        await node.assign(seconds=1)

        assert node.runtime.story == [
            *("start proxy", "start migrate", "start web"),
            *("stop web", "stop proxy"),
        ]
        assert (node.runtime.pulls, node.driver.task_ids()) == (["example:1", "migrate:1"], set())


@in_virtual_time
async def test_the_next_container_starts_as_soon_as_the_proxy_serves(tmp_path: Path) -> None:
    node = Node(tmp_path, FIRST)
    node.driver.failures[FIRST.id] = SILENT
    async with node.agent():
        waiting = node.status(FIRST)
        del node.driver.failures[FIRST.id]
        await asyncio.sleep(0.12)

        assert waiting == (TaskState.STARTING, Health.NONE, "web.1 waits for proxy")
        assert node.status(FIRST) == READY


@in_virtual_time
async def test_only_the_proxy_gets_its_privileges_and_files(tmp_path: Path) -> None:
    task = with_proxy(
        security=Security(hardened=True), init=True, env={"A": "b"}, identity=IdentitySettings()
    )
    async with Node(tmp_path, task).agent() as node:
        proxy, own = node.runtime.orders

    view = proxy.task.template
    assert (view.image, view.init, view.env) == ("", False, {})
    assert view.security.capabilities.add == ("NET_ADMIN", "SETUID", "SETGID", "KILL")
    assert [each.target for each in proxy.mounts] == ["/usr", "/run/warren/proxy"]
    assert own.task.template.security.capabilities.add == ("NET_BIND_SERVICE",)
    assert [each.target for each in own.mounts] == ["/run", "/tmp", "/run/warren/identity"]
    assert cri_requests.fits_reserve(replace(proxy, dns_servers=("10.88.1.1",)))


@in_virtual_time
async def test_fifty_proxies_apply_a_change_at_the_same_time(tmp_path: Path) -> None:
    tasks = [with_proxy(slot) for slot in range(1, 51)]
    async with Node(tmp_path, *tasks).agent() as node:
        await asyncio.sleep(5)

        await node.assign(a_callee(2, 3), seconds=node.driver.seconds / 2)
        is_applied_early = node.applied_index == node.index
        await asyncio.sleep(2 * node.driver.seconds)

        assert (is_applied_early, node.applied_index) == (False, node.index)
        assert [node.endpoints(task) for task in tasks] == [[2, 3]] * 50


@in_virtual_time
async def test_an_assignment_that_does_not_concern_a_proxy_is_not_sent_to_it(
    tmp_path: Path,
) -> None:
    async with Node(tmp_path, FIRST).agent() as node:
        before = node.driver.applied

        await node.assign(a_callee(1, 2), replace(a_callee(5, name="other"), allow_from=("db",)))

        assert (node.applied_index, node.driver.applied) == (node.index, before)


@in_virtual_time
async def test_a_task_stops_only_when_no_local_proxy_calls_it(tmp_path: Path) -> None:
    async with Node(tmp_path, FIRST, SECOND).agent() as node:
        node.driver.seconds, node.tasks = 1, (stopped(FIRST), SECOND)

        await node.assign(seconds=0.9)
        early = list(node.runtime.stops)
        await asyncio.sleep(0.2)

        assert (early, node.runtime.stops[0][0]) == ([], FIRST.id)


@in_virtual_time
async def test_a_proxy_finishes_its_calls_but_delays_a_stop_only_briefly(tmp_path: Path) -> None:
    async with Node(tmp_path, FIRST, SECOND).agent() as node:
        node.driver.busy, node.tasks = {FIRST.id, SECOND.id}, (stopped(FIRST), stopped(SECOND))
        counts = []

        await node.assign(seconds=0.5)
        for seconds in (0, 0.3, 2):
            await asyncio.sleep(seconds)
            node.driver.busy.discard(FIRST.id)
            counts.append(node.runtime.story.count("stop proxy"))

        assert counts == [0, 1, 2]


@in_virtual_time
async def test_a_job_completes_with_its_own_container(tmp_path: Path) -> None:
    node = Node(tmp_path, replace(FIRST, run=1))
    node.runtime.programs["example:1",] = Program(exit_code=0)
    node.tasks = (replace(node.tasks[0], template=replace(FIRST.template, restart=NEVER)),)
    async with node.agent():
        assert node.status(FIRST)[0] is TaskState.COMPLETE
        assert node.runtime.story == ["start proxy", "start web", "stop proxy"]


@in_virtual_time
async def test_a_dead_proxy_makes_the_task_unready_and_returns_without_managers(
    tmp_path: Path,
) -> None:
    node = Node(tmp_path, FIRST)
    async with node.agent():
        pass
    async with node.agent(connected=False):
        node.runtime.exit(FIRST.id, 137, container="proxy")
        await asyncio.sleep(0.5)
        dead = node.status(FIRST)
        await asyncio.sleep(1)

        message = "not ready: web.1/proxy: killed by signal 9; restarting in 1s"
        assert (dead, node.status(FIRST)) == ((TaskState.RUNNING, Health.UNHEALTHY, message), READY)
        assert node.runtime.story == ["start proxy", "start web", "start proxy"]


@in_virtual_time
async def test_a_new_agent_adopts_a_proxy_and_the_task_stays_ready(tmp_path: Path) -> None:
    node = Node(tmp_path, FIRST)
    async with node.agent():
        node.callees = (a_callee(3),)
    node.driver.seconds, node.applied_index = 2, 0
    async with node.agent():
        early = node.status(FIRST), node.applied_index
        await asyncio.sleep(2)

        assert (early, node.applied_index, node.endpoints(FIRST)) == ((READY, 0), node.index, [3])
        assert node.runtime.story == ["start proxy", "start web"]


@in_virtual_time
async def test_a_frozen_proxy_is_killed_and_delays_no_other(tmp_path: Path) -> None:
    async with Node(tmp_path, FIRST, SECOND).agent() as node:
        node.driver.failures[FIRST.id] = SILENT

        await node.assign(a_callee(3))
        early = node.endpoints(SECOND), node.applied_index
        await asyncio.sleep(5.5)
        frozen = node.status(FIRST)
        del node.driver.failures[FIRST.id]
        await asyncio.sleep(1)

        assert early == ([3], node.index - 1)
        assert frozen[2] == "not ready: web.1/proxy: HAProxy stopped responding; restarting in 1s"
        assert node.runtime.stops == [(FIRST.id, "", timedelta())]
        assert (node.status(FIRST), node.endpoints(FIRST)) == (READY, [3])


@in_virtual_time
async def test_an_overloaded_proxy_keeps_running_and_does_not_block_rollouts(
    tmp_path: Path,
) -> None:
    async with Node(tmp_path, FIRST).agent() as node:
        node.driver.failures[FIRST.id], node.runtime.working = SILENT, {FIRST.id}

        await node.assign(a_callee(3), seconds=50)
        slow = node.status(FIRST)[1:], node.applied_index
        del node.driver.failures[FIRST.id]
        await asyncio.sleep(1)

        assert slow == ((Health.NONE, "web.1/proxy: it is slow to apply changes"), node.index)
        assert (node.runtime.stops, node.status(FIRST), node.endpoints(FIRST)) == ([], READY, [3])


@in_virtual_time
async def test_proxies_that_freeze_together_are_restarted_one_at_a_time(tmp_path: Path) -> None:
    tasks = [with_proxy(slot) for slot in range(1, 11)]
    async with Node(tmp_path, *tasks).agent() as node:
        node.driver.failures = {task.id: SILENT for task in tasks}

        await node.assign(a_callee(3), seconds=7)
        node.driver.failures.clear()
        await asyncio.sleep(30)

        assert len(node.runtime.stops) == 1
        assert {node.status(task) for task in tasks} == {READY}


@in_virtual_time
async def test_a_slow_container_runtime_does_not_restart_a_proxy(tmp_path: Path) -> None:
    async with Node(tmp_path, FIRST).agent() as node:
        node.runtime.hold["execute"] = asyncio.Event()

        await node.assign(a_callee(1), a_callee(1, name="billing"), seconds=90)

        assert (node.runtime.stops, node.applied_index) == ([], node.index)


@in_virtual_time
async def test_a_rejected_change_shows_in_the_task_and_is_retried(tmp_path: Path) -> None:
    async with Node(tmp_path, FIRST).agent() as node:
        node.runtime.outputs[LOAD_RULES] = ExecOutput(stdout=b"", stderr=b"No\nway", exit_code=1)

        await node.assign(a_callee(1), a_callee(1, name="billing"), seconds=1)
        early = node.status(FIRST)[1:], node.applied_index
        await asyncio.sleep(20)
        late_index = node.applied_index
        node.runtime.outputs.clear()
        await asyncio.sleep(15)

        message = "web.1/proxy: cannot load the redirect rules: No"
        assert (early, late_index) == (((Health.NONE, message), node.index - 1), node.index)
        assert (node.status(FIRST), node.runtime.stops) == (READY, [])


@in_virtual_time
async def test_a_full_proxy_shows_in_its_task_which_stays_ready(tmp_path: Path) -> None:
    async with Node(tmp_path, FIRST).agent() as node:
        node.driver.warnings[FIRST.id] = "it is full"
        await asyncio.sleep(5)
        full = node.status(FIRST)
        node.driver.warnings.clear()
        await asyncio.sleep(5)

        assert (full, node.status(FIRST)) == ((*READY[:2], "web.1/proxy: it is full"), READY)


@in_virtual_time
async def test_a_proxy_that_never_serves_fails_a_job_and_counts_for_a_service(
    tmp_path: Path,
) -> None:
    job = replace(with_proxy(2, restart=NEVER), run=1)
    node = Node(tmp_path, FIRST, job)
    node.driver.failures |= dict.fromkeys((FIRST.id, job.id), DriverError("rejected"))

    async with node.agent():
        await asyncio.sleep(20)

    served, ran = (node.reporter.latest[each.id] for each in (FIRST, job))
    assert (served.state, served.failures) == (TaskState.STARTING, 1)
    assert (ran.state, ran.failures) == (TaskState.FAILED, 1)
    assert ran.message == f"{job.name}/proxy: rejected"


@in_virtual_time
async def test_a_new_agent_keeps_a_serving_proxy_that_rejects_its_state(tmp_path: Path) -> None:
    node = Node(tmp_path, FIRST)
    async with node.agent():
        node.driver.failures[FIRST.id] = DriverError("rejected")

    async with node.agent():
        await asyncio.sleep(30)

    assert (node.status(FIRST)[1:], node.runtime.stops) == (
        (Health.NONE, "web.1/proxy: rejected"),
        [],
    )


@in_virtual_time
async def test_a_task_is_ready_only_while_its_proxy_serves_a_valid_certificate(
    tmp_path: Path,
) -> None:
    async with Node(tmp_path, FIRST, SECOND).agent() as node:
        node.driver.failures[FIRST.id] = DriverError("the proxy rejected the task's certificate")

        await asyncio.sleep(LIFETIME + 10)

        assert (node.status(FIRST)[1], node.status(SECOND)) == (Health.UNHEALTHY, READY)
        assert node.status(FIRST)[2].endswith("the proxy rejected the task's certificate")
        assert node.driver.served[SECOND.id].identity == node.identities.get(SECOND.id)


@in_virtual_time
async def test_a_node_that_has_lost_haproxy_says_what_to_do(tmp_path: Path) -> None:
    node = Node(tmp_path, FIRST)
    node.programs = None
    async with node.agent():
        message = node.status(FIRST)[2]
        node.programs = PROGRAMS
        await asyncio.sleep(5)

        assert message.startswith(
            "web.1/proxy: HAProxy is not installed on this node: run site.yml"
        )
        assert node.status(FIRST) == READY


@in_virtual_time
async def test_statistics_leave_out_a_proxy_that_does_not_respond(tmp_path: Path) -> None:
    async with Node(tmp_path, FIRST, SECOND).agent() as node:
        node.driver.failures[FIRST.id] = SILENT

        assert list(await node.proxies.stats()) == [SECOND.id]


@in_virtual_time
async def test_a_new_agent_removes_the_proxy_of_a_task_that_is_gone(tmp_path: Path) -> None:
    node = Node(tmp_path, FIRST)
    async with node.agent():
        node.tasks = ()
    async with node.agent():
        assert node.runtime.story[2:] == ["stop web", "stop proxy"]
        assert (node.driver.task_ids(), await node.runtime.instances()) == (set(), ())
