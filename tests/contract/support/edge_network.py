"""An edge node in the test run's network: HAProxy as a child process, tasks that identify
themselves, and a client that never retries.
"""

import asyncio
import json
import os
import re
import signal
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path
from typing import Any

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID
from warren.core.edge import plan
from warren.drivers.edge.haproxy import HAProxy
from warren.drivers.edge.master import HAProxyProcesses
from warren.drivers.edge.protocols import Ingress
from warren.drivers.edge.settings import HostSettings
from warren.model.assignments import Endpoint, ServiceTraffic
from warren.model.edges import EdgeRoute, EdgeTable
from warren.model.ingress import ProxyCertificate, ProxyConfig
from warren.model.ingress_settings import IngressSettings
from warren.model.routes import Route, RouteTls
from warren.worker.network import edge_secrets

from tests.contract.support import namespaces

FIRST, SECOND, THIRD = "10.88.1.2", "10.88.1.3", "10.88.2.2"
VIP = "10.92.0.1"
PORT = 8080
POLL_INTERVAL = 0.02
"""The interval at which a reload is polled, in seconds."""
_CRASH = re.compile(r"exited with code (?:132|134|135|136|139) ")
"""The signals SIGILL, SIGABRT, SIGBUS, SIGFPE and SIGSEGV."""
Handler = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]


@dataclass(frozen=True, slots=True, kw_only=True)
class HttpResponse:
    """The response that a client received."""

    status: int
    headers: Mapping[str, str] = field(default_factory=dict)
    body: str = ""
    server: bytes = field(default=b"", repr=False)
    """The server's certificate, as DER."""

    @property
    def heard(self) -> Any:
        """Returns the request as the task received it: `task`, `path` and `headers`."""
        return json.loads(self.body)

    @property
    def task(self) -> str:
        """Returns the address of the task that responded, or "" if none did."""
        return str(self.heard["task"]) if self.status == 200 and self.body[:1] == "{" else ""


def an_endpoint(address: str, **values: Any) -> Endpoint:
    """Returns the endpoint of a task at the address."""
    return Endpoint(address=address, task_id=f"task-{address}", node_id="n", slot=1, **values)


def a_service(
    *addresses: str, name: str = "web", new: tuple[str, ...] = (), **values: Any
) -> ServiceTraffic:
    """Returns a service with a task at each address. The `new` tasks belong to a rollout and get a
    tenth of the traffic.
    """
    return ServiceTraffic(
        name=name,
        vip=values.pop("vip", VIP),
        endpoints=(
            *(an_endpoint(address, weight=90 if new else 100) for address in addresses),
            *(an_endpoint(address, weight=10, new=True) for address in new),
        ),
        divided=bool(new),
        **values,
    )


def a_table(*routes: Route | EdgeRoute, **values: Any) -> EdgeTable:
    """Returns a table of the routes, which point to the service `web` by default."""
    found = [
        each
        if isinstance(each, EdgeRoute)
        else EdgeRoute(id=f"web.routes[{n}]", route=each, service="web", target=PORT)
        for n, each in enumerate(routes)
    ]
    return EdgeTable(routes={each.id: each for each in found}, **values)


def a_route(host: str = "shop.example", **values: Any) -> Route:
    """Returns a route, by default without TLS."""
    return Route(host=host, tls=values.pop("tls", RouteTls.OFF), **values)


class Edge:
    """An ingress driver and the configuration that was last applied to it."""

    def __init__(self, ingress: Ingress) -> None:
        self.ingress = ingress
        self.served = ProxyConfig()
        self.last: plan.EdgePlan | None = None
        self.trusted_proxies: tuple[str, ...] = ()
        self.settings = IngressSettings()

    async def serve(
        self,
        table: EdgeTable | Route,
        *services: ServiceTraffic,
        secrets: plan.EdgeSecretValues | None = None,
    ) -> Mapping[str, str]:
        """Applies the configuration as a worker does, and returns the problems of the routes."""
        table = table if isinstance(table, EdgeTable) else a_table(table)
        known = {service.name: service for service in services}
        planned = plan.plan(
            table, known, secrets or plan.EdgeSecretValues(), self.served, self.last
        )
        planned = plan.with_settings(
            plan.with_trusted_proxies(planned, self.trusted_proxies), self.settings
        )
        self.served, self.last = planned.served, planned
        report = await self.ingress.apply(planned.served)
        while report.again_after is not None:
            assert report.failure == ""
            await asyncio.sleep(POLL_INTERVAL)
            report = await self.ingress.apply(planned.served)
        assert report.down == ""
        return {**planned.problems, **report.refused}


