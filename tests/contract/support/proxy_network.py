"""A node whose tasks are network namespaces with real proxies, which the real driver controls.

The applications and clients run in the test's process, with sockets in their task's namespace.
The node has no load balancer, so a call to a virtual IP that no proxy redirects is refused.
"""

import asyncio
import shlex
import socket
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from warren.api import certificates, identity_certificates
from warren.api.certificates import ClusterCa
from warren.core.proxies import layout, plan
from warren.drivers.proxy import config
from warren.drivers.proxy import haproxy as driver
from warren.drivers.proxy.sockets import ProxySockets
from warren.model import identities
from warren.model.assignments import Endpoint, ServiceTraffic
from warren.model.errors import ProxyUnreachable
from warren.model.identities import TaskIdentity
from warren.model.proxies import AppProtocol, ProxySettings
from warren.model.proxy_plans import DesiredProxy
from warren.model.proxy_stats import ProxyStats
from warren.model.services import Port

from tests.contract.support import namespaces, proxy_clients
from tests.contract.support.edge_network import Handler
from tests.contract.support.proxy_clients import Connection, Message

CLUSTER = "0123456789abcdef"
NODE = "10.88.1.1"
PORT = 8080
HTTP = Port(target=PORT, app_protocol=AppProtocol.HTTP)
GRPC = Port(target=PORT, app_protocol=AppProtocol.GRPC)
TCP = Port(target=PORT)


def a_ca() -> ClusterCa:
    """Returns a new identity CA."""
    return identity_certificates.create_ca(CLUSTER, datetime.now(UTC) - timedelta(days=30))


def an_identity(
    ca: ClusterCa, service: str, *, remaining: timedelta = timedelta(days=1)
) -> TaskIdentity:
    """Returns an identity of the service that trusts only its own CA."""
    key, lifetime = certificates.new_key(), timedelta(days=7)
    public_key = certificates.load_key(key).public_key()
    expires_at = (datetime.now(UTC) + remaining).replace(microsecond=0)
    certificate = identity_certificates.IdentitySigner(ca).sign(
        public_key.public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo).decode(),
        service=service,
        dns_names=(service, f"*.{identities.proxy_domain(CLUSTER, service)}"),
        now=expires_at - lifetime,
        lifetime=lifetime,
    )
    return TaskIdentity(
        certificate=certificate, key=key, trusted_cas=ca.certificate, expires_at=expires_at
    )


@asynccontextmanager
async def node(directory: Path, haproxy: Path) -> AsyncIterator["ServiceMesh"]:
    """Runs the node in a network namespace of its own."""
    async with AsyncExitStack() as stack:
        stack.enter_context(namespaces.own_network())
        commands = (
            "link add tasks up type bridge",
            f"address add {NODE}/24 dev tasks",
            "route add local 10.92.0.0/24 dev lo",
        )
        namespaces.run("ip -batch -", text="\n".join(commands))
        yield ServiceMesh(stack, directory, haproxy)


