"""Tests the identities of a node's tasks, with real runners and a scripted leader."""

import asyncio
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import timedelta
from pathlib import Path
from typing import Any

from warren.model.errors import DriverError
from warren.model.identities import DIRECTORY, IdentitySettings, StoredIdentity, TaskIdentity
from warren.model.identity_ca import IdentityReport, IdentityRequest, IdentityTrust, IssuedIdentity
from warren.model.instances import Instance, InstanceState
from warren.model.proxies import ProxySettings
from warren.model.sidecars import Sidecar
from warren.model.tasks import Health, Task, TaskState
from warren.pki import certificates, identity_certificates
from warren.testing.fake_runtime import FakeRuntime
from warren.testing.fake_task_files import FakeTaskFiles
from warren.worker.metrics import task_metrics
from warren.worker.tasks.identities import IdentityStore

from tests.unit.worker.executor_kit import SERVICES, Agent, an_agent, settle
from tests.unit.worker.virtual_time import START, in_virtual_time, now
from tests.unit.worker.worker_kit import a_task, running, stopped

LIFETIME = 700
"""The lifetime in seconds. A renewal comes after 75 to 100."""
OLD, NEW = (identity_certificates.create_ca("c1", START) for _ in range(2))
WAITING = "waiting for an identity certificate: "


class Leader:
    """Responds to a store's requests while its session is open."""

    def __init__(self) -> None:
        self.batches: list[int] = []
        self.error = ""
        self.is_silent = False
        self.clock_error = timedelta()
        self._step, self._cas = 1, (OLD,)

    @asynccontextmanager
    async def session(self, store: IdentityStore) -> AsyncIterator[None]:
        self._store = store
        self._send_trust()
        async with running(store.send_requests(self._respond)):
            await settle()
            yield

    async def trust(self, *cas: Any) -> None:
        """Starts the next step, in which the first CA signs."""
        self._step, self._cas = self._step + 1, cas
        self._send_trust()
        await settle()

    def _send_trust(self) -> None:
        bundle = "".join(each.certificate for each in self._cas)
        signer = certificates.key_id(self._cas[0].certificate)
        self._store.trust(IdentityTrust(step=self._step, certificates=bundle, signer=signer))

    async def _respond(self, requests: Sequence[IdentityRequest]) -> None:
        self.batches.append(len(requests))
        if not self.is_silent:
            asyncio.get_running_loop().call_soon(self._store.take, list(map(self._sign, requests)))

    def _sign(self, request: IdentityRequest) -> IssuedIdentity:
        issued = IssuedIdentity(task_id=request.task_id, public_key=request.public_key)
        if self.error:
            return replace(issued, error=self.error)
        certificate = identity_certificates.IdentitySigner(self._cas[0]).sign(
            request.public_key,
            service="web",
            dns_names=(),
            now=now() + self.clock_error,
            lifetime=timedelta(seconds=LIFETIME),
        )
        return replace(issued, certificate=certificate)


class Node:
    """A host, whose runtime and files outlast its agents."""

    def __init__(self, directory: Path, *tasks: Task) -> None:
        self.runtime, self.files, self.leader = FakeRuntime(now=now), FakeTaskFiles(), Leader()
        self._directory, self._tasks = directory, tasks

    @asynccontextmanager
    async def agent(self) -> AsyncIterator[Agent]:
        async with (
            an_agent(self._directory, self.runtime, self._tasks, files=self.files) as agent,
            running(agent.identities.run()),
        ):
            yield agent

    @asynccontextmanager
    async def connected_agent(self) -> AsyncIterator[Agent]:
        async with self.agent() as agent, self.leader.session(agent.identities):
            yield agent


def with_identity(slot: int = 1, *, signal: str = "", **template: Any) -> Task:
    task, settings = a_task(slot), IdentitySettings(signal=signal)
    return replace(task, template=replace(task.template, identity=settings, **template))


def current(store: IdentityStore, task: Task) -> TaskIdentity:
    identity = store.get(task.id)
    assert identity is not None
    return identity


async def reported(store: IdentityStore) -> IdentityReport:
    await settle()
    store.report.begin_session()
    return await store.report.wait_update()


