"""Defines the interface of load balancing in the kernel."""

from collections.abc import (
    Mapping,
    Sequence,
)
from dataclasses import dataclass, field
from typing import Protocol

from warren.model.assignments import ServiceTraffic
from warren.model.callers import Ipv6Port
from warren.model.nodes import HeldPort
from warren.model.reserved_ports import ReservedPort


@dataclass(frozen=True, slots=True, kw_only=True)
class BalancerConfig:
    """The inputs of a host's load balancing rules, other than the services."""

    node_id: str
    """The ID of this node, which identifies local endpoints for HOST ports and hairpin NAT."""
    vip_network: str
    task_network: str
    extra_task_networks: tuple[str, ...] = ()
    """More networks that are treated like `task_network`. Changing them disturbs no traffic."""
    mesh_interface: str
    mesh_network: str = ""
    """The network of the nodes, which `allow_from` always admits."""
    gateway: str = ""
    """The address of this host on the task network. It is the source address of the host's own
    connections to virtual IPs.
    """
    ends_connections: bool = False
    """True if a task that is neither an endpoint nor draining counts as gone, unless it still
    responds. Clients that are connected to it get a reset.
    """
    ingress_user: str = ""
    """The user of the ingress's processes, if this is an ingress node."""
    export_network: str = ""
    """The link network, if this host has links. Its addresses are virtual IPs for the packets that
    arrive from a link. Changing it disturbs no traffic.
    """
    own_addresses: tuple[str, ...] = ()
    """The addresses under which others know this host. NAT may translate them, and a router without
    hairpin NAT would drop the host's own packets to them. Changing them disturbs no traffic.
    """
    own_ports: tuple[int, ...] = ()
    """The TCP ports besides published ones that this host serves at `own_addresses`."""
    reserved_ports: tuple[ReservedPort, ...] = field(default=(), compare=False)
    """The ports that are never published, even if they were before or nothing listens on them.
    They are not compared, because they affect only the frontends, which every call updates.
    """

    @property
    def task_networks(self) -> tuple[str, ...]:
        """All networks for tasks."""
        return (self.task_network, *self.extra_task_networks)


class Balancer(Protocol):
    """Maintains virtual IPs and published ports in this host's kernel."""

    @property
    def layout(self) -> str:
        """The name of the rule layout on this host, or an empty string before the first `apply`."""

    async def apply(
        self, config: BalancerConfig, services: Mapping[str, ServiceTraffic]
    ) -> tuple[HeldPort, ...]:
        """Applies the services in one transaction.

        Only services whose objects differ from the last call are examined. Open connections
        continue, including those to draining tasks.

        Call this every few seconds as well, to restore rules that another program removed. A
        published port that is reserved, or that a host process is using, is left out and returned.
        """

    async def close(self) -> None:
        """Releases resources. The rules stay in the kernel."""


class Ipv6Ports(Protocol):
    """Forwards IPv6 clients to the ports that the balancer publishes."""

    async def apply(self, ports: Sequence[Ipv6Port]) -> tuple[HeldPort, ...]:
        """Publishes exactly these ports, if the host has IPv6. Open connections continue.

        Call this every few seconds as well. A failure must not affect IPv4, so it is not raised.
        Instead, the result lists each unavailable port with the reason.
        """
