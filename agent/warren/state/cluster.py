"""Defines `ClusterState`, the replicated state of the cluster as one immutable value."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from operator import attrgetter

from warren.model.accesses import Access
from warren.model.admission import AdmissionPolicy
from warren.model.audit import AuditLine
from warren.model.certificates import Certificate
from warren.model.clusters import Cluster, JoinToken
from warren.model.custom_resources import CustomResource, CustomResourceDefinition
from warren.model.errors import NotFound
from warren.model.identity_providers import UsedToken
from warren.model.image_tags import ImageTag
from warren.model.imports import Import
from warren.model.leases import Lease
from warren.model.nodes import Node
from warren.model.notifications import NotificationSettings, ReceiverStatus
from warren.model.peerings import Peering
from warren.model.pushed_images import PushedImage
from warren.model.rankings import Ranking
from warren.model.records import replace
from warren.model.routes import StoredRoute
from warren.model.secrets import SecretKeys, VersionedConfig, VersionedSecret
from warren.model.services import Service
from warren.model.tasks import Task
from warren.model.volumes import Volume
from warren.state import (
    custom_resource_index,
    mesh_index,
    node_index,
    route_index,
    service_index,
    task_index,
)
from warren.state.cache import Cached


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterState(Cached):
    """A snapshot of the cluster. Its mappings never change in place, so it is cheap and safe to
    hold.
    """

    index: int = 0
    """The number of commands applied."""
    cluster: Cluster | None = None
    """The cluster record, or None before the first command, `CreateCluster`."""
    nodes: Mapping[str, Node] = field(default_factory=dict)
    """The nodes by ID."""
    services: Mapping[str, Service] = field(default_factory=dict)
    """The services by name."""
    tasks: Mapping[str, Task] = field(default_factory=dict)
    """The tasks by ID."""
    tokens: Mapping[str, JoinToken] = field(default_factory=dict)
    """The join tokens by ID."""
    secrets: Mapping[str, VersionedSecret] = field(default_factory=dict)
    """The secrets by name."""
    configs: Mapping[str, VersionedConfig] = field(default_factory=dict)
    """The configs by name."""
    secret_keys: SecretKeys | None = None
    """The secret encryption keys, or None before the first secret is created."""
    volumes: Mapping[str, Volume] = field(default_factory=dict)
    """The volumes by name."""
    images: Mapping[str, PushedImage] = field(default_factory=dict)
    """The pushed images by digest."""
    image_tags: Mapping[str, ImageTag] = field(default_factory=dict)
    """The digests of the stacks' tags, by `image_tags.key`."""
    accesses: Mapping[str, Access] = field(default_factory=dict)
    """The user credentials by ID."""
    used_tokens: Mapping[str, UsedToken] = field(default_factory=dict)
    """The tokens of identity providers that have been exchanged and have not expired, by digest."""
    leases: Mapping[str, Lease] = field(default_factory=dict)
    """The leases by name."""
    routes: Mapping[str, StoredRoute] = field(default_factory=dict)
    """The standalone routes by name."""
    certificates: Mapping[str, Certificate] = field(default_factory=dict)
    """The route certificates by secret name."""
    peerings: Mapping[str, Peering] = field(default_factory=dict)
    """The peerings with other clusters, by name."""
    imports: Mapping[str, Import] = field(default_factory=dict)
    """The imported services by name."""
    admission_policies: Mapping[str, AdmissionPolicy] = field(default_factory=dict)
    """The admission policies by name."""
    custom_resource_definitions: Mapping[str, CustomResourceDefinition] = field(
        default_factory=dict
    )
    """The custom resource definitions by kind."""
    custom_resources: Mapping[str, CustomResource] = field(default_factory=dict)
    """The custom resources by `KIND/NAME`."""
    rankings: Mapping[str, Ranking] = field(default_factory=dict)
    """The rankings of custom schedulers by name."""
    edge_problems: Mapping[str, str] = field(default_factory=dict)
    """The reasons why ingress nodes cannot serve something, by `route web.routes[0]` or `node
    w1`.
    """
    receivers: Mapping[str, ReceiverStatus] = field(default_factory=dict)
    """The notification receivers that have open alerts or fail, by the name of their secret."""

    audit: AuditLine | None = None
    """The latest audit trail entry. Each entry contains the digest of the previous one."""

    @property
    def notifications(self) -> NotificationSettings:
        """The cluster's notification settings."""
        return self.cluster.spec.notifications if self.cluster else NotificationSettings()

    @property
    def is_restored_copy(self) -> bool:
        """Whether the cluster was restored from a backup, and has not taken over yet."""
        return self.cluster is not None and self.cluster.restored_at is not None

    def node_named(self, name: str) -> Node | None:
        """Returns the node with this name, if any. Names are unique."""
        return self._node_index().by_name.get(name)

    def find_node(self, name: str) -> Node | None:
        """Returns the node with this name or ID, if any."""
        return self.node_named(name) or self.nodes.get(name)

    def require_node(self, name: str) -> Node:
        """Returns the node with this name or ID, or raises NotFound."""
        node = self.find_node(name)
        if node is None:
            raise NotFound(f"node {name} not found")
        return node

    def require_service(self, name: str) -> Service:
        """Returns the service with this name, or raises NotFound."""
        service = self.services.get(name)
        if service is None:
            hint = "; it is only an import (see warren import ls)" if name in self.imports else ""
            raise NotFound(f"service {name} not found{hint}")
        return service

    def tasks_of(self, service: str) -> tuple[Task, ...]:
        """Returns the tasks of a service, sorted by ID."""
        return _by_id(self._task_index().by_service.get(service))

    def tasks_on(self, node_id: str) -> tuple[Task, ...]:
        """Returns the tasks assigned to a node, sorted by ID."""
        return _by_id(self._task_index().by_node.get(node_id))

    def vips(self) -> Mapping[str, str]:
        """Returns the service names by virtual IP."""
        return self._service_index().by_vip

    def rolling(self) -> Mapping[str, Service]:
        """Returns the services that have a rollout in progress, by name."""
        return self._service_index().rolling

    def autoscaled(self) -> Mapping[str, Service]:
        """Returns the autoscaled services that are not being removed, by name."""
        return self._service_index().autoscaled

    def avoiding(self) -> Mapping[str, frozenset[str]]:
        """Returns, for each service, the services that list it in `placement.apart_from`."""
        return self._service_index().avoiding

    def ranked(self) -> Mapping[str, frozenset[str]]:
        """Returns, for each ranking's name, the services that follow it."""
        return self._service_index().by_ranking

    def exported_to(self, peer: str) -> frozenset[str]:
        """Returns the services that list the peer in `export_to` and are not being removed."""
        return self._service_index().by_peer.get(peer, frozenset())

    def holder_of_route(self, address: str) -> str:
        """Returns the service that has a route with this host and path, or an empty string."""
        return self._service_index().by_route.get(address, "")

    def services_at_host(self, host: str) -> frozenset[str]:
        """Returns the services that have a route with this host among its `tls_hosts`."""
        return self._service_index().by_tls_host.get(host, frozenset())

    def services_authenticated_by(self, name: str) -> frozenset[str]:
        """Returns the services that have a route whose `forward_auth` names this service."""
        return self._service_index().by_auth.get(name, frozenset())

    def holders_in_stack(self, stack: str, name: str) -> frozenset[str]:
        """Returns the services that have this DNS name in the stack."""
        return self._service_index().by_stack_name.get(f"{stack}/{name}", frozenset())

    def volume_users(self, source: str, *, per_slot: bool = False) -> frozenset[str]:
        """Returns the services whose specs may mount the same volume as this mount source."""
        return self._service_index().volume_users(source, per_slot=per_slot)

    def standalone_routes(self) -> route_index.RouteIndex:
        """Returns the names of the standalone routes by address, host and service."""
        known = self.cache.newest(route_index.RouteIndex)
        return self.cache.keep(route_index.advance(known, self.routes))

    def port_users(self, first: int, last: int) -> frozenset[str]:
        """Returns the names of the services that may use one of these ports on a node."""
        return self._service_index().port_users(first, last)

    def managers(self) -> tuple[Node, ...]:
        """Returns the nodes with the manager role, sorted by name."""
        return self._node_index().managers

    def border_nodes(self) -> tuple[Node, ...]:
        """Returns the border nodes, sorted by name."""
        return self._node_index().border

    def ready_node_ids(self) -> frozenset[str]:
        """Returns the IDs of the ready nodes."""
        return self._node_index().ready

    def offers_mesh_key(self) -> bool:
        """Returns whether any node has offered its next mesh key."""
        return bool(self._node_index().offering)

    def meshes(self) -> mesh_index.MeshIndex:
        """Returns the mesh addresses, task subnets and mesh keys that are in use."""
        known = self.cache.newest(mesh_index.MeshIndex)
        return self.cache.keep(mesh_index.advance(known, self.nodes))

    def nodes_in(self, network: str) -> tuple[Node, ...]:
        """Returns the nodes whose task subnet is in this network."""
        first, last = mesh_index.span_of(network)
        nodes = self.nodes.values()
        return tuple(n for n in nodes if first <= mesh_index.span_of(n.mesh.subnet)[0] <= last)

    def custom_resources_of(self, kind: str) -> Mapping[str, CustomResource]:
        """Returns the custom resources of one kind, by `KIND/NAME`."""
        return self._custom_resource_index().by_kind.get(kind, {})

    def custom_resource_bytes(self) -> int:
        """Returns the size of all custom resources together."""
        return self._custom_resource_index().size

    def fork(self) -> "ClusterState":
        """Returns an equal state with its own cache, for hypothetical states or another thread.

        Values cached for the fork do not evict those of the original.
        """
        result = replace(self)
        object.__setattr__(result, "cache", self.cache.copy())
        return result

    def _custom_resource_index(self) -> custom_resource_index.CustomResourceIndex:
        known = self.cache.newest(custom_resource_index.CustomResourceIndex)
        return self.cache.keep(custom_resource_index.advance(known, self.custom_resources))

    def _node_index(self) -> node_index.NodeIndex:
        known = self.cache.newest(node_index.NodeIndex)
        return self.cache.keep(node_index.advance(known, self.nodes))

    def _service_index(self) -> service_index.ServiceIndex:
        known = self.cache.newest(service_index.ServiceIndex)
        return self.cache.keep(service_index.advance(known, self.services))

    def _task_index(self) -> task_index.GroupedTasks:
        return self.cache.keep(
            task_index.advance(self.cache.newest(task_index.GroupedTasks), self.tasks)
        )


def _by_id(tasks: task_index.Tasks | None) -> tuple[Task, ...]:
    return tuple(sorted(tasks.values(), key=attrgetter("id"))) if tasks else ()
