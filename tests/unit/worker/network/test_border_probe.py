"""Tests the pings to border nodes."""

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import timedelta
from types import SimpleNamespace
from typing import Any

import pytest
from warren.core.cluster import mesh
from warren.core.federation.import_callers import ImportIndex
from warren.model.assignments import Endpoint, ImportedTraffic, ServiceTraffic
from warren.testing.builders import a_node
from warren.worker.network import border_probe


async def test_a_silent_border_node_is_avoided_until_it_is_no_longer_a_choice(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(border_probe, "INTERVAL", timedelta())
    peers = (mesh.peer(a_node("w1")), mesh.peer(a_node("w2")))
    ends = tuple(
        Endpoint(address="10.94.0.2", task_id="", node_id=p.node_id, slot=0) for p in peers
    )
    web = ServiceTraffic(name="web", vip="10.92.0.1", imported=ImportedTraffic(endpoints=ends))

    @contextmanager
    def pinger(address: str) -> Iterator[Any]:
        reply = None if address == peers[0].address else timedelta()
        yield SimpleNamespace(ping=lambda *_: asyncio.sleep(0, reply))

    changes: asyncio.Queue[frozenset[str]] = asyncio.Queue()
    fake: Any = pinger
    probe: Any = border_probe.BorderProbe(fake, lambda: changes.put_nowait(probe.unreachable))

    async with asyncio.timeout(10), asyncio.TaskGroup() as group:
        running = group.create_task(probe.run())
        probe.assign(ImportIndex(imports={"web": web}, peers=peers))
        assert await changes.get() == {peers[0].node_id}
        probe.assign(ImportIndex(peers=peers))
        assert await changes.get() == frozenset()
        running.cancel()
