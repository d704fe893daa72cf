"""Tests the lifecycle of tasks with sidecars and init containers, with fakes in virtual time."""

import asyncio
from dataclasses import replace
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest
from warren.api import convert, warren_pb2
from warren.core.jobs import runs
from warren.core.rollouts import failures
from warren.drivers.runtime.protocols import StartRequest
from warren.model.checks import HealthCheck, TcpCheck
from warren.model.errors import DriverError, RuntimeUnavailable
from warren.model.instances import Instance, InstanceState
from warren.model.secrets import FileKey, FileKind, SecretReference, TaskFile
from warren.model.security import Security
from warren.model.services import RestartCondition, RestartPolicy
from warren.model.sidecars import Sidecar
from warren.model.tasks import DesiredState, Health, Task, TaskState
from warren.model.units import Bytes
from warren.model.volumes import MountKind, MountSpec
from warren.testing.fake_prober import FakeListener, FakeProber
from warren.testing.fake_runtime import FakeRuntime, Program
from warren.testing.fake_task_files import FakeTaskFiles
from warren.worker.tasks.start_limiter import MAX_CONCURRENT_STARTS

from tests.unit.worker.executor_kit import SERVICES, an_agent
from tests.unit.worker.virtual_time import in_virtual_time, now
from tests.unit.worker.worker_kit import a_task, stopped

SECOND = timedelta(seconds=1)
ADDRESS = "10.88.1.2"
TUNNEL = Sidecar(name="tunnel", image="tunnel:1")
CHECKED = replace(TUNNEL, health=HealthCheck(tcp=TcpCheck(port=5432), interval=SECOND))
MIGRATE = Sidecar(name="migrate", image="migrate:1", once=True)
SHIPPER = Sidecar(name="shipper", image="shipper:1")
EXPORTER = replace(CHECKED, name="exporter", image="exporter:1", optional=True)
SUCCEEDS = Program(exit_code=0)
NEVER = RestartPolicy(condition=RestartCondition.NONE)


class RecordingRuntime(FakeRuntime):
    """Records starts and stops in order. Each takes time, so that an agent can die between them."""

    def __init__(self, *, migrate: Program = SUCCEEDS, **options: Any) -> None:
        super().__init__(now=now, **options)
        self.programs["migrate:1",] = migrate
        self.story: list[str] = []

    async def start(self, order: StartRequest) -> Instance:
        await asyncio.sleep(0.01)
        instance = await super().start(order)
        self.story.append(f"start {order.container or 'web'}")
        await asyncio.sleep(0.01)
        return instance

    async def stop(self, instance: Instance, *, signal: str, grace: timedelta) -> None:
        self.story.append(f"stop {instance.container or 'web'}")
        await super().stop(instance, signal=signal, grace=grace)
        killed = self._instances[instance.task_id, instance.container, instance.attempt]
        await asyncio.sleep(grace.total_seconds() if killed.exit_code == 137 else 0.01)


def with_sidecars(*sidecars: Sidecar, slot: int = 1, run: int = 0, **values: Any) -> Task:
    task = a_task(slot)
    return replace(task, run=run, template=replace(task.template, sidecars=sidecars, **values))


def tmpfs_of(directory: Path, task: Task) -> set[str]:
    return {path.name for path in directory.glob(f"**/tasks/{task.id}/*")}


@in_virtual_time
async def test_containers_start_in_order_and_stop_in_reverse(tmp_path: Path) -> None:
    runtime, task = RecordingRuntime(), with_sidecars(TUNNEL, MIGRATE, SHIPPER)

    async with an_agent(tmp_path, runtime, [task]) as agent:
        await asyncio.sleep(1)
        running, instances = agent.status(task), await runtime.instances()
        agent.executor.assign([replace(task, desired=DesiredState.DRAINING)], SERVICES)
        await asyncio.sleep(5)
        while_draining = list(runtime.story)
        agent.executor.assign([stopped(task)], SERVICES)
        await asyncio.sleep(5)

    starts = ["start tunnel", "start migrate", "start shipper", "start web"]
    assert while_draining == starts
    assert runtime.story == [*starts, "stop web", "stop shipper", "stop tunnel"]
    assert (running.state, running.health, running.message) == (TaskState.RUNNING, Health.NONE, "")
    assert {(each.sandbox_id, each.address) for each in instances} == {("sandbox-1", ADDRESS)}
    assert agent.status(task).state is TaskState.STOPPED
    assert await runtime.instances() == ()