class ServiceMesh:
    """The services and tasks of the node. Changes reach the proxies at the next `apply`."""

    def __init__(self, stack: AsyncExitStack, directory: Path, haproxy: Path) -> None:
        self.stack, self.directory, self.haproxy = stack, directory, haproxy
        self.ca = a_ca()
        self.services: dict[str, ServiceTraffic] = {}
        self.tasks: list[MeshTask] = []
        self.driver = driver.HAProxySidecars(directory, layout.arrange)

    def declare(self, name: str, *ports: Port, **values: Any) -> None:
        """Creates a service with a proxy, or changes the given fields of its `ServiceTraffic`."""
        new = ServiceTraffic(name=name, vip=f"10.92.0.{len(self.services) + 1}", proxied=True)
        old = self.services.get(name, new)
        self.services[name] = replace(old, ports=ports or old.ports, **values)

    async def start(
        self,
        service: str,
        application: Handler | None = proxy_clients.describe_requests,
        *,
        proxied: bool = True,
        **endpoint: Any,
    ) -> "MeshTask":
        """Starts a task as an endpoint. The application listens on the service's ports."""
        self.declare(service)
        task = MeshTask(self, service, len(self.tasks) + 2, proxied=proxied)
        self.tasks.append(task)
        task.endpoint = replace(task.endpoint, **endpoint)
        for port in self.services[service].ports if application is not None else ():
            for number in range(port.target, port.target + port.count):
                await task.listen(number, application)
        self.declare(service, endpoints=(*self.services[service].endpoints, task.endpoint))
        if proxied:
            self.stack.push_async_callback(task.stop_proxy)
            await task.start_proxy()
        return task

    async def pair(
        self, port: Port = HTTP, application: Handler | None = proxy_clients.describe_requests
    ) -> tuple["MeshTask", "MeshTask"]:
        """Starts a task of `api`, and one of `web` that may call it. Returns `web` first."""
        self.declare("api", port, allow_from=("web",))
        api, web = await asyncio.gather(self.start("api", application), self.start("web"))
        await self.apply()
        return web, api

    def withdraw(self, task: "MeshTask") -> None:
        """Removes a task from its service's endpoints."""
        endpoints = self.services[task.service].endpoints
        self.declare(task.service, endpoints=tuple(e for e in endpoints if e.task_id != task.id))

    async def apply(self) -> None:
        """Updates all running proxies."""
        await asyncio.gather(*(task.apply() for task in self.tasks if task.process is not None))

    def restart_agent(self) -> None:
        """Replaces the driver with one that knows only the files."""
        self.driver = driver.HAProxySidecars(self.directory, layout.arrange)


