"""Tests that both runtimes switch to a new log file after the old one is renamed."""

from datetime import timedelta
from pathlib import Path

import pytest
from warren.drivers.runtime.protocols import Runtime
from warren.model.errors import DriverError
from warren.model.services import PullPolicy

from tests.contract.support.images import BUSYBOX
from tests.contract.support.start_requests import a_start_request


async def test_a_running_instance_begins_a_new_log(runtime: Runtime, tmp_path: Path) -> None:
    order = a_start_request(tmp_path)
    await runtime.ensure_image(BUSYBOX, PullPolicy.MISSING, None)
    instance = await runtime.start(order)
    order.log_path.parent.mkdir(parents=True, exist_ok=True)
    order.log_path.touch()
    order.log_path.rename(order.log_path.with_suffix(".old"))

    await runtime.reopen_log(instance)

    assert order.log_path.exists()


async def test_a_dead_instance_begins_none(runtime: Runtime, tmp_path: Path) -> None:
    order = a_start_request(tmp_path)
    await runtime.ensure_image(BUSYBOX, PullPolicy.MISSING, None)
    instance = await runtime.start(order)
    await runtime.stop(instance, signal="", grace=timedelta())

    with pytest.raises(DriverError):
        await runtime.reopen_log(instance)