@in_virtual_time
async def test_the_next_container_waits_until_a_sidecar_is_healthy(tmp_path: Path) -> None:
    runtime, prober, task = RecordingRuntime(), FakeProber(), with_sidecars(CHECKED)
    prober.listeners = {}

    async with an_agent(tmp_path, runtime, [task], prober=prober) as agent:
        await asyncio.sleep(0.5)
        waiting, started = agent.status(task), list(runtime.story)
        prober.listeners[ADDRESS, 5432] = FakeListener()
        await asyncio.sleep(2)

    assert started == ["start tunnel"]
    assert (waiting.state, waiting.address) == (TaskState.STARTING, ADDRESS)
    assert waiting.message.startswith("web.1 waits for tunnel (")
    assert "connection refused" in waiting.message
    assert runtime.story == ["start tunnel", "start web"]


@in_virtual_time
async def test_nothing_starts_until_all_images_are_pulled(tmp_path: Path) -> None:
    runtime = RecordingRuntime(images=["example:1", "tunnel:1"])
    task = with_sidecars(TUNNEL, SHIPPER)

    async with an_agent(tmp_path, runtime, [task]) as agent:
        await asyncio.sleep(0.5)

    assert runtime.story == []
    message = "image shipper:1 does not exist in its registry; restarting in 1s"
    assert agent.status(task).message == message


@in_virtual_time
async def test_an_init_container_runs_again_after_a_reboot_but_not_at_a_restart(
    tmp_path: Path,
) -> None:
    runtime, task = RecordingRuntime(), with_sidecars(TUNNEL, MIGRATE)
    async with an_agent(tmp_path, runtime, [task]):
        await asyncio.sleep(1)
        runtime.story.clear()
        runtime.exit(task.id, 1)
        await asyncio.sleep(5)
    at_restart, runtime.story = runtime.story, []

    runtime.lose(task.id)
    async with an_agent(tmp_path, runtime, [task]) as agent:
        await asyncio.sleep(10)

    assert at_restart == ["start web"]
    assert runtime.story == ["start tunnel", "start migrate", "start web"]
    assert agent.status(task).state is TaskState.RUNNING
    assert len({each.sandbox_id for each in await runtime.instances()}) == 1


@pytest.mark.parametrize("milliseconds", range(5, 100, 10))
@in_virtual_time
async def test_each_container_starts_once_whenever_the_agent_dies(
    tmp_path: Path, milliseconds: int
) -> None:
    runtime, task = RecordingRuntime(), with_sidecars(TUNNEL, MIGRATE, SHIPPER)
    async with an_agent(tmp_path, runtime, [task]):
        await asyncio.sleep(milliseconds / 1000)

    async with an_agent(tmp_path, runtime, [task]) as agent:
        await asyncio.sleep(5)

    assert runtime.story == ["start tunnel", "start migrate", "start shipper", "start web"]
    assert (agent.status(task).state, agent.status(task).failures) == (TaskState.RUNNING, 0)


@in_virtual_time
async def test_a_failed_init_container_is_a_failed_attempt(tmp_path: Path) -> None:
    runtime = RecordingRuntime(migrate=Program(exit_code=3, output=("no such table",)))
    task = with_sidecars(TUNNEL, MIGRATE, restart=RestartPolicy(max_attempts=2))

    async with an_agent(tmp_path, runtime, [task]) as agent:
        await asyncio.sleep(0.5)
        first = agent.status(task)
        await asyncio.sleep(30)

    assert first.message == "web.1/migrate: exit code 3; restarting in 1s"
    assert (first.state, first.failures, first.last_log) == (
        TaskState.RESTARTING,
        1,
        "no such table",
    )
    assert runtime.story == ["start tunnel", *["start migrate"] * 3, "stop tunnel"]
    assert (agent.status(task).state, agent.status(task).exit_code) == (TaskState.FAILED, 3)