@in_virtual_time
async def test_every_container_of_a_task_with_an_identity_gets_the_files(tmp_path: Path) -> None:
    task = with_identity(sidecars=(Sidecar(name="tunnel", image="tunnel:1"),))
    node = Node(tmp_path, task, a_task(2))

    async with node.connected_agent() as agent:
        assert agent.states() == {"web-1": TaskState.RUNNING, "web-2": TaskState.RUNNING}

    targets = {
        (o.task.slot, o.container): [m.target for m in o.mounts] for o in node.runtime.orders
    }
    assert targets == {(1, "tunnel"): [DIRECTORY], (1, ""): [DIRECTORY], (2, ""): []}
    assert node.leader.batches == [1]


@in_virtual_time
async def test_tasks_ask_in_batches_and_each_has_its_own_key(tmp_path: Path) -> None:
    node = Node(tmp_path, *map(with_identity, range(1, 104)))

    async with node.connected_agent():
        assert node.leader.batches == [100, 3]

    assert len({each.identity.key for each in node.files.identities.values()}) == 103


@in_virtual_time
async def test_a_renewal_keeps_the_key_and_signals_only_the_own_container(tmp_path: Path) -> None:
    task = with_identity(signal="HUP", sidecars=(Sidecar(name="tunnel", image="tunnel:1"),))
    node = Node(tmp_path, task)
    async with node.connected_agent() as agent:
        first = current(agent.identities, task)
        await asyncio.sleep(74)
        assert (current(agent.identities, task), node.runtime.signals) == (first, [])

        await asyncio.sleep(27)

        second = current(agent.identities, task)
    assert (second.key, second.expires_at > first.expires_at) == (first.key, True)
    assert node.runtime.signals == [(task.id, "", "HUP")]


@in_virtual_time
async def test_the_next_agent_sends_a_signal_that_failed(tmp_path: Path) -> None:
    node = Node(tmp_path, task := with_identity(signal="HUP"))
    async with node.connected_agent() as agent:
        node.runtime.fail_next("send_signal", DriverError("the runtime is busy"))
        await node.leader.trust(OLD, NEW)
        report = await reported(agent.identities)
        assert (report.step, report.identities[0].problem) == (1, "the runtime is busy")

    async with node.connected_agent() as agent:
        assert (await reported(agent.identities)).step == 2
    assert node.runtime.signals == [(task.id, "", "HUP")]


@in_virtual_time
async def test_a_new_agent_needs_no_manager_and_asks_for_nothing(tmp_path: Path) -> None:
    node = Node(tmp_path, task := with_identity())
    async with node.connected_agent() as agent:
        first = current(agent.identities, task)
    node.runtime.exit(task.id, 1)

    async with node.agent() as agent:
        await asyncio.sleep(30)
        assert (agent.status(task).state, len(node.runtime.orders)) == (TaskState.RUNNING, 2)
        async with node.leader.session(agent.identities):
            assert (current(agent.identities, task), node.leader.batches) == (first, [1])


@in_virtual_time
async def test_after_a_reboot_a_task_waits_and_says_why(tmp_path: Path) -> None:
    node = Node(tmp_path, task := with_identity())
    async with node.connected_agent():
        node.runtime.lose(task.id)
        node.files.reboot()

    async with node.agent() as agent:
        await asyncio.sleep(60)
        assert agent.status(task).message == f"{WAITING}no manager is reachable"
        async with node.leader.session(agent.identities):
            assert agent.status(task).state is TaskState.RUNNING


@in_virtual_time
async def test_an_expired_certificate_makes_the_task_not_ready_until_it_is_renewed(
    tmp_path: Path,
) -> None:
    node = Node(tmp_path, task := with_identity())
    async with node.agent() as agent:
        async with node.leader.session(agent.identities):
            ready = agent.status(task)
        await asyncio.sleep(LIFETIME - 1)
        assert agent.status(task) == ready

        await asyncio.sleep(2)

        expiry = "its identity certificate expired at 2026-01-01 00:11:40 UTC"
        message = f"not ready: {expiry}: no manager is reachable"
        assert agent.status(task) == replace(ready, health=Health.UNHEALTHY, message=message)
        async with node.leader.session(agent.identities):
            assert agent.status(task) == ready
    assert (len(node.runtime.orders), node.runtime.stops) == (1, [])


@in_virtual_time
async def test_a_refusal_is_shown_and_retried_with_backoff(tmp_path: Path) -> None:
    node = Node(tmp_path, task := with_identity())
    node.leader.error = "the identity CA has expired"
    async with node.connected_agent() as agent:
        await asyncio.sleep(60)
        assert agent.status(task).message == f"{WAITING}the identity CA has expired"
        assert len(node.leader.batches) == 7

        node.leader.error = ""
        await asyncio.sleep(30)

        assert agent.status(task).state is TaskState.RUNNING


