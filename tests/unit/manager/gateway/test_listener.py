"""Tests the gateway's treatment of its TCP connections."""

import asyncio
import socket

from tests.unit.manager.gateway.gateway_kit import Site, a_site


async def an_idle_connection(site: Site):
    """Returns the client's writer and the server's protocol, after one request."""
    reader, writer = await site.connect()
    writer.write(site.head("GET", "/session"))
    await reader.readuntil(b"}")
    writer.transport.pause_reading()  # A browser does not watch its idle connections.
    listener = site.manager.manager.gateway._listener
    own = writer.get_extra_info("sockname")
    (served,) = (each for each in listener._state.connections if each.client == own)
    return writer, served


async def test_responses_are_sent_without_waiting_for_acknowledgments() -> None:
    async with a_site() as site:
        writer, served = await an_idle_connection(site)

        sock = served.transport.get_extra_info("socket")

        assert sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY)
        writer.transport.abort()


async def test_an_idle_connection_is_released_without_the_clients_help() -> None:
    async with a_site() as site:
        writer, served = await an_idle_connection(site)

        served.timeout_keep_alive_handler()
        await asyncio.sleep(0)

        assert served not in served.connections
        writer.transport.abort()
