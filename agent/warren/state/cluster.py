"""`ClusterState`: everything that the managers agree on, as one immutable value."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from warren.model.accesses import Access
from warren.model.audit import AuditLine
from warren.model.certificates import Certificate
from warren.model.clusters import Cluster, JoinToken
from warren.model.errors import NotFound
from warren.model.leases import Lease
from warren.model.nodes import Node, NodeRole
from warren.model.records import replace
from warren.model.routes import StoredRoute
from warren.model.secrets import SecretKeys, VersionedConfig, VersionedSecret
from warren.model.services import Service
from warren.model.tasks import Task
from warren.model.volumes import Volume
from warren.state import groups, service_index
from warren.state.cache import Cached


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterState(Cached):
    """A snapshot. Mappings are never changed in place, so holding one is free and safe."""

    index: int = 0
    """Number of commands applied."""
    cluster: Cluster | None = None
    """None until the first command, `CreateCluster`."""
    nodes: Mapping[str, Node] = field(default_factory=dict)
    """By node id."""
    services: Mapping[str, Service] = field(default_factory=dict)
    """By service name."""
    tasks: Mapping[str, Task] = field(default_factory=dict)
    """By task id."""
    tokens: Mapping[str, JoinToken] = field(default_factory=dict)
    """By token id."""
    secrets: Mapping[str, VersionedSecret] = field(default_factory=dict)
    """By name."""
    configs: Mapping[str, VersionedConfig] = field(default_factory=dict)
    """By name."""
    secret_keys: SecretKeys | None = None
    """None until the first secret."""
    volumes: Mapping[str, Volume] = field(default_factory=dict)
    """By name."""
    accesses: Mapping[str, Access] = field(default_factory=dict)
    """By id."""
    leases: Mapping[str, Lease] = field(default_factory=dict)
    """By name."""
    routes: Mapping[str, StoredRoute] = field(default_factory=dict)
    """By name: those that are objects of their own."""
    certificates: Mapping[str, Certificate] = field(default_factory=dict)
    """Of routes, by the name of their secret."""
    edge_problems: Mapping[str, str] = field(default_factory=dict)
    """What edge nodes cannot serve, and why: by `route web.routes[0]`, or `node w1`."""

    audit: AuditLine | None = None
    """The newest line of the audit trail: each has the digest of the one before."""

    def node_named(self, name: str) -> Node | None:
        """The node of that name; names are unique."""
        return next((node for node in self.nodes.values() if node.spec.name == name), None)

    def require_service(self, name: str) -> Service:
        """The service of that name, or NotFound."""
        service = self.services.get(name)
        if service is None:
            raise NotFound(f"there is no service {name}")
        return service

    def tasks_of(self, service: str) -> tuple[Task, ...]:
        """Tasks of a service, by id."""
        return _by_id(self._groups().by_service.get(service))

    def tasks_on(self, node_id: str) -> tuple[Task, ...]:
        """Tasks assigned to a node, by id."""
        return _by_id(self._groups().by_node.get(node_id))

    def vips(self) -> Mapping[str, str]:
        """Virtual addresses in use, with the name of the service that has it."""
        return self._service_index().by_vip

    def rolling(self) -> Mapping[str, Service]:
        """Services of which a rollout is under way, by name."""
        return self._service_index().rolling

    def avoiding(self) -> Mapping[str, frozenset[str]]:
        """By service: names of those that say to be apart from it."""
        return self._service_index().avoiding

    def holder_of_route(self, address: str) -> str:
        """The service whose routes have this host and path; empty: none."""
        return self._service_index().by_route.get(address, "")

    def publishers_of(self, port: int) -> frozenset[str]:
        """Return the names of the services that publish this port, with any protocol or mode."""
        return self._service_index().by_port.get(str(port), frozenset())

    def managers(self) -> tuple[Node, ...]:
        """Nodes with the manager role, by name."""
        found = (n for n in self.nodes.values() if NodeRole.MANAGER in n.spec.roles)
        return tuple(sorted(found, key=lambda node: node.spec.name))

    def aside(self) -> "ClusterState":
        """The same, for who goes on from it alone: to states that will never be, or in another
        thread. What is kept of those is not in the way of the others."""
        made = replace(self)
        object.__setattr__(made, "cache", self.cache.copy())
        return made

    def _service_index(self) -> service_index.ServiceIndex:
        known = self.cache.newest(service_index.ServiceIndex)
        return self.cache.keep(service_index.advance(known, self.services))

    def _groups(self) -> groups.Groups:
        return self.cache.keep(groups.advance(self.cache.newest(groups.Groups), self.tasks))


def _by_id(tasks: groups.Tasks | None) -> tuple[Task, ...]:
    return tuple(task for _, task in sorted(tasks.items())) if tasks else ()