@in_virtual_time
async def test_an_init_container_fails_at_its_timeout_even_if_it_then_exits_with_0(
    tmp_path: Path,
) -> None:
    runtime = RecordingRuntime(migrate=Program(stop_exit_code=0))
    task = with_sidecars(replace(MIGRATE, timeout=60 * SECOND), restart=NEVER)

    async with an_agent(tmp_path, runtime, [task]) as agent:
        await asyncio.sleep(59)
        waiting = agent.status(task)
        await asyncio.sleep(5)

    assert (waiting.state, waiting.message) == (TaskState.STARTING, "web.1 waits for migrate")
    assert agent.status(task).state is TaskState.FAILED
    assert agent.status(task).message == "web.1/migrate: did not finish within 1m"
    assert runtime.story == ["start migrate", "stop migrate"]


@in_virtual_time
async def test_the_end_of_a_short_init_container_is_noticed_without_an_exit_event(
    tmp_path: Path,
) -> None:
    runtime, task = RecordingRuntime(migrate=Program()), with_sidecars(MIGRATE)
    runtime.hold["wait_end"] = asyncio.Event()

    async with an_agent(tmp_path, runtime, [task]) as agent:
        await asyncio.sleep(0.2)
        runtime.exit(task.id, 0, container="migrate")
        await asyncio.sleep(0.2)

    assert agent.status(task).state is TaskState.RUNNING


@in_virtual_time
async def test_waiting_init_containers_do_not_hold_the_start_slots(tmp_path: Path) -> None:
    waiting = [with_sidecars(MIGRATE, slot=slot + 2) for slot in range(MAX_CONCURRENT_STARTS)]

    async with an_agent(tmp_path, RecordingRuntime(migrate=Program()), waiting) as agent:
        await asyncio.sleep(1)
        agent.executor.assign([*waiting, a_task()], SERVICES)
        await asyncio.sleep(1)

    assert agent.states()["web-1"] is TaskState.RUNNING


@in_virtual_time
async def test_a_sidecar_restarts_alone_and_the_task_is_not_ready_meanwhile(tmp_path: Path) -> None:
    runtime, task = RecordingRuntime(), with_sidecars(TUNNEL, MIGRATE, restart=NEVER)
    runtime.programs["tunnel:1",] = Program(output=("broken pipe",))

    async with an_agent(tmp_path, runtime, [task]) as agent:
        await asyncio.sleep(1)
        runtime.story.clear()
        runtime.exit(task.id, 1, container="tunnel")
        await asyncio.sleep(0.5)
        down = replace(task, status=agent.status(task))
        await asyncio.sleep(5)
        back = replace(task, status=agent.status(task))
        await asyncio.sleep(task.template.restart.window.total_seconds())

    assert runtime.story == ["start tunnel"]
    assert down.status.message == "not ready: web.1/tunnel: exit code 1; restarting in 1s"
    assert (down.ready, down.status.last_log) == (False, "broken pipe")
    assert (back.ready, back.status.message, failures.is_failing(back)) == (True, "", True)
    assert agent.status(task).failures == 0


@in_virtual_time
async def test_a_sidecar_that_exits_at_once_backs_off_across_agent_restarts(tmp_path: Path) -> None:
    runtime, task = RecordingRuntime(), with_sidecars(TUNNEL)
    runtime.programs["tunnel:1",] = Program(exit_code=0)

    for _ in range(10):
        async with an_agent(tmp_path, runtime, [task]) as agent:
            await asyncio.sleep(1)

    assert runtime.story == ["start tunnel"] * 4
    assert agent.status(task).failures == 4
    assert agent.status(task).message == (
        "web.1/tunnel: exit code 0 (set once: true if it is meant to exit); restarting in 8s"
    )
    assert len(await runtime.instances()) == 1


@in_virtual_time
async def test_an_unhealthy_sidecar_is_restarted_alone(tmp_path: Path) -> None:
    runtime, prober, task = RecordingRuntime(), FakeProber(), with_sidecars(CHECKED)

    async with an_agent(tmp_path, runtime, [task], prober=prober) as agent:
        await asyncio.sleep(5)
        prober.listeners = {}
        await asyncio.sleep(3.5)
        down = agent.status(task)
        prober.listeners = None
        await asyncio.sleep(10)

    assert down.health is Health.UNHEALTHY
    assert down.message.startswith("not ready: web.1/tunnel: unhealthy: ")
    assert runtime.story == ["start tunnel", "start web", "stop tunnel", "start tunnel"]
    assert agent.status(task).health is Health.NONE


