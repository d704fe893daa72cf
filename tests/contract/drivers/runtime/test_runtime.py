"""Tests the `Runtime` contract against the fake and the real driver."""

import asyncio
from datetime import timedelta
from pathlib import Path

import pytest
from warren.drivers.runtime.protocols import ExecOutput, Runtime, StartRequest
from warren.model.errors import DeadlineExceeded, DriverError, ImageUnavailable
from warren.model.instances import Instance, InstanceState
from warren.model.services import PullPolicy
from warren.testing.fake_runtime import FakeRuntime

from tests.contract.support.images import BUSYBOX
from tests.contract.support.start_requests import (
    FAILS,
    IGNORES_SIGTERM,
    PRINTS,
    TAKES_RTMIN_16,
    TAKES_USR1,
    a_start_request,
)

_SOON = timedelta(seconds=10)


async def wait_exited(runtime: Runtime, task_id: str) -> Instance:
    """Polls until the task's process has exited, and returns its instance."""
    async with asyncio.timeout(10):
        while True:
            for instance in await runtime.instances():
                if (instance.task_id, instance.state) == (task_id, InstanceState.EXITED):
                    return instance
            await asyncio.sleep(0.01)


async def start_ready(runtime: Runtime, order: StartRequest) -> Instance:
    """Starts the task and waits until its process reports that it is ready for signals."""
    started = await runtime.start(order)
    async with asyncio.timeout(10):
        while "ready" not in written(order.log_path):  # noqa: ASYNC110
            await asyncio.sleep(0.01)
    return started


def written(log: Path) -> str:
    """Returns the current content of the log."""
    return log.read_text() if log.exists() else ""


async def test_reports_its_name_and_version(runtime: Runtime) -> None:
    name, version = (await runtime.version()).split()

    assert name.isalpha()
    assert version[0].isdigit()


async def test_a_started_task_is_listed_as_it_was_returned(runtime: Runtime, log_dir: Path) -> None:
    started = await runtime.start(a_start_request(log_dir))

    assert await runtime.instances() == (started,)
    assert (started.task_id, started.attempt) == ("web-1-aaaaa", 0)
    assert started.state is InstanceState.RUNNING
    assert started.address.startswith("10.88.1.")
    assert started.image_digest == await runtime.ensure_image(BUSYBOX, PullPolicy.NEVER, None)
    assert started.started_at is not None
    assert (started.exit_code, started.finished_at) == (None, None)


async def test_starting_the_same_attempt_again_returns_the_running_one(
    runtime: Runtime, log_dir: Path
) -> None:
    first = await runtime.start(a_start_request(log_dir))

    second = await runtime.start(a_start_request(log_dir))

    assert second == first
    assert await runtime.instances() == (first,)


async def test_reports_that_a_process_has_exited(runtime: Runtime, log_dir: Path) -> None:
    told = asyncio.create_task(runtime.wait_end())
    await runtime.start(a_start_request(log_dir))
    await asyncio.sleep(0)
    early = told.done()

    await runtime.stop(*await runtime.instances(), signal="", grace=timedelta())

    async with asyncio.timeout(10):
        await told
    assert not early


async def test_an_attempt_that_has_ended_is_not_run_again(runtime: Runtime, log_dir: Path) -> None:
    await runtime.start(a_start_request(log_dir, command=FAILS))
    ended = await wait_exited(runtime, "web-1-aaaaa")

    again = await runtime.start(a_start_request(log_dir, command=FAILS))

    assert again == ended


async def restarted(runtime: Runtime, log_dir: Path, attempt: int = 1) -> tuple[Instance, Instance]:
    """Returns a first attempt that has exited, and the next attempt in its sandbox."""
    await runtime.start(a_start_request(log_dir, command=FAILS))
    ended = await wait_exited(runtime, "web-1-aaaaa")
    order = a_start_request(log_dir, attempt=attempt, sandbox_id=ended.sandbox_id)
    return ended, await runtime.start(order)


