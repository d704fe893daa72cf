"""Provides an in-memory `Balancer` for tests."""

from collections import deque
from collections.abc import Mapping
from ipaddress import IPv4Address, IPv4Network

from warren.drivers.balancer.protocols import BalancerConfig
from warren.model import failover, port_spans
from warren.model.assignments import Endpoint, PinnedSources, ServiceTraffic
from warren.model.errors import WarrenError
from warren.model.nodes import HeldPort
from warren.model.services import Port, PortMode, Protocol


class FakeBalancer:
    """Tracks which endpoints serve each virtual IP and published port, as the kernel would."""

    def __init__(self) -> None:
        self.config: BalancerConfig | None = None
        """The config from the last successful `apply`."""
        self.services: Mapping[str, ServiceTraffic] = {}
        """The services from the last successful `apply`."""
        self.applied = 0
        """The number of successful `apply` calls."""
        self.failures: deque[WarrenError] = deque()
        """The errors that the next calls to `apply` raise, one per call."""
        self.held: dict[tuple[int, Protocol], str] = {}
        """The ports that host processes are using, each with the process name."""

    @property
    def layout(self) -> str:
        return "memory" if self.applied else ""

    async def apply(
        self, config: BalancerConfig, services: Mapping[str, ServiceTraffic]
    ) -> tuple[HeldPort, ...]:
        if self.failures:
            raise self.failures.popleft()
        self.config, self.services = config, dict(services)
        self.applied += 1
        return tuple(
            HeldPort(
                service=name,
                port=number,
                protocol=protocol,
                holder=holder,
            )
            for name, service in sorted(services.items())
            for port in (*service.ports, *service.scoped_ports)
            for (number, protocol), holder in self._all_held().items()
            if port_spans.is_published([port], number, protocol)
            and self._answers_here(service, port)
        )

    def answering(
        self,
        port: int,
        *,
        address: str = "",
        protocol: Protocol = Protocol.TCP,
        source: str = "0.0.0.0",
    ) -> tuple[Endpoint, ...] | None:
        """Returns the endpoints that receive connections from `source` to `address`.

        Without an address, the port is a published port on this host. An address that is no virtual
        IP counts as one of this host. An empty result means that connections are rejected, and None
        means that the balancer does not handle the port.
        """
        for service in self.services.values():
            if address and service.vip == address and service.open_ports:
                return _receiving(failover.endpoints(service, port, protocol), service.pin, source)
            for each in (*service.ports, *service.scoped_ports):
                is_target = port_spans.bound(each).covers(port, protocol)
                if address and service.vip == address and is_target:
                    return _receiving(
                        failover.endpoints(service, port, protocol), service.pin, source
                    )
                is_published = port_spans.is_published([each], port, protocol)
                if is_published and self._is_on(each, address, source):
                    is_held = (port, protocol) in self._all_held()
                    return None if is_held else self._published(service, each, port, source)
        return None

    def _all_held(self) -> dict[tuple[int, Protocol], str]:
        reserved = self.config.reserved_ports if self.config is not None else ()
        return self.held | {(each.port, each.protocol): each.holder for each in reserved}

    def _is_on(self, port: Port, address: str, source: str) -> bool:
        """Returns True if the client reaches the published port through this address."""
        if port_spans.is_loopback(address):
            return port.address == address and port_spans.is_loopback(source)
        if port.address or not address:
            return port.address == address
        assert self.config is not None, "services exist only after an apply"
        excluded = (self.config.vip_network, self.config.mesh_network if port.count > 1 else "")
        return not any(IPv4Address(address) in IPv4Network(each) for each in excluded if each)

    def _published(
        self, service: ServiceTraffic, port: Port, published: int, source: str
    ) -> tuple[Endpoint, ...] | None:
        if not self._answers_here(service, port):
            return None
        chosen = failover.endpoints(
            service, port.target + published - port.published, port.protocol
        )
        endpoints = chosen if port.mode is PortMode.MESH else self._local(service)
        return _receiving(endpoints, service.pin, source)

    def _answers_here(self, service: ServiceTraffic, port: Port) -> bool:
        return port.mode is PortMode.MESH or bool(self._local(service))

    def _local(self, service: ServiceTraffic) -> tuple[Endpoint, ...]:
        node_id = self.config.node_id if self.config is not None else ""
        return tuple(e for e in service.endpoints if e.node_id == node_id)

    async def close(self) -> None:
        """Does nothing. The rules stay."""


def _receiving(
    endpoints: tuple[Endpoint, ...], pin: PinnedSources | None, source: str
) -> tuple[Endpoint, ...]:
    """Selects the endpoints. Those with weight 0 are used only if there are no others."""
    networks = map(IPv4Network, pin.networks if pin is not None else ())
    if any(IPv4Address(source) in network for network in networks):
        endpoints = tuple(e for e in endpoints if e.pinned) or endpoints
    return tuple(e for e in endpoints if e.weight) or endpoints