@in_virtual_time
async def test_a_task_stays_ready_through_a_restart_of_the_agent(tmp_path: Path) -> None:
    runtime, prober, task = RecordingRuntime(), FakeProber(), with_sidecars(CHECKED)
    async with an_agent(tmp_path, runtime, [task], prober=prober):
        await asyncio.sleep(5)
    prober.hold[task.id] = asyncio.Event()

    async with an_agent(tmp_path, runtime, [task], prober=prober) as agent:
        assert replace(task, status=agent.status(task)).ready


@in_virtual_time
async def test_a_job_completes_after_its_sidecars_have_stopped(tmp_path: Path) -> None:
    runtime, task = RecordingRuntime(), with_sidecars(TUNNEL, run=1, restart=NEVER)
    runtime.programs["tunnel:1",] = Program(ignores_stop_signal=True)

    async with an_agent(tmp_path, runtime, [task]) as agent:
        await asyncio.sleep(1)
        runtime.exit(task.id, 1, container="tunnel")
        await asyncio.sleep(5)
        seen = [agent.status(task)]
        runtime.exit(task.id, 0)
        for _ in range(2):
            await asyncio.sleep(8)
            seen.append(agent.status(task))

    assert [each.state for each in seen] == [
        TaskState.RUNNING,
        TaskState.STOPPING,
        TaskState.COMPLETE,
    ]
    assert [runs.failures_of(replace(task, status=each)) for each in seen] == [0, 0, 0]
    assert seen[-1].exit_code == 0


@pytest.mark.parametrize(
    ("program", "reason"),
    [(Program(exit_code=1), "exit code 1"), (Program(stop_exit_code=0), "unhealthy: ")],
    ids=["exits", "stays up"],
)
@pytest.mark.parametrize("restart", [NEVER, RestartPolicy(max_attempts=2)], ids=["0", "2"])
@in_virtual_time
async def test_a_sidecar_that_never_becomes_healthy_uses_up_the_attempts_of_a_job(
    tmp_path: Path, program: Program, reason: str, restart: RestartPolicy
) -> None:
    runtime, prober = RecordingRuntime(), FakeProber()
    runtime.programs["tunnel:1",], prober.listeners = program, {}
    task = with_sidecars(CHECKED, run=1, restart=restart)

    async with an_agent(tmp_path, runtime, [task], prober=prober) as agent:
        await asyncio.sleep(60)

    status, attempts = agent.status(task), restart.max_attempts + 1
    assert (status.state, status.failures) == (TaskState.FAILED, attempts)
    assert status.message.startswith(f"{task.name}/tunnel: {reason}")
    assert status.exit_code == program.exit_code
    assert [each.container for each in runtime.orders] == ["tunnel"] * attempts


@in_virtual_time
async def test_a_sidecar_that_ends_with_the_process_of_a_job_adds_no_failure(
    tmp_path: Path,
) -> None:
    runtime, task = RecordingRuntime(), with_sidecars(TUNNEL, run=1)

    async with an_agent(tmp_path, runtime, [task]) as agent:
        await asyncio.sleep(1)
        runtime.exit(task.id, 1)
        runtime.exit(task.id, 1, container="tunnel")
        await asyncio.sleep(10)

    assert (agent.status(task).state, agent.status(task).failures) == (TaskState.RUNNING, 1)


@in_virtual_time
async def test_a_sidecar_that_never_becomes_healthy_fails_a_rollout_but_not_the_task(
    tmp_path: Path,
) -> None:
    prober, task = FakeProber(), with_sidecars(CHECKED, restart=NEVER)
    prober.listeners = {}

    async with an_agent(tmp_path, RecordingRuntime(), [task], prober=prober) as agent:
        await asyncio.sleep(10)
        waiting = replace(task, status=agent.status(task))
        prober.listeners = None
        await asyncio.sleep(10)

    assert (waiting.status.state, failures.is_failing(waiting)) == (TaskState.STARTING, True)
    assert agent.status(task).state is TaskState.RUNNING


@in_virtual_time
async def test_a_job_with_sidecars_is_not_repeated_after_a_reboot(tmp_path: Path) -> None:
    task = with_sidecars(TUNNEL, run=1, restart=NEVER)
    async with an_agent(tmp_path, RecordingRuntime(), [task]):
        await asyncio.sleep(1)

    async with an_agent(tmp_path, runtime := RecordingRuntime(), [task]) as agent:
        await asyncio.sleep(5)

    assert (agent.status(task).state, runtime.story) == (TaskState.LOST, [])


