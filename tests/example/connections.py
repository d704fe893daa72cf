"""Prints how many connections a server serves at the same time: connections.py URL COUNT [CA_FILE]

A connection counts if it gets a response both before and after the moment at which all attempts to
connect have ended. It was therefore open at that moment, together with all others that count.
"""

import asyncio
import contextlib
import resource
import ssl
import sys
from urllib.parse import urlsplit

OPENING_AT_ONCE = 200
RESPONSE_TIMEOUT_S = 10
# This is shorter than the ingress proxy's idle timeout.
KEEPALIVE_S = 10


async def count_served(url: str, count: int, tls: ssl.SSLContext | None) -> int:
    address = urlsplit(url)
    request = f"GET / HTTP/1.1\r\nHost: {address.netloc}\r\n\r\n".encode()
    opening, all_tried = asyncio.Semaphore(OPENING_AT_ONCE), asyncio.Event()
    writers: list[asyncio.StreamWriter] = []
    untried = count

    async def get(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(request)
        async with asyncio.timeout(RESPONSE_TIMEOUT_S):
            response = await reader.readuntil(b"world!\n")
        if not response.startswith(b"HTTP/1.1 200"):
            raise ConnectionError(response)

    async def connect() -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        nonlocal untried
        try:
            async with opening, asyncio.timeout(RESPONSE_TIMEOUT_S):
                port = address.port or 443
                reader, writer = await asyncio.open_connection(address.hostname, port, ssl=tls)
                writers.append(writer)
                await get(reader, writer)
                return reader, writer
        finally:
            untried -= 1
            if not untried:
                all_tried.set()

    async def is_served() -> bool:
        try:
            streams = await connect()
            while not all_tried.is_set():
                with contextlib.suppress(TimeoutError):
                    await asyncio.wait_for(all_tried.wait(), KEEPALIVE_S)
                    break
                await get(*streams)
            await get(*streams)
        except (OSError, EOFError):
            return False
        return True

    served = await asyncio.gather(*(is_served() for _ in range(count)))
    for writer in writers:
        writer.transport.abort()
    return sum(served)


if __name__ == "__main__":
    _, limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    context = ssl.create_default_context(cafile=sys.argv[3]) if sys.argv[3:] else None
    print(asyncio.run(count_served(sys.argv[1], int(sys.argv[2]), context)))
