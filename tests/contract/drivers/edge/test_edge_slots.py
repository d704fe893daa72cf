"""Tests that a task gets no new request after another task has taken its server slot."""

import asyncio

from tests.contract.support import edge_network
from tests.contract.support.edge_network import FIRST, PORT, SECOND, THIRD, a_route, a_service
from tests.contract.support.proxy_clients import Connection


async def test_the_connection_of_a_draining_task_is_not_reused_for_its_successor(edge):
    arrived, finish = asyncio.Event(), asyncio.Event()

    async def draining(reader, writer):
        while await edge_network.read_head(reader):
            arrived.set()
            await finish.wait()
            writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 8\r\n\r\ndraining")

    async with edge_network.listening(FIRST, PORT, draining), edge_network.tasks(SECOND, THIRD):
        await edge.serve(a_route(), a_service(FIRST))
        client = Connection(*await asyncio.open_connection("127.0.0.1", 80))
        slow = asyncio.create_task(client.request(headers={"Host": "shop.example"}))
        await arrived.wait()
        await edge.serve(a_route(), a_service(SECOND))
        await edge.serve(a_route(), a_service(THIRD))
        finish.set()
        responses = [await slow]
        responses += [await client.request(headers={"Host": "shop.example"}) for _ in range(3)]
        client.writer.close()

    assert edge.served.pools["web.routes.0"][0].address == THIRD
    assert [THIRD.encode() in each.body for each in responses] == [False, True, True, True]