@in_virtual_time
async def test_containers_share_one_grace_period_but_each_gets_two_seconds(tmp_path: Path) -> None:
    runtime = RecordingRuntime()
    task = with_sidecars(replace(TUNNEL, stop_signal="SIGINT"), SHIPPER)
    runtime.programs["shipper:1",] = Program(ignores_stop_signal=True)

    async with an_agent(tmp_path, runtime, [task]) as agent:
        await asyncio.sleep(1)
        agent.executor.assign([stopped(task)], SERVICES)
        await asyncio.sleep(5)
        stopping = agent.status(task)
        await asyncio.sleep(10)

    assert stopping.state is TaskState.STOPPING
    stops = [(signal, round(grace.total_seconds())) for _, signal, grace in runtime.stops]
    assert stops == [("", 10), ("", 10), ("SIGINT", 2)]


@in_virtual_time
async def test_the_sidecars_of_an_unknown_task_are_removed(tmp_path: Path) -> None:
    runtime = RecordingRuntime()
    async with an_agent(tmp_path, runtime, [with_sidecars(TUNNEL, MIGRATE, SHIPPER)]):
        await asyncio.sleep(1)

    async with an_agent(tmp_path, runtime, []):
        await asyncio.sleep(5)

    assert runtime.story[4:] == ["stop web", "stop shipper", "stop tunnel"]
    assert await runtime.instances() == ()


@pytest.mark.parametrize(
    ("error", "failures"), [(RuntimeUnavailable("no answer"), 0), (DriverError("no such user"), 1)]
)
@in_virtual_time
async def test_a_sidecar_that_could_not_start_is_retried(
    tmp_path: Path, error: DriverError, failures: int
) -> None:
    runtime, task = RecordingRuntime(), with_sidecars(TUNNEL)
    runtime.fail_next("start", error)

    async with an_agent(tmp_path, runtime, [task]) as agent:
        await asyncio.sleep(0.1)
        message = agent.status(task).message
        await asyncio.sleep(5)

    assert message.startswith(f"web.1/tunnel: {error}")
    assert (agent.status(task).state, agent.status(task).failures) == (TaskState.RUNNING, failures)


@in_virtual_time
async def test_a_sandbox_that_dies_during_the_start_is_set_up_again_in_order(
    tmp_path: Path,
) -> None:
    runtime, task = RecordingRuntime(), with_sidecars(MIGRATE)

    async with an_agent(tmp_path, runtime, [task]):
        await asyncio.sleep(0.015)
        runtime.lose(task.id)
        await asyncio.sleep(5)

    assert runtime.story == ["start migrate", "start migrate", "start web"]
    assert [each.state for each in await runtime.instances()] == [
        InstanceState.RUNNING,
        InstanceState.EXITED,
    ]


@in_virtual_time
async def test_a_node_refuses_a_task_with_a_privileged_sidecar(tmp_path: Path) -> None:
    runtime = RecordingRuntime()
    task = with_sidecars(TUNNEL, replace(SHIPPER, security=Security(privileged=True)))

    async with an_agent(tmp_path, runtime, [task]) as agent:
        await asyncio.sleep(0.5)

    assert "w1 does not let tasks run privileged" in agent.status(task).message
    assert runtime.orders == []


@in_virtual_time
async def test_each_container_gets_only_its_own_secrets(tmp_path: Path) -> None:
    files, runtime = FakeTaskFiles(), RecordingRuntime()
    task = with_sidecars(replace(TUNNEL, secrets=(SecretReference(name="key", pinned=1),)))
    file = TaskFile(key=FileKey(kind=FileKind.SECRET, name="key", number=1), data=b"x")

    async with an_agent(tmp_path, runtime, [task], files=files) as agent:
        agent.files.take(warren_pb2.TaskFiles(files=[convert.to_message(file)]))
        await asyncio.sleep(1)

    targets = {each.container: [m.target for m in each.mounts] for each in runtime.orders}
    assert targets == {"tunnel": ["/run/secrets"], "": []}