async def test_the_next_attempt_in_the_same_sandbox_has_the_same_address(
    runtime: Runtime, log_dir: Path
) -> None:
    first = await runtime.start(a_start_request(log_dir, command=FAILS))
    ended = await wait_exited(runtime, "web-1-aaaaa")

    second = await runtime.start(a_start_request(log_dir, attempt=1, sandbox_id=ended.sandbox_id))

    assert (second.attempt, second.state) == (1, InstanceState.RUNNING)
    assert (second.sandbox_id, second.address) == (first.sandbox_id, first.address)
    assert second.container_id != first.container_id
    assert await runtime.instances() == (ended, second)


async def test_removing_an_ended_attempt_leaves_the_one_in_its_sandbox_alone(
    runtime: Runtime, log_dir: Path
) -> None:
    ended, second = await restarted(runtime, log_dir)

    await runtime.remove(ended)
    await runtime.remove(ended)

    assert await runtime.instances() == (second,)
    answer = await runtime.execute(second, ["true"], _SOON)
    assert answer.exit_code == 0


async def test_removing_every_attempt_of_a_sandbox_leaves_nothing(
    runtime: Runtime, log_dir: Path
) -> None:
    ended, second = await restarted(runtime, log_dir)

    await runtime.remove(second)
    await runtime.remove(ended)

    assert await runtime.instances() == ()
    again = await runtime.start(a_start_request(log_dir, attempt=2, sandbox_id=ended.sandbox_id))
    assert again.sandbox_id != ended.sandbox_id


async def test_starting_the_same_attempt_again_in_a_sandbox_returns_the_running_one(
    runtime: Runtime, log_dir: Path
) -> None:
    ended, second = await restarted(runtime, log_dir)

    again = await runtime.start(a_start_request(log_dir, attempt=1, sandbox_id=ended.sandbox_id))

    assert again == second
    assert await runtime.instances() == (ended, second)


async def test_a_failed_start_leaves_the_sandbox_of_the_attempt_before(
    runtime: Runtime, log_dir: Path
) -> None:
    await runtime.start(a_start_request(log_dir, command=FAILS))
    ended = await wait_exited(runtime, "web-1-aaaaa")
    refused = a_start_request(
        log_dir, attempt=1, sandbox_id=ended.sandbox_id, image="localhost:5000/web:9"
    )

    with pytest.raises(ImageUnavailable):
        await runtime.start(refused)

    assert await runtime.instances() == (ended,)
    third = await runtime.start(a_start_request(log_dir, attempt=2, sandbox_id=ended.sandbox_id))
    assert third.sandbox_id == ended.sandbox_id


async def test_a_task_knows_its_own_name_and_no_other_of_its_host(
    runtime: Runtime, log_dir: Path
) -> None:
    started = await runtime.start(a_start_request(log_dir, dns_name="1.tasks.web.warren.internal"))

    hosts = await runtime.execute(started, ["cat", "/etc/hosts"], _SOON)

    assert hosts.stdout.decode().splitlines() == [
        "127.0.0.1 localhost",
        "::1 localhost ip6-localhost ip6-loopback",
        f"{started.address} 1.tasks.web.warren.internal web.1",
    ]


async def test_lists_by_task_and_attempt(runtime: Runtime, log_dir: Path) -> None:
    orders = [
        a_start_request(log_dir, task="web-2-bbbbb"),
        a_start_request(log_dir, attempt=1),
        a_start_request(log_dir, attempt=0),
    ]
    await asyncio.gather(*(runtime.start(order) for order in orders))

    listed = await runtime.instances()

    names = [(instance.task_id, instance.attempt) for instance in listed]
    assert names == [("web-1-aaaaa", 0), ("web-1-aaaaa", 1), ("web-2-bbbbb", 0)]
    assert len({instance.address for instance in listed}) == 3


async def test_a_process_that_ends_leaves_its_exit_code(runtime: Runtime, log_dir: Path) -> None:
    started = await runtime.start(a_start_request(log_dir, command=FAILS))

    ended = await wait_exited(runtime, "web-1-aaaaa")

    assert ended.exit_code == 3
    assert ended.message == "Error"
    assert ended.sandbox_id == started.sandbox_id
    assert ended.started_at is not None
    assert ended.finished_at is not None
    assert ended.finished_at >= ended.started_at


