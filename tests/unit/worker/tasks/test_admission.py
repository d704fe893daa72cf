"""Tests that a node rejects tasks that its policy does not allow, even if they are assigned."""

from dataclasses import replace
from pathlib import Path

import pytest
from warren.model.errors import FailedPrecondition
from warren.model.secrets import ConfigReference, FileKey, FileKind, TaskFile
from warren.model.security import Allowances, Device, Security
from warren.model.services import TaskTemplate
from warren.model.tasks import Task, TaskState
from warren.testing.fake_runtime import FakeRuntime
from warren.testing.fake_task_files import FakeTaskFiles
from warren.worker.tasks.admission import Admission

from tests.unit.worker.executor_kit import an_agent
from tests.unit.worker.virtual_time import in_virtual_time, now
from tests.unit.worker.worker_kit import a_task


def a_task_with(security: Security) -> Task:
    task = a_task()
    return replace(task, template=replace(task.template, security=security))


def refusal(path: str, *allowed: str) -> str:
    """Returns the error for a task that requests the device at `path`."""
    wanted = a_task_with(Security(devices=(Device(path=path),))).template
    with pytest.raises(FailedPrecondition) as refused:
        Admission("w1", Allowances(devices=allowed)).require(wanted)
    return str(refused.value)


def test_only_existing_devices_are_reported_to_managers() -> None:
    allowed = Allowances(privileged=True, devices=("/dev/null", "/dev/no-such-thing"))

    assert Admission("w1", allowed).allows == replace(allowed, devices=("/dev/null",))


def test_a_device_must_be_allowed_and_exist() -> None:
    assert (
        refusal("/dev/zero", "/dev/null")
        == "w1 does not have /dev/zero available to tasks (allow_devices)"
    )
    assert refusal("/dev/gone", "/dev/gone") == "/dev/gone does not exist on w1"
    assert refusal("/dev/fd", "/dev/fd") == "/dev/fd has no devices on w1"


def test_a_directory_of_devices_is_admitted() -> None:
    template = TaskTemplate(image="web:1", security=Security(devices=(Device(path="/dev/pts"),)))

    Admission("w1", Allowances(devices=("/dev/pts",))).require(template)


@in_virtual_time
async def test_a_privileged_task_fails_with_the_reason(tmp_path: Path) -> None:
    runtime, task = FakeRuntime(now=now), a_task_with(Security(privileged=True))

    async with an_agent(tmp_path, runtime, [task]) as agent:
        status = agent.status(task)

    assert status.state is TaskState.RESTARTING
    assert status.message.startswith("w1 does not let tasks run privileged (allow_privileged);")
    assert runtime.orders == []


@in_virtual_time
async def test_a_hardened_task_starts_with_all_hardening_settings(tmp_path: Path) -> None:
    runtime, task = FakeRuntime(now=now), a_task_with(Security(hardened=True))

    async with an_agent(tmp_path, runtime, [task]):
        pass

    (order,) = runtime.orders
    template = order.task.template
    assert [(each.target, each.read_only) for each in order.mounts] == [
        ("/run", False),
        ("/tmp", False),
    ]
    assert (template.security.read_only, template.resources.limits.pids) == (True, 2048)


@in_virtual_time
@pytest.mark.parametrize(
    ("profile", "reason"),
    [
        (b'{"defaultAction": "SCMP_ACT_ALLOW"}', ""),
        (b"", "config calls is not a seccomp profile: it is not valid JSON"),
    ],
)
async def test_a_task_is_started_with_its_own_profile_or_not_at_all(
    tmp_path: Path, profile: bytes, reason: str
) -> None:
    runtime, task = FakeRuntime(now=now), a_task_with(Security(seccomp="calls"))
    configs = (ConfigReference(name="calls", pinned=2),)
    task = replace(task, template=replace(task.template, configs=configs))
    files = FakeTaskFiles()
    files.keep(TaskFile(key=FileKey(kind=FileKind.CONFIG, name="calls", number=2), data=profile))

    async with an_agent(tmp_path, runtime, [task], files=files) as agent:
        message = agent.status(task).message

    assert message.startswith(reason)
    assert [order.seccomp for order in runtime.orders] == ([] if reason else [profile])
