"""Tests the `Commands` contract against the fake and the real driver."""

import asyncio
import io
import secrets
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path
from signal import SIGINT

import pytest
from warren.copying import packing, roots, unpacking
from warren.drivers.host.protocols import Mount
from warren.drivers.runtime.containerd import Containerd
from warren.drivers.runtime.containerd_commands import ContainerdCommand, ContainerdCommands
from warren.drivers.runtime.protocols import CommandRequest, Commands, RunningCommand
from warren.drivers.volumes import volume_fills
from warren.model.copies import CopyOrder
from warren.model.errors import DriverError, FailedPrecondition, InvalidInput
from warren.model.instances import Instance
from warren.model.services import ResourceLimits, Resources
from warren.model.units import Bytes
from warren.testing.fake_commands import FakeCommands

from tests.contract.support.namespaces import processes_with
from tests.contract.support.private_containerd import PrivateContainerd
from tests.contract.support.start_requests import a_start_request

pytestmark = pytest.mark.usefixtures("each_oci_runtime")


@pytest.fixture(params=["fake", "real"])
async def commands(request: pytest.FixtureRequest, tmp_path: Path) -> AsyncIterator[Commands]:
    """Provides the fake and the real driver in turn."""
    if request.param == "fake":
        yield FakeCommands()
        return
    containerd: PrivateContainerd = request.getfixturevalue("containerd")
    made = ContainerdCommands(containerd.endpoint, tmp_path / "commands")
    yield made
    await made.close()
    assert list((tmp_path / "commands").glob("*")) == []


@pytest.fixture
async def instance(real_runtime: Containerd, log_dir: Path) -> Instance:
    """Provides a running container."""
    return await real_runtime.start(a_start_request(log_dir))


def an_input(*command: str) -> CommandRequest:
    return CommandRequest(command=command, input=True)


async def read_all(command: RunningCommand, *, stderr: bool = False) -> bytes:
    parts = []
    while part := await command.read(stderr=stderr):
        parts.append(part)
    return b"".join(parts)


async def gone(text: str) -> bool:
    """Waits for all processes with this text on their command line to exit."""
    async with asyncio.timeout(10):
        while processes_with(text):  # noqa: ASYNC110 - nobody tells when a process ends
            await asyncio.sleep(0.05)
    return True


async def test_input_and_eof_round_trip(commands: Commands, instance: Instance) -> None:
    data = secrets.token_bytes(3_000_001)

    async with commands.run(instance, an_input("cat")) as cat:

        async def feed() -> None:
            await cat.write(data)
            await cat.end_input()

        _, output = await asyncio.gather(feed(), read_all(cat))
        code = await cat.wait()

    assert (output == data, code) == (True, 0)


async def test_empty_input_reaches_eof(commands: Commands, instance: Instance) -> None:
    async with commands.run(instance, an_input("cat")) as cat:
        await cat.end_input()

        assert (await read_all(cat), await cat.wait()) == (b"", 0)


async def test_without_input_there_is_nothing_to_read(
    commands: Commands, instance: Instance
) -> None:
    async with commands.run(instance, CommandRequest(command=("cat",))) as cat:
        assert (await read_all(cat), await cat.wait()) == (b"", 0)


async def test_stdout_stderr_and_exit_code_are_separate(
    commands: Commands, instance: Instance
) -> None:
    order = CommandRequest(command=("sh", "-c", "echo out; echo err >&2; exit 7"))

    async with commands.run(instance, order) as command:
        output, errors = await read_all(command), await read_all(command, stderr=True)

        assert (output, errors, await command.wait()) == (b"out\n", b"err\n", 7)


async def test_a_signal_reaches_the_command(commands: Commands, instance: Instance) -> None:
    waits = "trap 'exit 7' INT; echo ready; while :; do sleep 0.05; done"

    async with commands.run(instance, an_input("sh", "-c", waits)) as command:
        await command.read()
        command.signal(SIGINT)

        assert await command.wait() == 7


