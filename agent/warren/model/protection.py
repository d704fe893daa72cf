"""Defines node protection, which keeps tasks from link-local services and a node's private ports.

`ClusterSpec.protect_nodes` turns it on, and a host's configuration can override that.
"""

from collections.abc import Iterable
from enum import Enum
from ipaddress import IPv4Network, IPv6Network, collapse_addresses, ip_network

from warren.model.records import dataclass

DEFAULT_NETWORKS = (
    "169.254.0.0/16",
    "fe80::/10",
    "100.100.100.200/32",  # Alibaba Cloud
    "168.63.129.16/32",  # Azure
    "fd00:42::42/128",  # Scaleway
    "fd00:c1::a9fe:a9fe/128",  # Oracle Cloud
    "fd00:ec2::/64",  # AWS
    "fd00:a9fe:a9fe::1/128",  # Akamai
    "fd20:ce::254/128",  # Google Cloud
)
"""The link-local networks, and the clouds' instance services that are outside of them."""


class ProtectionMode(Enum):
    """Whether a node follows the cluster's setting, or overrides it."""

    CLUSTER = "cluster"
    ALWAYS = "always"
    NEVER = "never"


@dataclass(frozen=True, slots=True, kw_only=True)
class ProtectionPolicy:
    """The ways in which a host's configuration differs from the default."""

    mode: ProtectionMode = ProtectionMode.CLUSTER
    open_ports: tuple[int, ...] = ()
    """The private TCP ports that tasks may reach."""
    open_networks: tuple[str, ...] = ()
    """The default networks that tasks may reach, wholly or in part."""

    def is_on(self, *, in_cluster: bool) -> bool:
        """Returns True if the node is protected, given the cluster's setting."""
        follows = self.mode is ProtectionMode.CLUSTER
        return in_cluster if follows else self.mode is ProtectionMode.ALWAYS


@dataclass(frozen=True, slots=True, kw_only=True)
class ProtectionRules:
    """What a node keeps its tasks, and those of other nodes, from reaching."""

    task_networks: tuple[str, ...]
    task_subnet_prefix: int
    mesh_network: str
    mesh_interface: str
    dns_address: str
    """The link-local address of the node's DNS server, which stays open."""
    networks: tuple[str, ...]
    """The IPv4 and IPv6 networks that are closed. They do not overlap."""
    private_ports: frozenset[int]
    """The TCP ports that are closed on every address of the node, and on `node_addresses`."""
    public_ports: frozenset[int]
    """The TCP ports of the node that stay open even at an address in `networks`."""
    node_addresses: frozenset[str]
    """The addresses of all nodes outside the mesh, where a task appears as its own node."""


def open_networks(networks: Iterable[str]) -> tuple[str, ...]:
    """Returns the default networks that these do not cover."""
    merged = merged_networks(networks)
    return tuple(each for each in DEFAULT_NETWORKS if merged_networks((*merged, each)) != merged)


def merged_networks(networks: Iterable[str]) -> tuple[str, ...]:
    """Returns the fewest networks that have the same addresses."""
    parsed = [ip_network(each) for each in networks]
    ipv4 = collapse_addresses(each for each in parsed if isinstance(each, IPv4Network))
    ipv6 = collapse_addresses(each for each in parsed if isinstance(each, IPv6Network))
    return tuple(map(str, (*ipv4, *ipv6)))
