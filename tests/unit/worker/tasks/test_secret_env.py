"""Tests that a worker passes secret variables to the right container and reports no value."""

import asyncio
from dataclasses import replace

import pytest
from warren.api import convert, warren_pb2
from warren.core.specs.placeholders import NodeFacts
from warren.core.tasks.lifecycle import AttemptEnded
from warren.model.errors import FailedPrecondition
from warren.model.secrets import FileKey, FileKind, SecretReference, TaskFile
from warren.model.services import TaskTemplate
from warren.model.sidecars import Sidecar
from warren.testing.fake_runtime import FakeRuntime, Program
from warren.testing.fake_task_files import FakeTaskFiles
from warren.worker.tasks.task_files import TaskFileStore

from tests.unit.worker.executor_kit import an_agent
from tests.unit.worker.virtual_time import in_virtual_time, now
from tests.unit.worker.worker_kit import a_task

SECRETS = (SecretReference(name="db", pinned=1, env="PASSWORD"),)
FILE = TaskFile(key=FileKey(kind=FileKind.SECRET, name="db", number=1), data=b"hunter2")
OWN = TaskTemplate(image="loud:1", secrets=SECRETS)
IN_SIDECAR = TaskTemplate(
    image="example:1", sidecars=(Sidecar(name="side", image="loud:1", secrets=SECRETS),)
)


def a_store():
    return TaskFileStore(FakeTaskFiles(), lambda: NodeFacts(id="n1", name="w1", labels={}))


@pytest.mark.parametrize("template", [OWN, IN_SIDECAR], ids=["own container", "sidecar"])
@in_virtual_time
async def test_a_printed_value_is_neither_reported_nor_stored(tmp_path, template):
    driver, task = FakeTaskFiles(), replace(a_task(1), template=template)
    driver.files = {FILE.key: FILE}
    runtime = FakeRuntime(now=now)
    runtime.programs[("loud:1",)] = Program(exit_code=1, output=("bad password hunter2",))

    async with an_agent(tmp_path, runtime, [task], files=driver) as agent:
        await asyncio.sleep(20)
        status = agent.status(task)

    assert status.last_log == "bad password (hidden)"
    given = {(o.task.template.image, *o.secret_env.items()) for o in runtime.orders}
    assert given - {("example:1",)} == {("loud:1", ("PASSWORD", "hunter2"))}
    assert not any(order.mounts for order in runtime.orders)
    stored = [path for path in tmp_path.rglob("*") if path.is_file() and path.suffix != ".log"]
    assert not [path for path in stored if FILE.data in path.read_bytes()]


def test_output_is_dropped_while_the_value_is_unknown_as_after_a_reboot():
    event = AttemptEnded(instance=None, last_log="bad password hunter2")

    assert a_store().redact(OWN, event) == AttemptEnded(instance=None)


def test_a_binary_value_fails_the_start_without_being_quoted():
    store = a_store()
    store.take(warren_pb2.TaskFiles(files=[convert.to_message(replace(FILE, data=b"a\0b"))]))

    with pytest.raises(FailedPrecondition, match=r"^secret db version 1 contains a NUL byte, so"):
        store.variables(OWN)