async def test_a_command_and_its_children_stop_when_the_caller_leaves(
    commands: Commands, instance: Instance
) -> None:
    mark = f"{secrets.randbelow(10**8) + 10**8}"
    script = f"trap '' TERM; sleep {mark} & echo started; sleep {mark}"

    async with commands.run(instance, an_input("sh", "-c", script)) as command:
        await command.read()

    assert await gone(mark)


async def test_interrupted_input_does_not_send_eof(commands: Commands, instance: Instance) -> None:
    """Guards against a database mistaking a partial dump for a complete one."""
    mark = f"/dev/shm/{secrets.token_hex(8)}"
    script = "echo ready; cat > /dev/null; echo > $0"

    async with commands.run(instance, an_input("sh", "-c", script, mark)) as command:
        await command.read()
        await command.write(b"half")
    assert await gone(mark)

    async with commands.run(instance, CommandRequest(command=("ls", mark))) as listing:
        assert await listing.wait() != 0


async def test_a_missing_command_is_reported(commands: Commands, instance: Instance) -> None:
    with pytest.raises(DriverError, match="cannot run nonsense: "):
        async with commands.run(instance, an_input("nonsense")):
            pass


@pytest.mark.parametrize("commands", ["real"], indirect=True)
async def test_a_command_has_the_oom_score_of_its_task(
    commands: Commands, real_runtime: Containerd, log_dir: Path
) -> None:
    decoy = {"SETTINGS": '{"oomScoreAdj":7}'}
    task = await real_runtime.start(a_start_request(log_dir, oom_score_adj=500, env=decoy))
    order = CommandRequest(command=("cat", "/proc/self/oom_score_adj"))

    async with commands.run(task, order) as command:
        assert (await read_all(command), await command.wait()) == (b"500\n", 0)


@pytest.mark.parametrize("commands", ["real"], indirect=True)
async def test_a_command_that_exceeds_the_memory_limit_is_killed_instead_of_its_task(
    commands: Commands, real_runtime: Containerd, log_dir: Path
) -> None:
    resources = Resources(limits=ResourceLimits(memory=Bytes(32 * 2**20)))
    task = await real_runtime.start(
        a_start_request(log_dir, oom_score_adj=1000, resources=resources)
    )
    order = CommandRequest(
        command=("busybox", "dd", "if=/dev/zero", "of=/dev/null", "bs=100M", "count=1")
    )

    async with commands.run(task, order) as command:
        code = await command.wait()

    async with commands.run(task, CommandRequest(command=("true",))) as later:
        assert (code, await later.wait()) == (137, 0)


async def test_a_terminal_can_be_resized(commands: Commands, instance: Instance) -> None:
    script = "read a; stty size; read b; stty size"
    order = CommandRequest(command=("sh", "-c", script), input=True, terminal=(100, 40))

    async with commands.run(instance, order) as command:
        await command.write(b"\n")
        first = await command.read()
        while b"40 100" not in first:
            first += await command.read()
        await command.resize(80, 25)
        await command.write(b"\n")
        second = await read_all(command)

        assert await command.wait() == 0
    assert b"25 80" in second