@in_virtual_time
async def test_a_tmpfs_with_a_source_is_shared_and_outlives_restarts(tmp_path: Path) -> None:
    shared = MountSpec(type=MountKind.TMPFS, source="work", target="/work")
    private = MountSpec(type=MountKind.TMPFS, target="/tmp")
    sidecar = replace(TUNNEL, mounts=(shared, private))
    runtime = RecordingRuntime()
    task = with_sidecars(sidecar, mounts=(replace(shared, size=Bytes(4096)), private))

    async with an_agent(tmp_path, runtime, [task]) as agent:
        await asyncio.sleep(1)
        runtime.exit(task.id, 1)
        await asyncio.sleep(5)
        mounted = tmpfs_of(tmp_path, task)
        agent.executor.assign([stopped(task)], SERVICES)
        await asyncio.sleep(5)

    sources = [[mount.source.name for mount in order.mounts] for order in runtime.orders]
    assert sources == [
        ["shared.work", "tunnel+0.1"],
        ["shared.work", "0.1"],
        ["shared.work", "1.1"],
    ]
    assert mounted == {"shared.work", "tunnel+0.1", "1.1"}
    assert tmpfs_of(tmp_path, task) == set()


@pytest.mark.parametrize(
    ("program", "reason"),
    [(Program(exit_code=1), "exit code 1; restarting in "), (Program(), "unhealthy: ")],
    ids=["exits", "stays up"],
)
@pytest.mark.parametrize("run", [0, 1], ids=["service", "job"])
@in_virtual_time
async def test_a_failing_optional_sidecar_is_reported_and_the_task_stays_ready(
    tmp_path: Path, program: Program, reason: str, run: int
) -> None:
    runtime, prober = RecordingRuntime(), FakeProber()
    runtime.programs["exporter:1",], prober.listeners = program, {}
    restart = replace(NEVER, delay=timedelta())
    task, seen = with_sidecars(EXPORTER, TUNNEL, run=run, restart=restart), []

    async with an_agent(tmp_path, runtime, [task], prober=prober) as agent:
        for _ in range(60):
            await asyncio.sleep(0.5)
            seen.append(replace(task, status=agent.status(task)))

    assert runtime.story[:3] == ["start exporter", "start tunnel", "start web"]
    assert set(runtime.story[3:]) - {"stop exporter"} == {"start exporter"}
    assert {(each.ready, failures.is_failing(each)) for each in seen} == {(True, False)}
    messages = [each.status.message.removeprefix("optional sidecar exporter: ") for each in seen]
    assert all(messages)
    assert any(each.startswith(reason) for each in messages)


@in_virtual_time
async def test_an_optional_sidecar_that_could_not_start_joins_the_task_later(
    tmp_path: Path,
) -> None:
    runtime, task = RecordingRuntime(), with_sidecars(EXPORTER, restart=NEVER)
    runtime.fail_next("start", DriverError("no such user"))

    async with an_agent(tmp_path, runtime, [task]) as agent:
        messages = []
        for seconds in (0.5, 5, task.template.restart.window.total_seconds()):
            await asyncio.sleep(seconds)
            messages.append(agent.status(task).message)

    assert runtime.story == ["start web", "start exporter"]
    assert len({each.sandbox_id for each in await runtime.instances()}) == 1
    assert messages == [
        "optional sidecar exporter: no such user; restarting in 1s",
        "optional sidecar exporter: restarted after 1 failure",
        "",
    ]


@in_virtual_time
async def test_an_unhealthy_optional_sidecar_is_stopped_without_draining_the_task(
    tmp_path: Path,
) -> None:
    async def never_withdrawn(_: Task) -> None:
        await asyncio.Event().wait()

    runtime, prober = RecordingRuntime(), FakeProber()
    task, prober.listeners = with_sidecars(EXPORTER, drain_delay=60 * SECOND), {}

    async with an_agent(tmp_path, runtime, [task], prober=prober, wait_withdrawn=never_withdrawn):
        await asyncio.sleep(6)

    assert [grace for _, _, grace in runtime.stops] == [2 * SECOND]


@in_virtual_time
async def test_an_optional_sidecar_does_not_hide_the_failure_of_another(tmp_path: Path) -> None:
    runtime, task = RecordingRuntime(), with_sidecars(EXPORTER, TUNNEL)
    runtime.programs["exporter:1",] = Program(exit_code=1)

    async with an_agent(tmp_path, runtime, [task]) as agent:
        await asyncio.sleep(20)
        runtime.exit(task.id, 2, container="tunnel")
        await asyncio.sleep(0.5)
        down = agent.status(task)
        await asyncio.sleep(2)

    assert down.message == "not ready: web.1/tunnel: exit code 2; restarting in 1s"
    assert replace(task, status=agent.status(task)).ready