async def test_output_goes_to_the_log_in_cri_format_and_stays(
    runtime: Runtime, log_dir: Path
) -> None:
    order = a_start_request(log_dir, command=PRINTS)
    await runtime.start(order)
    ended = await wait_exited(runtime, order.task.id)

    await runtime.remove(ended)

    lines = [line.split(" ", 3) for line in order.log_path.read_text().splitlines()]
    assert [line[1:] for line in lines] == [["stdout", "F", "one"], ["stdout", "F", "two"]]


async def test_a_stopped_task_stays_until_it_is_removed(runtime: Runtime, log_dir: Path) -> None:
    started = await start_ready(runtime, a_start_request(log_dir))

    await runtime.stop(started, signal="", grace=_SOON)

    (stopped,) = await runtime.instances()
    assert (stopped.state, stopped.exit_code) == (InstanceState.EXITED, 143)


async def test_stopping_again_changes_nothing(runtime: Runtime, log_dir: Path) -> None:
    started = await start_ready(runtime, a_start_request(log_dir))
    await runtime.stop(started, signal="", grace=_SOON)
    before = await runtime.instances()

    await runtime.stop(started, signal="SIGUSR1", grace=_SOON)

    assert await runtime.instances() == before


async def test_stops_with_the_signal_that_the_service_asks_for(
    runtime: Runtime, log_dir: Path
) -> None:
    started = await start_ready(runtime, a_start_request(log_dir, command=TAKES_USR1))

    await runtime.stop(started, signal="SIGUSR1", grace=_SOON)

    (stopped,) = await runtime.instances()
    assert (stopped.state, stopped.exit_code) == (InstanceState.EXITED, 7)


@pytest.mark.parametrize("signal", ["SIGRTMIN+16", "rtmax-14", "50"])
async def test_stops_with_a_realtime_signal(runtime: Runtime, log_dir: Path, signal: str) -> None:
    started = await start_ready(runtime, a_start_request(log_dir, command=TAKES_RTMIN_16))

    await runtime.stop(started, signal=signal, grace=_SOON)

    (stopped,) = await runtime.instances()
    assert (stopped.state, stopped.exit_code) == (InstanceState.EXITED, 9)


async def test_an_unknown_signal_falls_back_to_sigterm(runtime: Runtime, log_dir: Path) -> None:
    started = await start_ready(runtime, a_start_request(log_dir))

    await runtime.stop(started, signal="SIGTREM", grace=_SOON)

    (stopped,) = await runtime.instances()
    assert (stopped.state, stopped.exit_code) == (InstanceState.EXITED, 143)


@pytest.mark.parametrize("signal", ["", "SIGTERM", "SIGTREM"])
async def test_kills_what_does_not_stop_within_its_grace(
    runtime: Runtime, log_dir: Path, signal: str
) -> None:
    started = await start_ready(runtime, a_start_request(log_dir, command=IGNORES_SIGTERM))

    await runtime.stop(started, signal=signal, grace=timedelta(milliseconds=200))

    (killed,) = await runtime.instances()
    assert (killed.state, killed.exit_code) == (InstanceState.EXITED, 137)


async def test_no_grace_means_killed_at_once(runtime: Runtime, log_dir: Path) -> None:
    started = await start_ready(runtime, a_start_request(log_dir))

    await runtime.stop(started, signal="", grace=timedelta())

    (killed,) = await runtime.instances()
    assert (killed.state, killed.exit_code) == (InstanceState.EXITED, 137)


async def test_removes_a_running_task_and_repeats_it_without_complaint(
    runtime: Runtime, log_dir: Path
) -> None:
    started = await runtime.start(a_start_request(log_dir))

    await runtime.remove(started)
    await runtime.remove(started)

    assert await runtime.instances() == ()


async def test_stopping_what_was_removed_is_fine(runtime: Runtime, log_dir: Path) -> None:
    started = await runtime.start(a_start_request(log_dir))
    await runtime.remove(started)

    await runtime.stop(started, signal="", grace=_SOON)
    await runtime.stop(started, signal="SIGUSR1", grace=_SOON)

    assert await runtime.instances() == ()


