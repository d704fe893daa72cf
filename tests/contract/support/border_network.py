"""Two sites with the same networks, for the tests of links. Each host is a network namespace.

A site has a border node with the real link, balancer and guard drivers. The border node has a task,
a LAN, and another node's task behind the mesh. Only the border nodes are connected.
"""

import asyncio
import select
import socket
import subprocess
import threading
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

from warren.core.federation import export_frontends
from warren.drivers import mesh_key
from warren.drivers.balancer.nftables import Nftables
from warren.drivers.border.interface import KernelInterface, UserspaceInterface
from warren.drivers.border.links import WireGuardLinks
from warren.drivers.border.protocols import BorderConfig
from warren.model.assignments import Assignment, ServiceTraffic
from warren.model.clusters import ClusterSpec
from warren.model.links import BorderLink, BorderNode, BorderTable, PeeringRole
from warren.testing.builders import a_node
from warren.worker.network import border

from tests.contract.support import balancer_network, namespaces
from tests.contract.support.balancer_network import FIRST, GATEWAY, MESH, REMOTE
from tests.contract.support.namespaces import run

BLOCK = "10.94.0.0/24"
LAN_ADDRESS, LAN_HOST = "192.168.7.1", "192.168.7.2"
PORTS = (8080, 8081, 8082)
"""The TCP and UDP ports on which every host answers with its name and the client's address."""
PATIENCE_SECONDS = 30.0
BALANCER = replace(
    balancer_network.CONFIG,
    mesh_network="10.86.0.0/16",
    export_network="10.94.0.0/15",
    ends_connections=True,
)


class Site:
    """The hosts of one site. `border`, `task`, `remote` and `lan` name their namespaces."""

    def __init__(
        self, name: str, role: PeeringRole, stack: ExitStack, directory: Path, *, kernel: bool
    ) -> None:
        self.name, self.role = name, role
        self.address = "192.168.9.1" if role is PeeringRole.ACCEPTOR else "192.168.9.2"
        self.border, self.task, self.remote, self.lan = (
            stack.enter_context(namespaces.host(f"{name}-{each}"))
            for each in ("border", "task", "remote", "lan")
        )
        self._sockets = directory / name
        self._sockets.mkdir()
        self.key_path = directory / f"{name}.key"
        self._process: subprocess.Popen[bytes] | None = None
        stack.callback(self._stop_wireguard_go)
        self.device = (
            KernelInterface() if kernel else UserspaceInterface(self._systemctl, self._sockets)
        )
        self.links = self.new_driver()
        self.balancer = Nftables(layout="ranges", scan_interval_s=0, scan_wait_s=PATIENCE_SECONDS)
        self.other = self
        self._connect_hosts()
        for each in ("border", "task", "remote", "lan"):
            stack.enter_context(_serving(f"{name}-{each}", getattr(self, each)))

    def new_driver(self, nft: Sequence[str] = ("nft",)) -> WireGuardLinks:
        """Returns a driver as a new agent would create it."""
        return WireGuardLinks(self.device, self.key_path, nft)

    def link(self, **exports: int) -> BorderLink:
        """Returns the link to the other site."""
        other = self.other
        remote = BorderNode(
            node_id=other.name,
            name=other.name,
            public_key=mesh_key.public_key(other.key_path),
            # A dialer may be behind NAT, so its endpoint must never be needed.
            endpoint=f"{other.address}:51821" if self.role is PeeringRole.DIALER else "",
        )
        return BorderLink(
            peering=other.name, role=self.role, block=BLOCK, remote=remote, exports=exports
        )

    async def apply(
        self, links: Iterable[BorderLink], *services: ServiceTraffic, is_open: bool = True
    ) -> None:
        """Configures the border node as its worker does."""
        table, by_name = BorderTable(links=tuple(links)), {each.name: each for each in services}
        frontends = export_frontends.update(export_frontends.ExportFrontends(), table, by_name)
        with namespaces.entered(self.border):
            await self.balancer.apply(BALANCER, frontends.balanced)
            await self.links.apply(a_config(table.links, *services, is_open=is_open))

    async def ping(self, seconds: float = PATIENCE_SECONDS) -> timedelta | None:
        with namespaces.entered(self.border):
            return await self.links.ping(self.link(), timedelta(seconds=seconds))

    async def connect(self) -> None:
        """Reconnects until the link answers, as a dialer's worker does."""
        for seconds in (0.1, 0.2, 0.4, 0.8, 1.6, 3.2, PATIENCE_SECONDS):
            if await self.ping(seconds) is not None:
                return
            with namespaces.entered(self.border):
                await self.links.reconnect(self.link())
        raise AssertionError("the link does not answer")

    def _connect_hosts(self) -> None:
        """Attaches the hosts as `balancer_network.py` does."""
        hosts = {"task0": self.task, "mesh0": self.remote, "lan0": self.lan}
        commands = {
            self.border: (
                *(f"link add {n} type veth peer name eth0 netns {h}" for n, h in hosts.items()),
                *(f"link set {name} up" for name in hosts),
                f"addr add {GATEWAY}/32 dev task0",
                f"route add {FIRST}/32 dev task0 scope host",
                f"addr add {MESH}/32 dev mesh0",
                f"route add 10.88.0.0/14 dev mesh0 src {MESH}",
                f"addr add {LAN_ADDRESS}/24 dev lan0",
            ),
            self.task: _host_commands(FIRST, GATEWAY),
            self.remote: _host_commands(REMOTE, MESH),
            self.lan: _host_commands(LAN_HOST, LAN_ADDRESS),
        }
        for host, lines in commands.items():
            run(f"ip -n {host} -batch -", text="\n".join(lines) + "\n")
        with namespaces.entered(self.border):
            Path("/proc/sys/net/ipv4/ip_forward").write_text("1")

    async def _systemctl(self, verb: str) -> None:
        """Stands in for the unit. Both sites use the name warren1, so each has its own sockets."""
        await asyncio.to_thread(self._stop_wireguard_go)
        if verb == "start":
            script = (
                f"mkdir -p /var/run/wireguard && mount --bind {self._sockets} /var/run/wireguard"
                " && exec wireguard-go -f warren1"
            )
            self._process = subprocess.Popen(  # noqa: ASYNC220 - it only starts the process
                ["ip", "netns", "exec", self.border, "sh", "-c", script],
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
            )

    def _stop_wireguard_go(self) -> None:
        if self._process is not None:
            self._process.terminate()
            self._process.wait()


