"""Tests how the worker reads and reports its runtime."""

import asyncio
import json
from dataclasses import replace
from datetime import datetime
from pathlib import Path

import pytest
from warren.api import convert
from warren.model.host_runtimes import HostRuntime, RuntimeName
from warren.testing.builders import NOON, a_portable_runtime, at
from warren.worker import host_runtime
from warren.worker.host_runtime import HostRuntimeMonitor

from tests.unit.worker.session.test_manager_session import a_manager
from tests.unit.worker.worker_kit import RunningWorker, an_assignment


def write_runtime(directory: Path, updated: datetime) -> None:
    values = {"id": "1a2b3c4d5e6f", "updated": updated.isoformat()}
    (directory / "runtime.json").write_text(json.dumps(values))


async def test_the_runtime_is_sent_in_hello_and_then_only_when_it_changes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(host_runtime, "INTERVAL_SECONDS", 0.001)
    manager = await a_manager()
    manager.assignment = an_assignment(managers=(manager.address,))
    write_runtime(tmp_path, NOON)
    worker = RunningWorker(tmp_path, manager.address)
    worker.config = replace(worker.config, runtime_dir=str(tmp_path))

    async with worker:
        await manager.wait(lambda _: any(m.HasField("carried") for m in manager.received))
        write_runtime(tmp_path, at(60))
        await manager.wait(lambda _: any(m.HasField("host_runtime") for m in manager.received))
    await manager.stop()

    changes = [m.host_runtime for m in manager.received if m.HasField("host_runtime")]
    sent = (manager.received[0].hello.description.host_runtime, *changes)
    assert [convert.from_message(each, HostRuntime) for each in sent] == [
        a_portable_runtime(NOON),
        a_portable_runtime(at(60)),
    ]


async def test_the_system_runtime_is_not_polled() -> None:
    monitor = HostRuntimeMonitor("")

    await asyncio.wait_for(monitor.run(), 10)

    assert monitor.read() == HostRuntime()


def test_a_missing_file_is_reported_once_and_read_when_it_appears(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    monitor = HostRuntimeMonitor(str(tmp_path))

    found = [monitor.read(), monitor.read()]
    write_runtime(tmp_path, NOON)

    message = f"cannot read {tmp_path}/runtime.json: No such file or directory"
    assert found == [HostRuntime(name=RuntimeName.PORTABLE, message=message)] * 2
    assert caplog.messages == [message]
    assert monitor.read() == a_portable_runtime()


@pytest.mark.parametrize(
    "content",
    [
        b"",
        b"\xff\x00\xfe",
        b"[]",
        b'{"id": "1a"}',
        b'{"id": 1, "updated": "2026-12-28T07:00:00+00:00"}',
        b'{"id": "\\ud800", "updated": "2026-12-28T07:00:00+00:00"}',
        b'{"id": "1a", "updated": "2026-12-28T07:00:00"}',
        b'{"id": "1a", "updated": "0001-01-01T00:00:00+01:00"}',
    ],
)
def test_a_corrupt_file_is_reported(tmp_path: Path, content: bytes) -> None:
    (tmp_path / "runtime.json").write_bytes(content)

    found = HostRuntimeMonitor(str(tmp_path)).read()

    message = f"cannot read {tmp_path}/runtime.json: it has no valid id and updated time"
    assert found == HostRuntime(name=RuntimeName.PORTABLE, message=message)
