"""The four paths from a client to a task, with the real drivers, in network namespaces."""

from collections.abc import AsyncIterator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

from warren.model.assignments import Endpoint, ImportedTraffic, ServiceTraffic
from warren.model.catalogs import ExportedPort
from warren.model.edges import EdgeRoute
from warren.model.links import address_in
from warren.model.proxies import AppProtocol, ProxySettings, TrafficPolicy
from warren.model.services import Port, Protocol

from tests.contract.support import balancer_network, border_network, namespaces, proxy_network
from tests.contract.support.applications import Applications
from tests.contract.support.edge_network import Edge, Process, a_route, a_table
from tests.contract.support.proxy_network import MeshTask, ServiceMesh

TIMEOUT = timedelta(seconds=1)
CONNECTIONS_MAX = 24
"""The limits that `reload` sets on the paths that have any."""


class CallPath:
    """A client, and the one task of a service. This base class uses the load balancer."""

    client: Applications
    server: Applications
    has_tcp = True
    is_proxied = False

    async def open(
        self, stack: AsyncExitStack, directory: Path, haproxy: Path, ports: Sequence[Port]
    ) -> None:
        self.mesh: ServiceMesh = await stack.enter_async_context(
            proxy_network.node(directory, haproxy)
        )
        self.mesh.declare("api", *ports, allow_from=("web",), proxied=self.is_proxied)
        self.task: MeshTask = await self.mesh.start("api", None, proxied=self.is_proxied)
        self.client, self.server = await self.mesh.start("web", proxied=self.is_proxied), self.task
        await self.apply()

    def target(self, port: int) -> tuple[str, int]:
        """Returns the address and the port to which the client connects."""
        return self.mesh.services["api"].vip, port

    async def apply(self) -> None:
        await self.mesh.apply()

    async def reload(self) -> None:
        """Sets the limits, which replaces the processes of all proxies."""

    async def lose_task(self) -> None:
        """Cuts the task's power, and tells the nodes as the leader does."""
        namespaces.silence(self.server.namespace)
        self.mesh.withdraw(self.task)
        await self.apply()


class Mesh(CallPath):
    is_proxied = True

    async def reload(self) -> None:
        self.mesh.declare("api", traffic_policy=TrafficPolicy(timeout=TIMEOUT))
        self.task.settings = ProxySettings(max_connections=CONNECTIONS_MAX)
        await self.apply()


class Ingress(CallPath):
    """Each port has a route, whose host is the port's number."""

    has_tcp = False
    timeout = timedelta(seconds=60)

    async def open(
        self, stack: AsyncExitStack, directory: Path, haproxy: Path, ports: Sequence[Port]
    ) -> None:
        process = Process(directory)
        self.edge = Edge(process.driver())
        stack.push_async_callback(process.stop)
        await super().open(stack, directory, haproxy, ports)

    def target(self, _port: int) -> tuple[str, int]:
        return proxy_network.NODE, 80

    async def apply(self) -> None:
        await super().apply()
        api = self.mesh.services["api"]
        routes = (
            EdgeRoute(
                id=f"api.routes[{number}]",
                route=a_route(host_of(port.target), timeout=self.timeout),
                service="api",
                target=port.target,
            )
            for number, port in enumerate(api.ports)
            if port.app_protocol is not AppProtocol.TCP
        )
        assert await self.edge.serve(a_table(*routes), api) == {}

    async def reload(self) -> None:
        self.timeout = TIMEOUT
        await self.apply()


class Link(CallPath):
    """The client is in east, which imports the service from west."""

    async def open(
        self, stack: AsyncExitStack, directory: Path, _: Path, ports: Sequence[Port]
    ) -> None:
        self.west, self.east = stack.enter_context(
            border_network.two_sites(directory, kernel=False)
        )
        self.client = Applications(stack, self.east.task, balancer_network.FIRST)
        self.server = Applications(stack, self.west.task, balancer_network.FIRST)
        task = Endpoint(address=self.server.address, task_id="t", node_id="this", slot=1)
        link = replace(task, address=address_in(border_network.BLOCK, self.west.role, 2))
        exported = (
            ExportedPort(protocol=Protocol.TCP, first=p.target, last=p.target) for p in ports
        )
        imported = ImportedTraffic(peering="west", endpoints=(link,), ports=tuple(exported))
        self.api = ServiceTraffic(name="api", vip=balancer_network.VIP, ports=tuple(ports))
        await self.west.apply([self.west.link(api=2)], replace(self.api, endpoints=(task,)))
        await self.east.apply([self.east.link()], replace(self.api, imported=imported))
        await self.east.connect()

    def target(self, port: int) -> tuple[str, int]:
        return self.api.vip, port

    async def lose_task(self) -> None:
        """West learns of the loss, and east only that the export is not ready."""
        namespaces.silence(self.server.namespace)
        standby = (address_in(border_network.BLOCK, self.west.role, 2),)
        imported = ImportedTraffic(standby=standby)
        await self.east.apply([self.east.link()], replace(self.api, imported=imported))
        await self.west.apply([self.west.link(api=2)], self.api)


PATHS = {"kernel": CallPath, "mesh": Mesh, "ingress": Ingress, "link": Link}


def host_of(port: int) -> str:
    """Returns the `Host` of the requests to a port."""
    return f"port{port}.example"


@asynccontextmanager
async def opened(
    name: str, directory: Path, haproxy: Path, ports: Sequence[Port]
) -> AsyncIterator[CallPath]:
    async with AsyncExitStack() as stack:
        path = PATHS[name]()
        await path.open(stack, directory, haproxy, ports)
        yield path
