"""A node whose tasks are network namespaces with real proxies, which the real driver controls.

The applications and clients run in the test's process, with sockets in their task's namespace.
The node has the real load balancer, and routes between its tasks.
"""

import asyncio
import shlex
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from warren.core.proxies import layout, plan
from warren.drivers.balancer.nftables import Nftables
from warren.drivers.proxy import config
from warren.drivers.proxy import haproxy as driver
from warren.drivers.proxy.control import ProxyControl
from warren.model import identities
from warren.model.assignments import Endpoint, ServiceTraffic
from warren.model.errors import ProxyUnreachable
from warren.model.identities import TaskIdentity
from warren.model.proxies import AppProtocol, ProxySettings
from warren.model.proxy_plans import DesiredProxy
from warren.model.proxy_stats import ProxyStats
from warren.model.services import Port
from warren.pki import certificates, identity_certificates
from warren.pki.certificates import ClusterCa

from tests.contract.support import balancer_network, namespaces, proxy_clients
from tests.contract.support.applications import PORT, Applications
from tests.contract.support.edge_network import Handler, assert_no_crash

CLUSTER = "0123456789abcdef"
NODE = "10.88.1.1"
SOURCE = "10.88.0.0"
BALANCER = replace(balancer_network.CONFIG, ends_connections=True)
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
        namespaces.run("sysctl net.ipv4.ip_forward=1")
        mesh = ServiceMesh(stack, directory, haproxy)
        stack.push_async_callback(mesh.balancer.close)
        yield mesh


class ServiceMesh:
    """The services and tasks of the node. Changes reach the proxies at the next `apply`."""

    def __init__(self, stack: AsyncExitStack, directory: Path, haproxy: Path) -> None:
        self.stack, self.directory, self.haproxy = stack, directory, haproxy
        self.ca = a_ca()
        self.services: dict[str, ServiceTraffic] = {}
        self.tasks: list[MeshTask] = []
        self.balancer = Nftables(layout="ranges", scan_interval_s=0)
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
        """Updates the load balancer and all running proxies."""
        await self.balancer.apply(BALANCER, dict(self.services))
        await asyncio.gather(*(task.apply() for task in self.tasks if task.process is not None))

    def restart_agent(self) -> None:
        """Replaces the driver with one that knows only the files."""
        self.driver = driver.HAProxySidecars(self.directory, layout.arrange)


class MeshTask(Applications):
    """A task's namespace, its proxy and its applications."""

    def __init__(self, mesh: ServiceMesh, service: str, number: int, *, proxied: bool) -> None:
        namespace = mesh.stack.enter_context(namespaces.host(f"task{number}"))
        super().__init__(mesh.stack, namespace, f"10.88.1.{number}")
        self.mesh, self.service = mesh, service
        self.id = f"{service}-{number}-abcdefgh"
        self.endpoint = Endpoint(
            address=self.address, task_id=self.id, node_id="n", slot=number, proxied=proxied
        )
        self.identity = an_identity(mesh.ca, service)
        self.settings = ProxySettings()
        self.process: asyncio.subprocess.Process | None = None
        self.rule_loads = 0
        self.directory = mesh.directory / "proxies" / self.id
        self.sockets = ProxyControl(self.directory)
        self.log = mesh.directory / f"{self.id}.log"
        commands = (
            f"link add veth{number} up type veth peer eth0 netns {self.namespace}",
            f"address add {NODE}/32 dev veth{number}",
            f"route add {self.address} dev veth{number}",
        )
        namespaces.run("ip -batch -", text="\n".join(commands))
        commands = (
            "link set eth0 up",
            f"address add {self.address}/32 dev eth0",
            f"route add default via {NODE} dev eth0 onlink",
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
            source=SOURCE,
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
                    await self.sockets.worker()
                    return
                await asyncio.sleep(0.01)
        raise AssertionError(self.log.read_text())

    async def stop_proxy(self) -> None:
        """Kills the proxy's master, which ends its namespace, and waits for all processes."""
        process, self.process = self.process, None
        if process is not None and process.returncode is None:
            namespaces.run(f"kill -KILL {children(process.pid)[0]}")
            await process.wait()
            assert_no_crash(self.log)

    async def apply(self) -> str:
        try:
            return await self.mesh.driver.apply(self.id, self.desired(), self._load_rules)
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

    def resolve(self, name: str) -> str:
        return self.mesh.services[name].vip if name in self.mesh.services else name


def children(pid: int) -> list[int]:
    """Returns the IDs of a process's children, oldest first."""
    return list(map(int, Path(f"/proc/{pid}/task/{pid}/children").read_text().split()))