class MeshTask:
    """A task's namespace, its proxy and its applications."""

    def __init__(self, mesh: ServiceMesh, service: str, number: int, *, proxied: bool) -> None:
        self.mesh, self.service = mesh, service
        self.id, self.address = f"{service}-{number}-abcdefgh", f"10.88.1.{number}"
        self.endpoint = Endpoint(
            address=self.address, task_id=self.id, node_id="n", slot=number, proxied=proxied
        )
        self.identity = an_identity(mesh.ca, service)
        self.settings = ProxySettings()
        self.process: asyncio.subprocess.Process | None = None
        self.rule_loads = 0
        self.directory = mesh.directory / "proxies" / self.id
        self.sockets = ProxySockets(self.directory)
        self.log = mesh.directory / f"{self.id}.log"
        self.namespace = mesh.stack.enter_context(namespaces.host(f"task{number}"))
        pair = f"veth{number} up master tasks type veth peer eth0 netns {self.namespace}"
        namespaces.run(f"ip link add {pair}")
        commands = (
            "link set eth0 up",
            f"address add {self.address}/24 dev eth0",
            f"route add default via {NODE}",
        )
        namespaces.run(f"ip -n {self.namespace} -batch -", text="\n".join(commands))

    # ---------------------------------------------------------------- the proxy

    def desired(self) -> DesiredProxy:
        index = plan.update_index(plan.CalleeIndex(), dict(self.mesh.services))
        return DesiredProxy(
            cluster_id=CLUSTER,
            plan=plan.for_service(index, self.service, closed=False),
            identity=self.identity,
            settings=self.settings,
            address=self.address,
        )

    async def start_proxy(self, *, prepare: bool = True) -> None:
        """Starts the proxy as its container does, and waits until it responds."""
        if prepare:
            await self.mesh.driver.prepare(self.id, self.desired())
        script = (
            f"mount -t tmpfs none /run && mkdir -p {config.DIRECTORY}"
            f" && mount --bind {shlex.quote(str(self.directory))} {config.DIRECTORY}"
            f" && {shlex.join(driver.rules_command('nft'))}"
            f" && exec {shlex.join(driver.haproxy_command(str(self.mesh.haproxy)))}"
        )
        with self.log.open("ab") as log:
            self.process = await asyncio.create_subprocess_exec(
                "ip", "netns", "exec", self.namespace, "unshare", "--pid", "--kill-child",
                "sh", "-c", script, stdout=log, stderr=log,
            )  # fmt: skip
        async with asyncio.timeout(30):
            while self.process.returncode is None:
                with suppress(ProxyUnreachable):
                    await self.sockets.digests()
                    return
                await asyncio.sleep(0.01)
        raise AssertionError(self.log.read_text())

    async def stop_proxy(self) -> None:
        """Kills the proxy's master, which ends its namespace, and waits for all processes."""
        process, self.process = self.process, None
        if process is not None and process.returncode is None:
            namespaces.run(f"kill -KILL {children(process.pid)[0]}")
            await process.wait()

    async def apply(self) -> None:
        try:
            await self.mesh.driver.apply(self.id, self.desired(), self._load_rules)
        except Exception as error:
            error.add_note(self.log.read_text())
            raise

    async def statistics(self) -> ProxyStats:
        return await self.mesh.driver.statistics(self.id)

    def workers(self) -> list[int]:
        """Returns the host's IDs of the proxy's worker processes, the current one last."""
        assert self.process is not None
        return children(children(self.process.pid)[0])

    async def _load_rules(self) -> None:
        assert self.process is not None
        self.rule_loads += 1
        words = ("nsenter", f"-t{self.process.pid}", "-m", "-n", *driver.rules_command("nft"))
        assert await (await asyncio.create_subprocess_exec(*words)).wait() == 0

    # ---------------------------------------------------------------- applications

    def socket(self) -> socket.socket:
        with namespaces.entered(self.namespace):
            return socket.socket()

    async def listen(self, port: int, handler: Handler, address: str = "") -> asyncio.Server:
        """Passes each connection to the handler, until the test ends or the server is closed."""
        listener = self.socket()
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        listener.bind((address, port))
        return await self._serve(asyncio.start_server, handler, sock=listener)

    async def connect(self, to: str = "api", port: int = PORT, **options: Any) -> Connection:
        """Connects to a service's virtual IP, or to an address. `options` can select TLS."""
        address = self.mesh.services[to].vip if to in self.mesh.services else to
        client = self.socket()
        client.setblocking(False)
        try:
            await asyncio.get_running_loop().sock_connect(client, (address, port))
        except BaseException:
            client.close()
            raise
        reader, writer = await asyncio.open_connection(sock=client, limit=2**20, **options)
        self.mesh.stack.callback(writer.transport.abort)
        return Connection(reader, writer)

    async def request(
        self,
        to: str = "api",
        path: str = "/",
        *,
        port: int = PORT,
        method: str = "GET",
        headers: Mapping[str, str] | None = None,
        body: bytes = b"",
    ) -> Message:
        """Sends one request on a new connection."""
        connection = await self.connect(to, port)
        try:
            return await connection.request(path, method=method, headers=headers, body=body)
        finally:
            connection.writer.close()

    async def grpc_target(self, to: str = "api", port: int = PORT) -> str:
        """Returns a target from which connections continue in this task.

        gRPC connects from its own threads. A gRPC server needs only `namespaces.entered`.
        """

        async def relay(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            onward = await self.connect(to, port)
            await asyncio.gather(_copy(reader, onward.writer), _copy(onward.reader, writer))

        name = f"{self.namespace}-{to}-{port}"
        await self._serve(asyncio.start_unix_server, relay, path=f"/tmp/{name}.sock")
        self.mesh.stack.callback(Path(f"/tmp/{name}.sock").unlink, missing_ok=True)
        return f"unix:/tmp/{name}.sock"

    async def _serve(self, start: Callable[..., Any], handler: Handler, **where: Any) -> Any:
        handlers = set[asyncio.Task[Any]]()

        async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            current = asyncio.current_task()
            assert current is not None
            handlers.add(current)
            with suppress(OSError, asyncio.IncompleteReadError, asyncio.CancelledError):
                await handler(reader, writer)
            writer.close()
            handlers.discard(current)

        async def stop() -> None:
            server.close()
            for each in tuple(handlers):
                each.cancel()
                await asyncio.wait({each})

        server = await start(serve, limit=2**20, **where)
        self.mesh.stack.push_async_callback(stop)
        return server


def children(pid: int) -> list[int]:
    """Returns the IDs of a process's children, oldest first."""
    return list(map(int, Path(f"/proc/{pid}/task/{pid}/children").read_text().split()))


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with suppress(OSError):
        await proxy_clients.echo(reader, writer)
    writer.close()
