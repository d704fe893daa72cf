"""Tests how a stopping worker tells a restart from the shutdown of its host."""

import asyncio

import pytest
from warren.drivers.host import commands, systemd

from tests.unit.worker.virtual_time import in_virtual_time


@pytest.mark.parametrize(
    ("state", "seconds", "expected"),
    [
        ("running", 0, False),
        ("degraded", 0, False),
        ("stopping", 0, True),
        ("", 0, True),
        pytest.param("running", 8, False, id="busy host"),
        pytest.param("running", 3600, True, id="no response"),
    ],
)
@in_virtual_time
async def test_reports_whether_the_host_is_shutting_down(state, seconds, expected, monkeypatch):
    async def systemctl(_command):
        await asyncio.sleep(seconds)
        return int(state != "running"), f"{state}\n", ""

    monkeypatch.setattr(commands, "run", systemctl)

    assert await systemd.is_shutting_down() is expected
