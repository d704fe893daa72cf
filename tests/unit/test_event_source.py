"""Tests the event source plugin, loaded and run as ansible-rulebook does."""

import asyncio
import json
import runpy
import subprocess
import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest
from warren.model.errors import InvalidInput
from warren.model.events import Event, EventKind

from tests.harness.in_memory.fixtures import config_dir, endpoint, manager, start_manager
from tests.harness.in_memory.manager import InMemoryManager

__all__ = ["config_dir", "endpoint", "manager", "start_manager"]

SOURCE = Path(__file__).parents[2] / "extensions/eda/plugins/event_source/events.py"


@asynccontextmanager
async def events(**options: Any) -> AsyncIterator[asyncio.Queue[dict[str, Any]]]:
    """Runs the event source and yields its queue."""
    queue: asyncio.Queue[dict[str, Any]] = asyncio.Queue()
    source = runpy.run_path(str(SOURCE))
    source["main"].__globals__["POLL_INTERVAL"] = 0.01
    running = asyncio.create_task(source["main"](queue, options))
    try:
        async with asyncio.timeout(30):
            yield queue
    finally:
        running.cancel()
        with suppress(asyncio.CancelledError):
            await running


async def wait_asked(manager: InMemoryManager, times: int) -> None:
    while manager.calls.count("Events") < times:  # noqa: ASYNC110
        await asyncio.sleep(0.01)


def happens(manager: InMemoryManager, index: int, node: str) -> None:
    event = Event(
        index=index,
        at=datetime(2026, 1, 1, 12, tzinfo=UTC),
        kind=EventKind.NODE_DOWN,
        message=f"{node} is down",
        node=node,
    )
    manager.record_events(event)


async def test_events_after_the_start_are_delivered(
    manager: InMemoryManager, endpoint: str
) -> None:
    happens(manager, 7, "m1")

    async with events(endpoints=endpoint) as queue:
        await wait_asked(manager, 2)
        happens(manager, 7, "m2")
        told = await queue.get()

    assert told == {
        "at": "2026-01-01T12:00:00.000Z",
        "kind": "node_down",
        "message": "m2 is down",
        "node": "m2",
    }


@pytest.mark.parametrize(
    ("text", "delivered"),
    [
        ("{{ 6 * 7 }}", "{ { 6 * 7 }}"),
        ("{{{{%{#", "{ { { { %{ #"),
        (r"\x7b\u007B {\x25 \N{NUMBER SIGN}", r"\ x7b\ u007B {\ x25 \ N{NUMBER SIGN}"),
        ("$ANSIBLE_VAULT;1.1", "$ ANSIBLE_VAULT;1.1"),
        (r'{"a": {"b": "C:\users $5 \x1b"}}', r'{"a": {"b": "C:\users $5 \x1b"}}'),
    ],
)
def test_template_syntax_is_broken_up_in_every_string_and_key(text: str, delivered: str) -> None:
    inert = runpy.run_path(str(SOURCE))["inert"]

    assert inert({text: [text, {"count": 1}]}) == {delivered: [delivered, {"count": 1}]}


async def test_a_restarted_rulebook_resumes_at_its_last_event(
    manager: InMemoryManager, endpoint: str, tmp_path: Path
) -> None:
    options = {"endpoints": [endpoint], "state_file": str(tmp_path / "state.json")}
    async with events(**options) as queue:
        await wait_asked(manager, 2)
        happens(manager, 7, "m1")
        await queue.get()
        await wait_asked(manager, manager.calls.count("Events") + 2)

    happens(manager, 7, "m2")
    happens(manager, 8, "m3")
    async with events(**options) as queue:
        told = [(await queue.get())["node"] for _ in range(2)]

    assert told == ["m2", "m3"]


async def test_events_are_delivered_after_a_restore_from_an_older_backup(
    manager: InMemoryManager, endpoint: str, tmp_path: Path
) -> None:
    state = tmp_path / "state.json"
    state.write_text(json.dumps({"index": 900, "messages": []}))
    happens(manager, 7, "m1")

    async with events(endpoints=[endpoint], state_file=str(state)) as queue:
        await wait_asked(manager, 2)
        happens(manager, 8, "m2")
        told = await queue.get()

    assert told["node"] == "m2"


async def test_the_source_survives_a_manager_outage(
    manager: InMemoryManager, endpoint: str, caplog: pytest.LogCaptureFixture
) -> None:
    manager.faults.unavailable = 10**6
    async with events(endpoints=[endpoint], timeout=0.1) as queue:
        while not caplog.messages:  # noqa: ASYNC110
            await asyncio.sleep(0.01)
        manager.faults.unavailable = 0
        await wait_asked(manager, manager.calls.count("Events") + 3)
        happens(manager, 7, "m1")
        told = await queue.get()

    assert told["node"] == "m1"


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (
            {"endpoint": "m1"},
            "endpoint: is not an option of warren.core.events; valid options are endpoints, "
            "ca_cert, client_cert, client_key, context, timeout, state_file",
        ),
        (
            {"endpoints": ["unix:///run/x"], "state_file": __file__},
            f"state_file: {__file__} was not written by warren.core.events: remove it, or specify "
            "another file",
        ),
    ],
)
async def test_invalid_options_are_rejected(options: Any, message: str) -> None:
    main = runpy.run_path(str(SOURCE))["main"]

    with pytest.raises(InvalidInput) as refused:
        await main(asyncio.Queue(), options)

    assert str(refused.value) == message


FORKING = """
import os, runpy, sys, threading

reader = runpy.run_path(sys.argv[1])["EventReader"]({"endpoints": sys.argv[2]})
reader.poll()

def poll():
    while True:
        reader.poll()

threading.Thread(target=poll).start()
statuses = set()
for _ in range(300):
    if not (child := os.fork()):
        os.closerange(3, 256)
        os.execv("/bin/true", ["true"])
    statuses.add(os.waitpid(child, 0)[1])
print(statuses, "GRPC_ENABLE_FORK_SUPPORT" in os.environ, flush=True)
os._exit(0)
"""


def test_actions_that_start_during_a_poll_are_not_aborted(endpoint: str) -> None:
    command = [sys.executable, "-c", FORKING, str(SOURCE), endpoint]

    assert subprocess.check_output(command, text=True, timeout=120) == "{0} False\n"