async def test_an_image_that_is_here_is_not_pulled(runtime: Runtime) -> None:
    digest = await runtime.ensure_image(BUSYBOX, PullPolicy.MISSING, None)

    assert digest.startswith("sha256:")
    assert digest == await runtime.ensure_image(BUSYBOX, PullPolicy.NEVER, None)


async def test_an_image_that_is_not_here_and_never_pulled_is_unavailable(runtime: Runtime) -> None:
    with pytest.raises(ImageUnavailable) as refused:
        await runtime.ensure_image("localhost:5000/web:9", PullPolicy.NEVER, None)

    assert str(refused.value) == (
        "image localhost:5000/web:9 is not on this node, and the pull policy is never"
    )


async def test_a_start_without_its_image_leaves_nothing(runtime: Runtime, log_dir: Path) -> None:
    with pytest.raises(ImageUnavailable) as refused:
        await runtime.start(a_start_request(log_dir, image="localhost:5000/web:9"))

    assert str(refused.value) == "image localhost:5000/web:9 is not on this node"
    assert await runtime.instances() == ()


@pytest.mark.parametrize(
    ("user", "reason"),
    [
        ("nobody", "user nobody is not in the image's /etc/passwd"),
        ("nobody:staff", "user nobody is not in the image's /etc/passwd"),
        ("app:wheel", "group wheel is not in the image's /etc/group"),
        ("1234:wheel", "group wheel is not in the image's /etc/group"),
    ],
)
async def test_a_user_or_group_that_the_image_lacks_is_named(
    runtime: Runtime, log_dir: Path, user: str, reason: str
) -> None:
    with pytest.raises(DriverError) as refused:
        await runtime.start(a_start_request(log_dir, user=user))

    assert str(refused.value) == f"cannot start web.1: {reason}"
    assert await runtime.instances() == ()


async def test_a_running_task_reports_its_usage(runtime: Runtime, log_dir: Path) -> None:
    running = await runtime.start(a_start_request(log_dir, command=("sleep", "60")))
    await runtime.start(a_start_request(log_dir, task="web-2-aaaaa", command=FAILS))
    ended = await wait_exited(runtime, "web-2-aaaaa")

    used = await runtime.usages((running, ended))

    assert {task_id: usage.processes for task_id, usage in used.items()} == {"web-1-aaaaa": 1}


async def test_runs_a_command_in_a_task(runtime: Runtime, log_dir: Path) -> None:
    started = await runtime.start(a_start_request(log_dir))

    output = await runtime.execute(started, ["sh", "-c", "echo out; echo err >&2; exit 5"], _SOON)

    assert output == ExecOutput(stdout=b"out\n", stderr=b"err\n", exit_code=5)


async def test_a_slow_command_times_out(runtime: Runtime, log_dir: Path) -> None:
    started = await runtime.start(a_start_request(log_dir))

    with pytest.raises(DeadlineExceeded):
        await runtime.execute(started, ["sleep", "60"], timedelta(seconds=1))


async def test_no_command_runs_in_a_task_that_has_ended(runtime: Runtime, log_dir: Path) -> None:
    await runtime.start(a_start_request(log_dir, command=FAILS))
    ended = await wait_exited(runtime, "web-1-aaaaa")

    with pytest.raises(DriverError) as refused:
        await runtime.execute(ended, ["true"], _SOON)

    assert str(refused.value) == "task web-1-aaaaa is not running"


async def test_a_signal_reaches_a_running_process_and_is_dropped_for_an_ended_one(
    runtime: Runtime, log_dir: Path
) -> None:
    started = await start_ready(runtime, a_start_request(log_dir, command=TAKES_USR1))

    await runtime.send_signal(started, "USR1")

    if isinstance(runtime, FakeRuntime):  # Its programs do not react to signals.
        assert runtime.signals == [(started.task_id, "", "USR1")]
        runtime.exit(started.task_id, 7)
    assert (await wait_exited(runtime, started.task_id)).exit_code == 7
    await runtime.send_signal(started, "USR1")