class Process:
    """Runs HAProxy as its systemd unit does."""

    def __init__(self, directory: Path) -> None:
        self.directory, self.run_dir = directory / "edge", directory / "run"
        self.run_dir.mkdir()
        self.starts = 0
        self.log = directory / "haproxy.log"
        self.process: asyncio.subprocess.Process | None = None

    def driver(self, **options: Any) -> HAProxy:
        place = HostSettings(run_dir=str(self.run_dir), files_max=15_000)
        options = {"reload_pause": 0, **options}
        return HAProxy(self.directory, self.run_dir, restart=self.restart, place=place, **options)

    async def restart(self) -> None:
        await self.stop()
        self.starts += 1
        with self.log.open("ab") as log:
            self.process = await asyncio.create_subprocess_exec(
                "haproxy", "-W", "-S", str(self.run_dir / "master.sock"),
                "-f", str(self.directory / "current" / "haproxy.cfg"),
                stdout=log, stderr=log, start_new_session=True,
            )  # fmt: skip

    async def reloads(self) -> int:
        """Returns the number of reloads since HAProxy started."""
        found = await HAProxyProcesses(self.run_dir).processes()
        assert found.failures == 0, self.log.read_text()
        return found.reloads

    async def wait_logged(self, words: str) -> Any:
        """Returns the first JSON line of the log that contains the words."""
        async with asyncio.timeout(10):
            while True:
                for line in self.log.read_text().splitlines(keepends=True):
                    if line.startswith("{") and words in line and line.endswith("\n"):
                        return json.loads(line)
                await asyncio.sleep(0.01)

    async def stop(self) -> None:
        if self.process is not None and self.process.returncode is None:
            self.process.send_signal(signal.SIGTERM)
            await self.process.wait()
            # A worker can outlive the master and still accept connections. systemd kills it too.
            async with asyncio.timeout(10):
                while _kill_group(self.process.pid):  # noqa: ASYNC110 - no event
                    await asyncio.sleep(0.01)
            assert_no_crash(self.log)


def assert_no_crash(log: Path) -> None:
    """Fails if HAProxy's log shows that a worker has crashed, even after its last connection."""
    assert not _CRASH.findall(log.read_text()), log.read_text()


def _kill_group(group: int) -> bool:
    """Kills the live processes of a group, and returns whether there were any."""
    found = False
    for path in Path("/proc").glob("[0-9]*/stat"):
        with suppress(OSError):
            state, _, own_group = path.read_text().rpartition(")")[2].split()[:3]
            if int(own_group) == group and state != "Z":
                os.kill(int(path.parent.name), signal.SIGKILL)
                found = True
    return found


@asynccontextmanager
async def tasks(
    *addresses: str, port: int = PORT, tls: ssl.SSLContext | None = None, proxied: bool = False
) -> AsyncIterator[None]:
    """Runs servers that respond with their identity and the request. `proxied` servers expect a
    PROXY header.
    """
    async with AsyncExitStack() as stack:
        for address in addresses:
            handler = partial(_answer_requests, address, tls, proxied=proxied)
            await stack.enter_async_context(listening(address, port, handler))
        yield


@asynccontextmanager
async def listening(address: str, port: int, handler: Handler) -> AsyncIterator[None]:
    """Runs a server that passes each connection to the handler."""
    connections = set[asyncio.Task[None] | None]()

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        connections.add(asyncio.current_task())
        with suppress(OSError, asyncio.IncompleteReadError, asyncio.CancelledError):
            await handler(reader, writer)
        writer.close()
        connections.discard(asyncio.current_task())

    server = await asyncio.start_server(serve, with_address(address), port, limit=2**20)
    try:
        yield
    finally:
        server.close()
        for connection in filter(None, tuple(connections)):
            connection.cancel()
            await asyncio.wait({connection})


async def read_head(reader: asyncio.StreamReader) -> tuple[str, dict[str, str]]:
    """Returns the path and the headers of the next request."""
    head = (await reader.readuntil(b"\r\n\r\n")).decode("latin-1").split("\r\n")
    return head[0].split(" ")[1], _headers(head[1:])


async def _answer_requests(
    address: str,
    tls: ssl.SSLContext | None,
    reader: asyncio.StreamReader,
    writer: asyncio.StreamWriter,
    *,
    proxied: bool,
) -> None:
    about = {"task": address} | ({"client": await _proxy_header(writer)} if proxied else {})
    if tls:
        await writer.start_tls(tls)
    while True:
        path, headers = await read_head(reader)
        await reader.readexactly(int(headers.get("content-length", 0)))
        if "transfer-encoding" in headers:
            while size := int(await reader.readuntil(b"\r\n"), 16):
                await reader.readexactly(size + 2)
            await reader.readexactly(2)
        more = f"X-Big: {'a' * 99_000}\r\n" if path == "/large-headers" else ""
        status = "500 Broken" if path == "/broken" else "200 OK"
        padding = " " * 100_000 if path == "/large" else ""
        body = json.dumps({**about, "path": path, "headers": headers}) + padding
        writer.write(
            f"HTTP/1.1 {status}\r\nServer: a task\r\nContent-Type: application/json\r\n{more}"
            f"Content-Length: {len(body)}\r\n\r\n{body}".encode()
        )
        await writer.drain()
        if headers.get("connection") == "close":
            return


