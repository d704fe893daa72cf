"""Tests debugging a running daemon through its socket."""

import asyncio
import queue
import subprocess
import sys
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest
from warren.client import daemon_pages
from warren.model.errors import Unavailable
from warren.telemetry import debugging


async def ask(path: Path, page: str) -> str:
    return await asyncio.to_thread(daemon_pages.read, path, page)


async def waits_for_ever() -> None:
    await asyncio.Event().wait()


@pytest.fixture
def busy() -> Iterator[None]:
    """Runs a thread that stays in one function and calls nothing that has its own frame."""
    told, stop = queue.SimpleQueue(), queue.SimpleQueue()

    def spin() -> None:
        told.put("in")
        stop.get()

    thread = threading.Thread(target=spin, name="spinner")
    thread.start()
    told.get()
    yield
    stop.put("now")
    thread.join()


async def test_each_task_reports_where_it_waits(tmp_path: Path) -> None:
    path = tmp_path / "debug.sock"
    waiting = asyncio.create_task(waits_for_ever(), name="patient")
    async with debugging.serve(path):
        text = await ask(path, "/tasks")
        mode = path.stat().st_mode & 0o777
    waiting.cancel()

    assert "waits_for_ever (patient)\n    unit/telemetry/test_debugging.py:" in text
    assert (mode, path.exists()) == (0o600, False)


@pytest.mark.usefixtures("busy")
async def test_a_profile_has_a_line_for_each_stack(tmp_path: Path) -> None:
    path = tmp_path / "debug.sock"
    async with debugging.serve(path):
        text = await ask(path, "/profile?seconds=0.2")

    stacks = dict(line.rsplit(" ", 1) for line in text.splitlines())
    (count,) = (
        int(count) for stack, count in stacks.items() if stack.endswith("busy.<locals>.spin")
    )
    assert any(stack.startswith("spinner;threading.Thread._bootstrap;") for stack in stacks)
    assert count > 0


COLLECTING_WHILE_PROFILING = """
import asyncio, gc, threading
from warren.telemetry import debugging

async def main():
    for _ in range(20):
        threading.Thread(target=threading.Event().wait, daemon=True).start()
    gc.callbacks.append(lambda *_: threading.local())  # Freeing it locks the list of threads.
    gc.set_threshold(1)
    assert await debugging.profile({"seconds": ["0.1"]})
    assert gc.isenabled()

asyncio.run(main())
"""


def test_a_garbage_collection_during_a_profile_does_not_freeze_the_daemon() -> None:
    done = subprocess.run([sys.executable, "-c", COLLECTING_WHILE_PROFILING], timeout=60)

    assert done.returncode == 0


async def test_memory_is_reported_by_line(tmp_path: Path) -> None:
    path, kept = tmp_path / "debug.sock", []

    async def take() -> None:
        while True:
            await asyncio.sleep(0.01)
            kept.append(bytearray(100_000))

    taking = asyncio.create_task(take())
    async with debugging.serve(path):
        text = await ask(path, "/memory?seconds=0.3")
    taking.cancel()

    total, first, *_ = text.splitlines()
    assert int(total.split()[0]) > 100_000
    assert "test_debugging.py" in first


async def test_reports_unknown_pages_and_stopped_daemons(tmp_path: Path) -> None:
    path = tmp_path / "debug.sock"
    async with debugging.serve(path):
        with pytest.raises(Unavailable, match="available: /tasks and /profile and /memory"):
            await ask(path, "/nothing")
    with pytest.raises(Unavailable, match="is the daemon running on this host"):
        await ask(path, "/tasks")
