"""Tests the circuit breaker that docs/networking/ingress.md describes."""

import asyncio
from collections import Counter
from datetime import timedelta

import pytest

from tests.contract.support import edge_network
from tests.contract.support.edge_network import (
    FIRST,
    PORT,
    SECOND,
    VIP,
    Edge,
    Handler,
    a_route,
    a_service,
    ask,
)


def responding_with(status: int) -> Handler:
    async def respond(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await edge_network.read_head(reader)
        writer.write(b"HTTP/1.1 %d X\r\nConnection: close\r\nContent-Length: 0\r\n\r\n" % status)

    return respond


async def statuses(requests: int) -> Counter[int]:
    return Counter([(await ask()).status for _ in range(requests)])


@pytest.mark.parametrize(("status", "seen"), [(500, 5), (503, 5), (404, 7), (501, 7), (505, 7)])
async def test_only_five_server_errors_in_a_row_eject_a_task(
    edge: Edge, status: int, seen: int
) -> None:
    broken = edge_network.listening(FIRST, PORT, responding_with(status))
    async with broken, edge_network.tasks(SECOND):
        await edge.serve(a_route(), a_service(FIRST, SECOND))

        found = await statuses(14)

    assert found == {status: seen, 200: 14 - seen}


async def test_five_timeouts_in_a_row_eject_a_task(edge: Edge) -> None:
    async def stay_silent(reader: asyncio.StreamReader, _: asyncio.StreamWriter) -> None:
        await reader.read()

    async with edge_network.listening(FIRST, PORT, stay_silent), edge_network.tasks(SECOND):
        await edge.serve(a_route(timeout=timedelta(seconds=1)), a_service(FIRST, SECOND))

        found = await statuses(14)

    assert found == {504: 5, 200: 9}


async def test_an_ejected_task_returns_while_its_port_accepts_connections(edge: Edge) -> None:
    broken = edge_network.listening(FIRST, PORT, responding_with(500))
    async with broken, edge_network.tasks(SECOND):
        await edge.serve(a_route(), a_service(FIRST, SECOND))
        found = await statuses(10)

        async with asyncio.timeout(30):
            while found[500] < 10:
                found += await statuses(1)

    assert found[200] > found[500]


async def test_requests_go_to_the_virtual_ip_while_all_tasks_are_ejected(edge: Edge) -> None:
    broken = edge_network.listening(FIRST, PORT, responding_with(500))
    async with broken, edge_network.tasks(VIP):
        await edge.serve(a_route(), a_service(FIRST))

        found = [(await ask()).task for _ in range(7)]

    assert found == [""] * 5 + [VIP] * 2
