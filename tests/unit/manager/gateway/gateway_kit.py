"""Runs a manager with its gateway, and sends requests to it as browsers and scripts do."""

import asyncio
import json
import socket
import ssl
import tempfile
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import Any

import requests
from warren.api import convert, warren_pb2, warren_pb2_grpc
from warren.model.services import ServiceSpec

from tests.unit.manager.manager_kit import RunningManager, an_address, running_manager

PORT = 7442

Connection = tuple[asyncio.StreamReader, asyncio.StreamWriter]


@dataclass(frozen=True, slots=True, kw_only=True)
class HttpResponse:
    """An HTTP response."""

    status: int
    body: Any
    headers: Any


@dataclass(frozen=True, slots=True, kw_only=True)
class Site:
    """The gateway of an in-memory manager."""

    manager: RunningManager
    control: Any
    """The Control stub, which calls as root on the Unix socket."""
    address: str
    ca: str
    """The path of the CA certificate to trust."""
    headers: dict[str, str]
    """The default headers of each request, which identify the caller."""

    @property
    def base(self) -> str:
        """The base URL of the gateway."""
        return f"https://{self.address}:{PORT}"

    async def connect(self, source: str = "127.0.0.1") -> Connection:
        """Opens a TLS connection from the address `source`, without sending a request."""
        tls = ssl.create_default_context(cafile=self.ca)
        return await asyncio.open_connection(self.address, PORT, ssl=tls, local_addr=(source, 0))

    def head(self, verb: str, path: str, **headers: str) -> bytes:
        """Returns the request line and headers of a request, with the same defaults as `ask`."""
        named = {name.replace("_", "-"): value for name, value in headers.items()}
        sent = {"host": self.address, "content-type": "application/json", **self.headers, **named}
        lines = (f"{name}: {value}\r\n" for name, value in sent.items() if value)
        return f"{verb} /api/v1{path} HTTP/1.1\r\n{''.join(lines)}\r\n".encode()

    async def send(self, data: bytes, source: str = "127.0.0.1") -> HttpResponse:
        """Sends these bytes on a new connection, and returns the first response."""
        reader, writer = await self.connect(source)
        writer.write(data)
        try:
            return await response_of(reader)
        finally:
            writer.transport.abort()

    async def ask(self, verb: str, path: str, body: Any = None, **headers: str) -> HttpResponse:
        """Sends one request as an operator. `path` is relative to `/api/v1`, and `certificate` is
        the path of a client certificate.
        """
        certificate = headers.pop("certificate", None)
        named = {name.replace("_", "-"): value for name, value in headers.items()}
        sent = {**self.headers, **named}
        return await asyncio.to_thread(self._ask, verb, path, body, sent, certificate)

    def _ask(
        self, verb: str, path: str, body: Any, headers: dict[str, str], certificate: str | None
    ) -> HttpResponse:
        with requests.Session() as session:
            session.trust_env = False
            answer = session.request(
                verb,
                f"{self.base}/api/v1{path}",
                json=body,
                headers={name: value for name, value in headers.items() if value},
                verify=self.ca,
                cert=certificate,
                timeout=30,
            )
        is_json = answer.headers.get("content-type") == "application/json"
        said = json.loads(answer.content) if is_json else answer.text
        return HttpResponse(status=answer.status_code, body=said, headers=answer.headers)

    async def token(self, name: str = "vera", role: str = "viewer") -> str:
        """Creates a token, and returns it as the value of an `authorization` header."""
        number = warren_pb2.AccessRole.Value(f"ACCESS_ROLE_{role.upper()}")
        request = warren_pb2.CreateTokenRequest(name=name, role=number)
        return f"Bearer {(await self.control.CreateToken(request)).text}"

    async def apply(self, spec: ServiceSpec, *fields: str) -> None:
        """Applies a service as root."""
        message = convert.to_message(spec)
        await self.control.ApplyService(
            warren_pb2.ApplyServiceRequest(spec=message, fields=("image", *fields))
        )


async def response_of(reader: asyncio.StreamReader) -> HttpResponse:
    """Reads one response that has a JSON body or none."""
    async with asyncio.timeout(60):
        status, *lines = (await reader.readuntil(b"\r\n\r\n")).decode().strip().split("\r\n")
        headers = dict(line.lower().split(": ", 1) for line in lines)
        data = await reader.readexactly(int(headers.get("content-length", 0)))
    return HttpResponse(
        status=int(status.split()[1]), body=json.loads(data or "null"), headers=headers
    )


@asynccontextmanager
async def a_site(ports: tuple[int, int] = (0, 0)) -> AsyncIterator[Site]:
    """Starts a new cluster, and yields its gateway. `ports` are as for `running_manager`."""
    address = an_address()
    # Fail if another site of this process has the port, because the gateway would wait for it.
    socket.create_server((address, PORT)).close()
    async with running_manager(address, ports, gateway_port=PORT) as manager:
        await manager.manager.gateway.wait_open()
        control = warren_pb2_grpc.ControlStub(manager.channel)
        sign_in = await control.CreateSignIn(warren_pb2.CreateSignInRequest())
        with tempfile.NamedTemporaryFile("w", suffix=".pem") as file:
            file.write(sign_in.ca_certificate)
            file.flush()
            headers: dict[str, str] = {}
            site = Site(
                manager=manager,
                control=control,
                address=address,
                ca=file.name,
                headers=headers,
            )
            headers["authorization"] = await site.token("anna", "operator")
            yield site
