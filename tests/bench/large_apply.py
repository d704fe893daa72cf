"""Measures how long a large declaration locks other writes out, in the leader's CPU time.

Run `python -m tests.bench.large_apply [KIND ...]`. It applies 1,000 and 4,000 new services of each
kind to the manager in memory, and prints the time per service, which is constant if the apply is
linear. The log is a fake, so the times exclude replication.
"""

import argparse
import asyncio
import logging
import multiprocessing
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Mapping
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from typing import Any
from unittest import mock

from warren.api import methods
from warren.client.calls.declaration_calls import request_of
from warren.manager.authorization import ROOT
from warren.model import declarations
from warren.store.raft import gc_tuning

from tests.harness.in_memory.loop import background_loop
from tests.harness.in_memory.manager import InMemoryManager, isolated

_PORTS = [{"target": 8080}]

KINDS: Mapping[str, Callable[[str], dict[str, dict[str, Any]]]] = {
    "plain": lambda _: {},
    "stack": lambda _: {"services": {"stack": "shop"}},
    "routes": lambda name: {
        "services": {"ports": _PORTS, "routes": [{"host": f"{name}.example", "tls": "off"}]}
    },
    "passthrough": lambda name: {
        "services": {"ports": _PORTS, "routes": [{"host": f"{name}.example", "tls": "passthrough"}]}
    },
    "standalone": lambda name: {
        "services": {"ports": _PORTS},
        "routes": {"host": f"{name}.example", "tls": "off", "service": name},
    },
    "volumes": lambda name: {
        "services": {"mounts": [{"type": "volume", "source": name, "target": "/data"}]},
        "volumes": {},
    },
    "stateful": lambda name: {
        "services": {
            "stateful": True,
            "mounts": [{"type": "volume", "source": name, "target": "/data", "per_slot": True}],
        }
    },
    "configs": lambda name: {
        "services": {"configs": [{"name": name, "target": "/etc/app"}]},
        "configs": {"content": "text"},
    },
}
"""The further keys of each service, and the objects of the same name that it needs, by section."""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("kinds", nargs="*", metavar="KIND", help=f"any of {', '.join(KINDS)}")
    parser.add_argument("--services", type=int, nargs="+", default=[1000, 4000])
    options = parser.parse_args()
    for kind in options.kinds or KINDS:
        for count in options.services:
            seconds = locked_seconds(kind, count)
            each = seconds / count * 1000
            print(f"{kind}, {count:,} services: {seconds:.2f} s, {each:.2f} ms each", flush=True)


def locked_seconds(kind: str, count: int) -> float:
    """Returns the CPU time for which an apply of `count` new services holds the write lock."""
    with ProcessPoolExecutor(mp_context=multiprocessing.get_context("spawn")) as pool:
        return pool.submit(_measure, kind, count).result()


def _measure(kind: str, count: int) -> float:
    """Runs in a new process, whose garbage collector is set up like that of a manager."""
    logging.disable(logging.WARNING)  # The manager would report that it stalls.
    gc_tuning.enable_short_collections()
    declaration, ownership = _declaration(kind, count), declarations.Ownership(owner="shop")
    request = request_of(declaration, ownership, dry_run=False, foresee=False)
    with (
        isolated(),
        mock.patch("tests.harness.in_memory.loop.TIMEOUT_SECONDS", 900),
        tempfile.TemporaryDirectory() as directory,
        background_loop() as loop,
    ):
        return loop.run(_apply(InMemoryManager(loop, Path(directory)), request))


def _declaration(kind: str, count: int) -> declarations.Declaration:
    sections = defaultdict(list)
    for name in (f"s{number}" for number in range(count)):
        objects = KINDS[kind](name)
        service = {"image": "registry.example/web:1", **objects.get("services", {})}
        for section, keys in (objects | {"services": service}).items():
            sections[section].append({"name": name, **keys})
    return declarations.parse(sections, lambda _: b"")


async def _apply(manager: InMemoryManager, request: object) -> float:
    """Waits for the lock like another write. Shuts down then, as the tasks would take longer."""
    handler = manager._manager._router._rpc_handlers[methods.control("ApplyDeclaration").path]
    lock = manager._context.exclusive_write
    applying = asyncio.create_task(handler.unary(request, ROOT))
    while not (lock.locked() or applying.done()):  # noqa: ASYNC110 - a lock has no event
        await asyncio.sleep(0)
    began = time.process_time()
    async with lock:
        seconds = time.process_time() - began
    if not manager._context.store.state.services:
        await applying  # This raises the reason.
    applying.cancel()
    await manager._shut_down()
    return seconds


if __name__ == "__main__":
    main()
