"""Describes the ports that Warren's own components listen on, which no service may publish.

The rule for a published port takes precedence over a process that listens on it, on every address
of the node. The DNS server and the IPv6 relay need no reservation, because nothing is published on
their addresses. `core/traffic/reserved_ports.py` collects the ports of a cluster or a node.
"""

from warren.model.records import dataclass
from warren.model.services import Protocol

METRICS_PORT = 7446
"""The default port of a worker's metrics, on its mesh address."""
IMAGE_PORT = 7449
"""The port on which a node serves pushed images to other nodes, on its mesh address."""
ETCD = "etcd"


@dataclass(frozen=True, slots=True, kw_only=True)
class ReservedPort:
    """A port of one of Warren's components."""

    port: int
    protocol: Protocol = Protocol.TCP
    component: str
    """The component, or the cluster setting that chooses the port."""
    address: str = ""
    """The address of a server that may run on another host. Its port is reserved only if that host
    is a node.
    """

    @property
    def holder(self) -> str:
        """The component's name in messages."""
        return f"the cluster's {self.component}"