@contextmanager
def two_sites(directory: Path, *, kernel: bool) -> Iterator[tuple[Site, Site]]:
    """Provides the acceptor `west` and the dialer `east`, without links."""
    with ExitStack() as stack:
        west = Site("west", PeeringRole.ACCEPTOR, stack, directory, kernel=kernel)
        east = Site("east", PeeringRole.DIALER, stack, directory, kernel=kernel)
        west.other, east.other = east, west
        run(f"ip -n {west.border} link add wan0 type veth peer name wan0 netns {east.border}")
        for site in west, east:
            commands = f"addr add {site.address}/24 dev wan0\nlink set wan0 up\n"
            run(f"ip -n {site.border} -batch -", text=commands)
        yield west, east


def a_config(
    links: Iterable[BorderLink], *services: ServiceTraffic, is_open: bool = True
) -> BorderConfig:
    """Returns the configuration that a worker derives from these links and services."""
    assignment = Assignment(
        index=1,
        spec=ClusterSpec(),
        mesh=a_node("w1").mesh,
        services={each.name: each for each in services},
        border=BorderTable(links=tuple(links)),
    )
    config = border.config_of(assignment)
    assert config is not None
    blocks = frozenset(link.block for link in config.links if is_open)
    return replace(config, open_blocks=blocks)


def dial(host: str, address: str, port: int = PORTS[0], *, udp: bool = False) -> socket.socket:
    """Starts a connection from the host, or sends a datagram."""
    with namespaces.entered(host):
        client = socket.socket(type=socket.SOCK_DGRAM if udp else socket.SOCK_STREAM)
    client.setblocking(False)
    client.connect_ex((address, port))
    if udp:
        with suppress(PermissionError):  # The host has rejected the datagram.
            client.send(b"?")
    return client


def hear(client: socket.socket, seconds: float = PATIENCE_SECONDS) -> str:
    """Returns the server's next answer, `refused`, `reset` or `silence`."""
    if not select.select([client], [], [], seconds)[0]:
        return "silence"
    try:
        return client.recv(256).decode()
    except ConnectionRefusedError:
        return "refused"
    except ConnectionResetError:
        return "reset"


def call(host: str, address: str, port: int = PORTS[0], *, udp: bool = False) -> str:
    """Returns the answer to one connection or datagram."""
    with dial(host, address, port, udp=udp) as client:
        return hear(client)


def call_all(host: str, targets: Iterable[tuple[str, int]], seconds: float) -> set[str]:
    """Calls all targets at once over TCP and UDP, and returns the distinct answers."""
    with ExitStack() as stack:
        clients = [
            stack.enter_context(dial(host, address, port, udp=udp))
            for address, port in targets
            for udp in (False, True)
        ]
        deadline = time.monotonic() + seconds
        return {hear(each, max(0, deadline - time.monotonic())) for each in clients}


def _host_commands(address: str, gateway: str) -> tuple[str, ...]:
    return (
        "link set eth0 up",
        f"addr add {address}/32 dev eth0",
        f"route add {gateway} dev eth0",
        f"route add default via {gateway}",
    )


@contextmanager
def _serving(name: str, host: str) -> Iterator[None]:
    """Answers each connection, each datagram, and each message on a connection, in a thread."""
    with namespaces.entered(host):
        sockets = [socket.create_server(("", port)) for port in PORTS]
        for port in PORTS:
            sockets.append(socket.socket(type=socket.SOCK_DGRAM))
            sockets[-1].bind(("", port))
    stop, stopped = socket.socketpair()

    def serve() -> None:
        while stopped not in (ready := select.select([stopped, *sockets], [], [])[0]):
            for each in ready:
                _answer(name, each, sockets)

    thread = threading.Thread(target=serve)
    thread.start()
    try:
        yield
    finally:
        stop.close()
        thread.join()
        for each in (stopped, *sockets):
            each.close()


def _answer(name: str, ready: socket.socket, sockets: list[socket.socket]) -> None:
    if ready.type == socket.SOCK_DGRAM:
        _, client = ready.recvfrom(256)
        with suppress(OSError):
            ready.sendto(f"{name} {client[0]}".encode(), client)
        return
    is_new = ready.getsockopt(socket.SOL_SOCKET, socket.SO_ACCEPTCONN)
    if is_new:
        ready, _ = ready.accept()
        sockets.append(ready)
    with suppress(OSError):
        if is_new or ready.recv(256):
            ready.sendall(f"{name} {ready.getpeername()[0]}".encode())
            return
    sockets.remove(ready)
    ready.close()