async def _proxy_header(writer: asyncio.StreamWriter) -> str:
    """Returns the IPv4 client of a PROXY header. It reads past the stream's buffer, which would
    swallow the start of a TLS handshake."""
    transport: Any = writer.transport
    transport.pause_reading()
    with transport.get_extra_info("socket").dup() as raw:
        receive = partial(asyncio.get_running_loop().sock_recv, raw)
        header = await receive(16)
        if header.startswith(b"PROXY"):
            while not header.endswith(b"\n"):
                header += await receive(1) or b"\n"
            client = header.split()[2].decode()
        else:
            client = ".".join(map(str, (await receive(int.from_bytes(header[14:])))[:4]))
    transport.resume_reading()
    return client


def a_certificate(*names: str, version: int = 1) -> ProxyCertificate:
    """Returns a self-signed certificate."""
    key = ec.generate_private_key(ec.SECP256R1())
    subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, names[0])])
    now = datetime.now(UTC)
    certificate = (
        x509.CertificateBuilder()
        .subject_name(subject)
        .issuer_name(subject)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - timedelta(days=1))
        .not_valid_after(now + timedelta(days=30))
        .add_extension(x509.SubjectAlternativeName([x509.DNSName(n) for n in names]), False)
        .sign(key, hashes.SHA256())
    )
    encoding = serialization.Encoding.PEM
    pem = certificate.public_bytes(encoding) + key.private_bytes(
        encoding, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    read = edge_secrets.read_certificate("own", version, pem)
    assert isinstance(read, ProxyCertificate)
    return read


def trust(certificate: ProxyCertificate) -> ssl.SSLContext:
    """Returns the TLS context of a client that trusts only this certificate."""
    return ssl.create_default_context(cadata=certificate.pem.partition("-----BEGIN PRIVATE")[0])


async def ask(
    host: str = "shop.example",
    path: str = "/",
    *,
    headers: Mapping[str, str] | None = None,
    source: str = "127.0.0.1",
    tls: ssl.SSLContext | None = None,
    method: str = "GET",
    body: bytes = b"",
    sni: str | None = None,
    preamble: bytes = b"",
) -> HttpResponse:
    """Sends one request on a new connection. `preamble` precedes the TLS handshake."""
    reader, writer = await asyncio.open_connection(
        "::1" if ":" in source else "127.0.0.1",
        443 if tls else 80,
        local_addr=(source, 0),
        limit=2**20,
    )
    certificate = answer = b""
    try:
        writer.write(preamble)
        if tls:
            await writer.start_tls(tls, server_hostname=host if sni is None else sni)
            certificate = writer.get_extra_info("ssl_object").getpeercert(binary_form=True)
        lines = {"Host": host, "Connection": "close", **(headers or {})}
        text = "".join(f"{name}: {value}\r\n" for name, value in lines.items())
        writer.write(f"{method} {path} HTTP/1.1\r\n{text}\r\n".encode() + body)
        while not _is_complete_413(answer) and (data := await reader.read(2**16)):
            answer += data
    except ConnectionError:
        if not answer:  # HAProxy resets a connection whose request it has not read to the end.
            raise
    finally:
        writer.close()
    if not answer:
        raise ConnectionResetError("the connection was closed without a response")
    head, _, content = answer.decode(errors="surrogateescape").partition("\r\n\r\n")
    status, *rest = head.split("\r\n")
    return HttpResponse(
        status=int(status.split(" ")[1]), headers=_headers(rest), body=content, server=certificate
    )


def _is_complete_413(answer: bytes) -> bool:
    """HAProxy 3.0 sends this response at once, but may leave the connection open for a minute."""
    head, _, content = answer.partition(b"\r\n\r\n")
    return head.startswith(b"HTTP/1.1 413") and b"content-length: %d\r" % len(content) in head


def with_address(address: str) -> str:
    """Returns the address after making it one from which clients can connect."""
    options = "/128 dev lo nodad" if ":" in address else "/32 dev lo"
    namespaces.run(f"ip address replace {address}{options}")
    return address


def _headers(lines: list[str]) -> dict[str, str]:
    pairs = (line.partition(":") for line in lines if ":" in line)
    found: dict[str, list[str]] = {}
    for name, _, value in pairs:
        found.setdefault(name.lower(), []).append(value.strip(" \t"))
    return {name: "\n".join(values) for name, values in found.items()}