@in_virtual_time
async def test_a_request_without_a_response_is_repeated(tmp_path: Path) -> None:
    node = Node(tmp_path, task := with_identity())
    node.leader.is_silent = True

    async with node.connected_agent() as agent:
        await asyncio.sleep(15)

        assert agent.status(task).message == f"{WAITING}the leader has not responded to the request"
        assert node.leader.batches == [1, 1]


@in_virtual_time
async def test_a_certificate_that_cannot_be_written_is_not_used(tmp_path: Path) -> None:
    class FullFiles(FakeTaskFiles):
        def keep_identity(self, task_id: str, stored: StoredIdentity) -> None:
            raise DriverError("no space left")

    node = Node(tmp_path, task := with_identity())
    node.files = FullFiles()

    async with node.connected_agent() as agent:
        assert agent.status(task).message == f"{WAITING}no space left"
        assert agent.identities.get(task.id) is None


@in_virtual_time
async def test_a_clock_that_is_five_minutes_off_changes_nothing(tmp_path: Path) -> None:
    for minutes in (-5, 5):
        node = Node(tmp_path / str(minutes), task := with_identity())
        node.leader.clock_error = timedelta(minutes=minutes)

        async with node.connected_agent() as agent:
            await asyncio.sleep(210)

            assert (agent.status(task).message, node.leader.batches) == ("", [1, 1, 1])


@in_virtual_time
async def test_the_identity_ends_with_the_task(tmp_path: Path) -> None:
    node = Node(tmp_path, task := with_identity())
    async with node.connected_agent() as agent:
        agent.executor.assign([stopped(task)], SERVICES)
        await asyncio.sleep(LIFETIME)

        assert (node.files.task_ids(), node.leader.batches) == (frozenset(), [1])
        assert await reported(agent.identities) == IdentityReport(step=1)


@in_virtual_time
async def test_a_new_agent_removes_the_identity_of_a_task_that_is_gone(tmp_path: Path) -> None:
    node = Node(tmp_path, with_identity())
    async with node.connected_agent():
        assert node.files.task_ids()

    async with an_agent(tmp_path, node.runtime, [], files=node.files) as agent:
        await asyncio.sleep(30)

        assert (node.files.task_ids(), agent.identities.served()) == (frozenset(), ())


@asynccontextmanager
async def a_proxied_task() -> AsyncIterator[tuple[IdentityStore, Leader, Task]]:
    """Yields a store with one task, whose proxy has confirmed its first certificate."""
    task = replace(a_task(), template=replace(a_task().template, proxy=ProxySettings()))
    proxy = Instance(
        task_id=task.id, container="proxy", attempt=0, sandbox_id="s", state=InstanceState.RUNNING
    )
    store, leader = IdentityStore(FakeTaskFiles(), FakeRuntime(), now), Leader()
    store.track(task, {"proxy": proxy}, lambda: None)
    async with running(store.run()), leader.session(store):
        store.confirm_served(task.id, current(store, task))
        yield store, leader, task


@in_virtual_time
async def test_each_step_of_a_rotation_is_acknowledged_once_the_proxy_has_it() -> None:
    async with a_proxied_task() as (store, leader, task):
        changes: list[TaskIdentity] = [current(store, task)]
        store.subscribe(lambda _: changes.append(current(store, task)))
        assert (await reported(store)).step == 1

        for step, cas in enumerate([(OLD, NEW), (NEW, OLD), (NEW,)], 2):
            await leader.trust(*cas)
            assert (await reported(store)).step == step - 1
            store.confirm_served(task.id, current(store, task))
            assert (await reported(store)).step == step

    old, both, new = OLD.certificate, OLD.certificate + NEW.certificate, NEW.certificate
    assert [each.trusted_cas for each in changes] == [old, both, both, new]
    assert [each.certificate == changes[0].certificate for each in changes[1:3]] == [True, False]


@in_virtual_time
async def test_expiry_is_judged_by_the_certificate_that_the_proxy_serves() -> None:
    async with a_proxied_task() as (store, _, task):
        await asyncio.sleep(LIFETIME + 1)

        (metric,) = task_metrics.of_identities(store.served(), [task])
        assert [each.value for each in metric.samples] == [START.timestamp() + LIFETIME]
        assert store.expiry(task.id).endswith("its proxy has not loaded the new one")
        store.confirm_served(task.id, current(store, task))
        assert store.expiry(task.id) == ""
