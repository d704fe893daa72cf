"""Runs programs on the host and captures their output."""

import asyncio
from collections.abc import Sequence
from datetime import timedelta

from warren.model.errors import DriverError

_TIMEOUT = timedelta(seconds=30)


async def run(
    command: Sequence[str], text: str = "", timeout: timedelta = _TIMEOUT
) -> tuple[int, str, str]:
    """Returns the exit code, stdout, and the first line of stderr.

    Raises DriverError if the program is not installed or times out.
    """
    code, stdout, stderr = await run_with_stderr(command, text, timeout)
    return code, stdout, next(iter(stderr.splitlines()), "no reason given")


async def run_with_stderr(
    command: Sequence[str], text: str = "", timeout: timedelta = _TIMEOUT
) -> tuple[int, str, str]:
    """Runs a program like `run`, but returns all of stderr."""
    name = command[0]
    try:
        process = await asyncio.create_subprocess_exec(
            *command,
            stdin=asyncio.subprocess.PIPE,
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.PIPE,
        )
    except FileNotFoundError as error:
        raise DriverError(f"{name} is not installed on this node") from error
    except OSError as error:
        raise DriverError(f"cannot run {name}: {error.strerror}") from error
    seconds = timeout.total_seconds()
    try:
        async with asyncio.timeout(seconds):
            stdout, stderr = await process.communicate(text.encode())
    except BaseException as error:
        if process.returncode is None:
            process.kill()
        await process.wait()
        if isinstance(error, TimeoutError):
            raise DriverError(f"{name} did not exit within {seconds:.0f} s") from error
        raise
    assert process.returncode is not None, "communicate waits for the process to exit"
    return (
        process.returncode,
        stdout.decode(errors="replace"),
        stderr.decode(errors="replace"),
    )
