"""An HTTP/1 application and a client that never retries, for the tests of sidecar proxies."""

import asyncio
import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any


@dataclass(frozen=True, slots=True, kw_only=True)
class Message:
    """A request or a response, with its header names as they were spelled."""

    first_line: str
    headers: Mapping[str, str] = field(default_factory=dict)
    body: bytes = field(default=b"", repr=False)
    trailers: Mapping[str, str] = field(default_factory=dict)

    @property
    def status(self) -> int:
        return int(self.first_line.split(" ")[1])

    @property
    def seen(self) -> Any:
        """Returns what `describe_requests` saw: task, port, source, headers, bytes, trailers."""
        assert self.status == 200, (self.first_line, self.body)
        return json.loads(self.body)

    def header(self, name: str) -> str:
        return next((v for each, v in self.headers.items() if each.lower() == name.lower()), "")


class Connection:
    """A client's connection."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.reader, self.writer = reader, writer

    async def request(
        self,
        path: str = "/",
        *,
        method: str = "GET",
        headers: Mapping[str, str] | None = None,
        body: bytes = b"",
    ) -> Message:
        """Sends a request. Raises ConnectionError if the connection closes without a response."""
        lines = {
            "Host": "test",
            **({"Content-Length": len(body)} if body else {}),
            **(headers or {}),
        }
        head = "".join(f"{name}: {value}\r\n" for name, value in lines.items())
        self.writer.writelines((f"{method} {path} HTTP/1.1\r\n{head}\r\n".encode(), body))
        return await self.response()

    async def response(self) -> Message:
        try:
            async with asyncio.timeout(30):
                return await read_message(self.reader)
        except asyncio.IncompleteReadError:
            raise ConnectionResetError("the connection closed without a response") from None


async def read_message(
    reader: asyncio.StreamReader, continue_to: asyncio.StreamWriter | None = None
) -> Message:
    """Reads a request or a response. A server passes `continue_to` to answer `Expect`."""
    first_line = (await reader.readuntil(b"\r\n")).decode().strip()
    head = Message(first_line=first_line, headers=await _read_fields(reader))
    if continue_to is not None and head.header("expect"):
        continue_to.write(b"HTTP/1.1 100 Continue\r\n\r\n")
    body, trailers = await reader.readexactly(int(head.header("content-length") or 0)), {}
    if head.header("transfer-encoding"):
        while size := int(await reader.readuntil(b"\r\n"), 16):
            body += (await reader.readexactly(size + 2))[:-2]
        trailers = await _read_fields(reader)
    return Message(first_line=first_line, headers=head.headers, body=body, trailers=trailers)


async def describe_requests(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Responds to each request with a description of it."""
    address, port = writer.get_extra_info("sockname")
    source, source_port = writer.get_extra_info("peername")
    while True:
        request = await read_message(reader, writer)
        seen = {
            "task": address,
            "port": port,
            "source": source,
            "source_port": source_port,
            "headers": request.headers,
            "bytes": len(request.body),
            "trailers": request.trailers,
        }
        body = json.dumps(seen)
        writer.write(f"HTTP/1.1 200 OK\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())


async def echo(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Sends back whatever it receives."""
    while data := await reader.read(2**16):
        writer.write(data)


async def _read_fields(reader: asyncio.StreamReader) -> dict[str, str]:
    found: dict[str, str] = {}
    while line := (await reader.readuntil(b"\r\n")).decode("latin-1").strip():
        name, _, value = line.partition(": ")
        found[name] = f"{found[name]}, {value}" if name in found else value
    return found
