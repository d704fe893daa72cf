"""Serves a daemon's debug endpoints to root: asyncio tasks, a CPU profile and a memory profile.

Both daemons serve them on a socket in their run directory, and `warren debug` reads them. Profiling
runs only during a request.
"""

import asyncio
import gc
import io
import logging
import sys
import threading
import time
import traceback
import tracemalloc
from collections import Counter
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from pathlib import Path
from types import FrameType

from warren.model.errors import WarrenError
from warren.telemetry.metrics_server import PageServer

logger = logging.getLogger(__name__)

SECONDS_MAX = 60
HERTZ = 100
_FRAMES_SHOWN = 4
_LINES_SHOWN = 40
_RESPONSE_SECONDS = 10
Query = Mapping[str, Sequence[str]]


@asynccontextmanager
async def serve(path: Path) -> AsyncIterator[None]:
    """Serves the endpoints while the context is active. A failure to listen is only logged."""
    pages = {"/tasks": tasks, "/profile": profile, "/memory": memory}
    server = PageServer(pages, seconds=SECONDS_MAX + _RESPONSE_SECONDS)
    try:
        await server.start_unix(path)
    except WarrenError as error:
        logger.warning("%s", error)
    try:
        yield
    finally:
        await server.stop()


async def tasks(_query: Query) -> str:
    """Lists each asyncio task with its stack, innermost frame last."""
    current = asyncio.current_task()
    found = (task for task in asyncio.all_tasks() if task is not current)
    return "".join(sorted(map(describe_task, found)))


async def profile(query: Query) -> str:
    """Samples all threads 100 times a second, and returns folded stacks (`a;b;c 17`).

    Flame graph tools read this format. Sampling costs 0.4 % of a CPU.
    """
    counts = await asyncio.to_thread(_sample_stacks, _seconds(query))
    return "".join(f"{stack} {count}\n" for stack, count in counts.most_common())


async def memory(query: Query) -> str:
    """Lists the memory allocated during the request and still in use, by source line.

    The largest come first. Tracing slows the daemon to about half its speed.
    """
    if tracemalloc.is_tracing():
        return "another memory profile is running; try again later\n"
    tracemalloc.start()
    try:
        await asyncio.sleep(_seconds(query))
        statistics = tracemalloc.take_snapshot().statistics("lineno")
    finally:
        tracemalloc.stop()
    total = sum(each.size for each in statistics)
    lines = [f"{total} bytes in total", *(f"{each}" for each in statistics[:_LINES_SHOWN])]
    return "\n".join(lines) + "\n"


def describe_task(task: "asyncio.Task[object]") -> str:
    """Returns the name of a task's coroutine, followed by its stack."""
    text = io.StringIO()
    for frame in task.get_stack(limit=_FRAMES_SHOWN):
        place = traceback.extract_stack(frame, limit=1)[0]
        text.write(f"    {_short(place.filename)}:{place.lineno} {place.name}\n")
    coroutine = getattr(task.get_coro(), "__qualname__", "?")
    return f"{coroutine} ({task.get_name()})\n{text.getvalue()}"


def _sample_stacks(seconds: float) -> Counter[str]:
    counts: Counter[str] = Counter()
    me = threading.get_ident()
    pause, end = threading.Event(), time.monotonic() + seconds
    while time.monotonic() < end:
        names = {thread.ident: thread.name for thread in threading.enumerate()}
        for identity, frame in _current_frames().items():
            if identity != me:
                name = names.get(identity, "thread")
                counts[";".join((name, *_folded(frame)))] += 1
        pause.wait(1 / HERTZ)
    return counts


def _current_frames() -> Mapping[int, FrameType]:
    """Returns each thread's frame.

    Before Python 3.11.9, a garbage collection during this call can deadlock the whole process
    (python/cpython#106883).
    """
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        return sys._current_frames()
    finally:
        if was_enabled:
            gc.enable()


def _folded(frame: FrameType | None) -> list[str]:
    """Returns the stack's function names, outermost first."""
    names = []
    while frame is not None:
        names.append(f"{Path(frame.f_code.co_filename).stem}.{frame.f_code.co_qualname}")
        frame = frame.f_back
    return names[::-1]


def _seconds(query: Query) -> float:
    """Returns the requested duration. Bad values are replaced, since `warren debug` validates."""
    try:
        wanted = float(query.get("seconds", ("5",))[0])
    except ValueError:
        wanted = 5.0
    return min(max(wanted, 0.1), SECONDS_MAX)


def _short(path: str) -> str:
    return "/".join(Path(path).parts[-3:])
