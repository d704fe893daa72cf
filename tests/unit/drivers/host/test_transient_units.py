"""Tests how programs are run. `tests/hosts/units` repeats this in the worker's unit."""

import asyncio
import os
import select
import sys
from contextlib import suppress
from datetime import timedelta

import pytest
from warren.drivers.host.transient_units import Exit, Program, run
from warren.model.errors import DriverError, DriverTimeout

PATIENCE_SECONDS = 120
CALLER = """
import asyncio, sys
from warren.drivers.host.transient_units import Program, run
asyncio.run(run(Program(command=("sh", "-c", sys.argv[1]), outlives_caller=sys.argv[2] == "True")))
"""


def script(text, **fields):
    return Program(command=("sh", "-c", text), **fields)


class Waiting:
    """A script that waits for `release`, and reports its progress through a named pipe."""

    def __init__(self, directory):
        self._gate, progress = directory / "gate", directory / "progress"
        os.mkfifo(self._gate)
        os.mkfifo(progress)
        self.reader = os.open(progress, os.O_RDONLY | os.O_NONBLOCK)
        self.text = f"exec 3<> {self._gate} > {progress}; echo started; head -1 <&3"

    async def next(self):
        """Returns the next output, or nothing once the script and its children have exited."""
        ready, _, _ = await asyncio.to_thread(
            select.select, [self.reader], [], [], PATIENCE_SECONDS
        )
        assert ready
        return os.read(self.reader, 100)

    def release(self):
        with suppress(OSError):
            gate = os.open(self._gate, os.O_WRONLY | os.O_NONBLOCK)
            os.write(gate, b"finished\n")
            os.close(gate)


@pytest.fixture
def waiting(tmp_path):
    made = Waiting(tmp_path)
    yield made
    made.release()
    os.close(made.reader)


async def test_the_streams_and_the_exit_code_are_passed():
    done = await run(script("cat; echo $WORD >&2; exit 7", environment={"WORD": "%n"}), b"in")

    assert done == Exit(code=7, output=b"in", errors=b"%n\n")


async def test_arguments_are_not_expanded():
    words = ("$HOME", "${HOME}", "%h", ";", "", "a\nb", "\\x41", os.fsdecode(b"\xff"))

    done = await run(Program(command=("printf", "%s|", *words)))

    assert done.output == os.fsencode("|".join(words) + "|")


async def test_a_program_that_ignores_a_large_input_ends():
    assert (await run(script("exit 0"), b"x" * 2**20)).code == 0


async def test_a_program_gets_only_its_standard_streams():
    assert (await run(script("ls /proc/$$/fd"))).output.split() == [b"0", b"1", b"2"]


async def test_a_signal_is_a_negative_code():
    assert (await run(script("kill $$"))).reason == "it exited with code -15"


async def test_a_missing_program_is_named():
    with pytest.raises(DriverError, match=r"^no-such-program is not installed on this node$"):
        await run(Program(command=("no-such-program",)))

    done = await run(Program(command=("/no/program",)))

    assert (done.code, done.reason) == (126, "cannot run /no/program: No such file or directory")


async def test_a_stopped_unit_is_an_error():
    with pytest.raises(DriverError, match="its unit was stopped"):
        await run(script("kill -KILL $PPID"))


async def test_the_runner_is_not_told_secrets_on_its_command_line():
    program = script(
        "cat /proc/$PPID/cmdline /proc/$PPID/environ # s3cret", environment={"A": "s3cret"}
    )

    done = await run(program, b"s3cret")

    assert (b"unit_runner.py" in done.output, b"s3cret" in done.output) == (True, False)


@pytest.mark.parametrize("outlives", [False, True])
async def test_the_deadline_kills_the_children_too(waiting, outlives):
    program = script(waiting.text, deadline=timedelta(seconds=1), outlives_caller=outlives)

    with pytest.raises(DriverTimeout, match="did not finish within 1s"):
        await run(program)

    assert [await waiting.next(), await waiting.next()] == [b"started\n", b""]


async def test_a_canceled_call_kills_the_program(waiting):
    running = asyncio.create_task(run(script(waiting.text)))
    assert await waiting.next() == b"started\n"

    running.cancel()

    assert await waiting.next() == b""
    assert running.cancelled()


@pytest.mark.parametrize(("outlives", "rest"), [(False, b""), (True, b"finished\n")])
async def test_a_program_outlives_a_killed_caller_only_on_request(waiting, outlives, rest):
    argv = (sys.executable, "-c", CALLER, waiting.text, str(outlives))
    caller = await asyncio.create_subprocess_exec(*argv)
    assert await waiting.next() == b"started\n"

    caller.kill()
    await caller.wait()
    if outlives:
        waiting.release()

    assert await waiting.next() == rest
