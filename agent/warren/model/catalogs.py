"""Defines the catalog: everything that a cluster tells one peer about itself.

A cluster always sends its whole catalog, so a receiver removes something only when a complete,
valid catalog omits it. A catalog names no task, and therefore does not change during a rollout.
"""

from warren.model.links import BorderNode
from warren.model.records import dataclass
from warren.model.secrets import FileKind
from warren.model.services import Protocol

EXPORT_PORTS_MAX = 1000
EXPORT_RANGES_MAX = 64
"""The limit on port ranges in one export. Each costs a chain on every node of the importer."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ExportedPort:
    """A port of an exported service, or a range of ports."""

    protocol: Protocol
    first: int
    last: int


@dataclass(frozen=True, slots=True, kw_only=True)
class ExportedService:
    """A service that the receiver may call."""

    name: str
    number: int
    """The position of the service's address in the sender's half of each link's block."""
    ports: tuple[ExportedPort, ...] = ()
    open_ports: bool = False
    """True if the service accepts connections on every port."""
    ready: bool = False
    """True if the service has a ready task in the sender's cluster."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ExportedFile:
    """A secret or config that the receiver may import."""

    kind: FileKind
    name: str
    revision: str
    """An opaque text that changes whenever the value does. It reveals nothing about the value."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CatalogLink:
    """A link as the acceptor has allocated it."""

    block: str
    acceptor_node_id: str
    dialer_node_id: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Catalog:
    """A cluster's description of itself for one peer. All lists are sorted."""

    cluster_id: str
    cluster_name: str = ""
    features: tuple[str, ...] = ()
    """The optional parts of the peering protocol that the sender supports."""
    managers: tuple[str, ...] = ()
    """The `address:port` of each manager's API. Only an acceptor lists them."""
    ca_certificates: str = ""
    """The PEM certificates of the CAs that sign the managers' certificates, from an acceptor."""
    credential_ca: str = ""
    """From a dialer, the digest of the acceptor's CA that has signed the dialer's certificate."""
    link_network: str = ""
    taken_blocks: tuple[str, ...] = ()
    """The blocks that a dialer cannot use. It lists them only while a link lacks a block."""
    border_nodes: tuple[BorderNode, ...] = ()
    links: tuple[CatalogLink, ...] = ()
    """The links of this peering. Only an acceptor lists them."""
    services: tuple[ExportedService, ...] = ()
    files: tuple[ExportedFile, ...] = ()
    imported_services: tuple[str, ...] = ()
    """The receiver's services that the sender imports, so that plans can show who uses them."""
    acme_thumbprint: str = ""
    """The thumbprint of the sender's ACME account, if it exports a certificate that it orders."""
    ordered_hosts: tuple[str, ...] = ()
    """The hosts of the sender's exports for which it orders certificates."""

    def service(self, name: str) -> ExportedService | None:
        """Returns the exported service with this name, if any."""
        return next((each for each in self.services if each.name == name), None)
