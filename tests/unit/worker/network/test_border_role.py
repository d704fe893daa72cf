"""Tests when a worker starts to manage links."""

import asyncio

import pytest
from warren.core.assignments import assignment
from warren.testing.builders import a_state
from warren.testing.federation_builders import a_border_node
from warren.worker.network.border_role import BorderDrivers, BorderRole


async def test_a_mesh_with_the_name_of_the_border_interface_is_left_alone() -> None:
    problems: asyncio.Queue[str] = asyncio.Queue()
    drivers = BorderDrivers(create=lambda: pytest.fail("created"), mesh_interface="warren1")
    role = BorderRole(drivers, lambda _: None, problems.put_nowait)

    role.assign(assignment.build(a_state(nodes=[a_border_node()])).of("w1"))

    async with asyncio.timeout(10), asyncio.TaskGroup() as group:
        running = group.create_task(role.run())
        assert "change warren_wireguard_interface" in await problems.get()
        running.cancel()