async def test_a_terminal_has_its_size_from_the_first_moment(
    commands: Commands, instance: Instance, each_oci_runtime: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Checks the initial size, because a resize after the start is too late for `stty size`.

    crun sets the size after the command has started, so with crun it only has to arrive without a
    resize.
    """

    async def too_late(*_: object) -> None:
        pass

    monkeypatch.setattr(ContainerdCommand, "resize", too_late)
    words = (
        ("sh", "-c", "read started; stty size") if each_oci_runtime == "crun" else ("stty", "size")
    )
    order = CommandRequest(command=words, input=True, terminal=(100, 40))

    async with commands.run(instance, order) as command:
        if each_oci_runtime == "crun":
            await command.write(b"\n")
        assert b"40 100" in await read_all(command)


async def test_commands_left_by_a_dead_worker_are_stopped(
    containerd: PrivateContainerd, instance: Instance, tmp_path: Path
) -> None:
    mark = f"{secrets.randbelow(10**8) + 10**8}"
    dead = ContainerdCommands(containerd.endpoint, tmp_path / "commands")
    context = dead.run(instance, an_input("sh", "-c", "echo ready; sleep $0; true", mark))
    await (await context.__aenter__()).read()
    assert processes_with(mark)

    next_one = ContainerdCommands(containerd.endpoint, tmp_path / "commands")
    await next_one.remove_leftovers()

    assert await gone(mark)
    assert list((tmp_path / "commands").glob("*")) == []
    await next_one.close()
    await context.__aexit__(None, None, None)
    await dead.close()


async def output_of(commands: Commands, instance: Instance, script: str, user: str = "") -> str:
    order = CommandRequest(command=("sh", "-c", script), user=user)
    async with commands.run(instance, order) as command:
        return (await read_all(command)).decode()


async def test_a_command_gets_its_variables_and_directory(
    commands: Commands, instance: Instance
) -> None:
    script = "echo $PWD $NEW; env | grep ^HOME="
    order = CommandRequest(
        command=("sh", "-c", script), env=("NEW=a=b", "HOME=/new"), working_dir="/dev"
    )

    async with commands.run(instance, order) as command:
        assert await read_all(command) == b"/dev a=b\nHOME=/new\n"


async def test_a_command_runs_as_the_requested_user(commands: Commands, instance: Instance) -> None:
    assert await output_of(commands, instance, "id -u; id -G", "4321:50") == "4321\n50\n"
    with pytest.raises(InvalidInput, match="user stranger not found in /etc/passwd"):
        await output_of(commands, instance, "id", "stranger")


@pytest.mark.parametrize("commands", ["real"], indirect=True)
async def test_names_are_those_of_the_image_and_only_root_has_capabilities(
    commands: Commands, real_runtime: Containerd, log_dir: Path
) -> None:
    script = "echo $(id -u) $(id -g) $HOME; : > /work/x && echo written"
    of_root = await real_runtime.start(a_start_request(log_dir))
    of_app = await real_runtime.start(a_start_request(log_dir, task="web-2-a", user="app"))

    assert await output_of(commands, of_root, script, "app:staff") == "1234 50 /work\n"
    assert await output_of(commands, of_app, script, "root") == "0 0 /\nwritten\n"


@pytest.mark.parametrize("commands", ["real"], indirect=True)
async def test_a_copy_sees_the_mounts_of_the_container_and_leaves_them_in_place(
    commands: Commands, real_runtime: Containerd, log_dir: Path, tmp_path: Path
) -> None:
    for name in ("new", "locked", "open"):
        (tmp_path / name).write_text(f"{name}\n")
    mounts = (
        Mount(source=tmp_path / "locked", target="/work/locked"),
        Mount(source=tmp_path / "open", target="/work/open", read_only=False),
    )
    instance = await real_runtime.start(replace(a_start_request(log_dir), mounts=mounts))
    with roots.open_root(tmp_path) as root:
        archive = b"".join(packing.pack(root, CopyOrder(path="new", name="new")))

    async with commands.files(instance) as files:

        def copy(path: str) -> None:
            order = CopyOrder(path=path, name="new")
            unpacking.unpack(files.root, order, io.BytesIO(archive), unpacking.Owners())

        copy("/work")
        copy("/work/open")
        with pytest.raises(FailedPrecondition, match="/work/locked: Read-only file system"):
            copy("/work/locked")

    assert await output_of(commands, instance, "cat /work/*") == "locked\nnew\nnew\n"
    assert (tmp_path / "open").read_text() == "new\n"


async def test_files_copied_into_an_unused_volume_go_to_its_first_user(
    real_runtime: Containerd, log_dir: Path, tmp_path: Path
) -> None:
    volume = tmp_path / "data.1"
    (volume / "inner").mkdir(parents=True)
    (volume / "inner/file").touch()
    volume_fills.mark_unowned(volume, volume)
    mounts = (Mount(source=volume, target="/data", read_only=False),)

    for slot, user in enumerate(("app", "7"), 1):
        order = a_start_request(log_dir, task=f"web-{slot}-a", user=user)
        await real_runtime.start(replace(order, mounts=mounts))

    assert {path.stat().st_uid for path in (volume, *volume.rglob("*"))} == {1234}
