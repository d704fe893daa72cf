"""Configures service traffic on this host: virtual IPs, published ports, DNS and the firewall.

The assignment defines the configuration, but this worker's knowledge of its own tasks takes
precedence (`core/tasks/endpoints.py`). Once the kernel rules match an assignment, its index is
reported as applied, and the leader waits for that before it stops a task. The rules outlive the
agent. After a restart, they are left alone until the agent knows the status of its own tasks again.
"""

import asyncio
import logging
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, replace

from warren.core.cluster import addresses
from warren.core.federation import border_reach, export_frontends, import_callers
from warren.core.tasks import endpoints
from warren.core.traffic import dns, ipv6_ports, network_policy, reserved_ports
from warren.daemon_log import about_task
from warren.drivers.balancer.protocols import Balancer, BalancerConfig, Ipv6Ports
from warren.drivers.dns.protocols import Resolver, ResolverConfig
from warren.drivers.edge.protocols import Ingress
from warren.drivers.firewall.protocols import Guard, GuardConfig
from warren.model.assignments import Assignment, ServiceTraffic
from warren.model.callers import Callers
from warren.model.conditions import Subsystem
from warren.model.errors import DriverError, WarrenError
from warren.model.nodes import HeldPort
from warren.model.proxies import MtlsMode
from warren.model.reserved_ports import ReservedPort
from warren.model.tasks import Task
from warren.state import maps
from warren.worker.conditions import CheckFactory, ignore, unchecked
from warren.worker.network.border_probe import BorderProbe
from warren.worker.network.edge import IngressController
from warren.worker.network.mesh_probe import Ping
from warren.worker.notify import Notifier
from warren.worker.sync_loop import SyncLoop
from warren.worker.tasks.proxies import ProxyController
from warren.worker.tasks.reporter import StatusReporter

log = logging.getLogger(__name__)

WITHDRAW_TIMEOUT_SECONDS = 5.0
"""The longest time that the stop of a task waits for rules that cannot be updated."""
GUARD_TIMEOUT_SECONDS = 30.0
"""The longest time that the start of a task with strict mutual TLS waits for the firewall."""


@dataclass(frozen=True, slots=True, kw_only=True)
class TrafficDrivers:
    """The drivers that configure traffic."""

    balancer: Balancer
    resolver: Resolver | None = None
    guard: Guard | None = None
    ingress: Ingress | None = None
    ipv6: Ipv6Ports | None = None
    pinger: Ping | None = None
    ingress_user: str = ""


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class _DesiredTraffic:
    """The desired balancer state. It is compared by identity: it may hold thousands of services."""

    assignment: Assignment
    services: Mapping[str, ServiceTraffic]
    reserved_ports: tuple[ReservedPort, ...]
    own_ports: tuple[int, ...]

    def is_equivalent(self, other: "_DesiredTraffic") -> bool:
        """Returns True if the rules are unaffected. Most assignments change only tasks or peers."""
        old, new = self.assignment, other.assignment
        return (
            old.spec == new.spec
            and old.mesh == new.mesh
            and self.reserved_ports == other.reserved_ports
            and self.own_ports == other.own_ports
            and _export_network(old) == _export_network(new)
            and (old.edge is None) == (new.edge is None)
            and old.tells_draining == new.tells_draining
            and endpoints.are_equal(self.services, other.services)
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class _DesiredFirewall:
    """The desired firewall state."""

    config: GuardConfig
    callers: Callers


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class _DesiredDns:
    """The desired DNS server state."""

    config: ResolverConfig
    names: Mapping[str, tuple[str, ...]]

    def is_equivalent(self, other: "_DesiredDns") -> bool:
        """Returns True if nothing changed. Unchanged records are always the same object."""
        return self.names is other.names and self.config == other.config


class TrafficController:
    """Applies the latest assignment, combined with the local status of this host's tasks."""

    def __init__(
        self,
        drivers: TrafficDrivers,
        *,
        node_id: str,
        mesh_interface: str,
        own_addresses: tuple[str, ...] = (),
        listen_address: str = "0.0.0.0",
        reporter: StatusReporter,
        on_applied: Callable[[int], None],
        held: Callable[[tuple[HeldPort, ...]], None],
        host_ports: Callable[[], tuple[ReservedPort, ...]] = tuple,
        edge: IngressController | None = None,
        proxies: ProxyController | None = None,
        new_check: CheckFactory = unchecked,
    ) -> None:
        """`edge` and `proxies` control the ingress and the tasks' proxies, if there can be any."""
        self._edge = edge
        self._followers = tuple(each for each in (edge, proxies) if each is not None)
        """The controllers that choose endpoints themselves, as the kernel rules do."""
        self._drivers = drivers
        self._node_id = node_id
        self._mesh_interface = mesh_interface
        self._own_addresses = own_addresses
        self._listen_address = listen_address
        self._reporter = reporter
        self._on_applied = on_applied
        self._held = held
        self._host_ports = host_ports
        self._assignment: Assignment | None = None
        self._services: Mapping[str, ServiceTraffic] = {}
        self._own_service: ServiceTraffic | None = None
        self._changed = asyncio.Event()
        self._in_kernel: Mapping[str, ServiceTraffic] | None = None
        """The services in the kernel rules, or None while a previous agent's rules are in place."""
        self._rules_index = 0
        """The index of the assignment that the kernel rules match."""
        self._applied = Notifier()
        self._names = dns.RecordCache()
        self._balancer = SyncLoop(
            "virtual IPs",
            self._apply_rules,
            applied=self._on_rules_applied,
            same=_DesiredTraffic.is_equivalent,
            checked=new_check(Subsystem.BALANCER),
        )
        self._resolver = SyncLoop(
            "names",
            self._apply_dns,
            same=_DesiredDns.is_equivalent,
            checked=new_check(Subsystem.DNS) if drivers.resolver is not None else ignore,
        )
        self._guard = SyncLoop(
            "callers",
            self._apply_firewall,
            applied=self._on_firewall_applied,
            same=_DesiredFirewall.__eq__,
            checked=new_check(Subsystem.BALANCER) if drivers.guard is not None else ignore,
        )
        self._denies_by_default = False
        """True if the firewall in the kernel protects tasks whose addresses it does not know."""
        self._source_filters = network_policy.SourceFilters()
        self._imports = import_callers.ImportIndex()
        self._exports = export_frontends.ExportFrontends()
        self._borders = BorderProbe(drivers.pinger, self.refresh)
        self._published = ipv6_ports.PublishedPorts()
        self._held_on_ipv4: tuple[HeldPort, ...] = ()

    def assign(self, assignment: Assignment) -> None:
        """Sets the desired traffic state from an assignment."""
        self._assignment = assignment
        self._changed.set()

    def refresh(self) -> None:
        """Recomputes the desired state because a local task or the host's ports changed."""
        self._changed.set()

    def resync(self) -> None:
        """Reapplies the rules now, because the network that they depend on was recreated."""
        self._balancer.resync()

    @contextmanager
    def serving(self, service: ServiceTraffic) -> Iterator[None]:
        """Adds a service that only this node knows to its rules and DNS server, but to no proxy."""
        self._own_service = service
        self.refresh()
        try:
            yield
        finally:
            self._own_service = None
            self.refresh()

    async def wait_withdrawn(self, task: Task) -> None:
        """Waits, with a timeout, until this host sends no new connections to the task."""
        try:
            async with asyncio.timeout(WITHDRAW_TIMEOUT_SECONDS):
                while self._sends_to(task):
                    await self._applied.wait()
        except TimeoutError:
            log.warning(
                "stopping task %s although this host may still send connections to it",
                task.name,
                extra=about_task(task.id),
            )

    async def wait_guarded(self, task: Task) -> None:
        """Waits until the firewall protects a task with strict mutual TLS, so that it never starts
        unprotected. Raises DriverError after a timeout.
        """
        traffic = self._services.get(task.service)
        if self._drivers.guard is None or traffic is None or traffic.mtls is not MtlsMode.STRICT:
            return
        try:
            async with asyncio.timeout(GUARD_TIMEOUT_SECONDS):
                while not self._denies_by_default:
                    await self._applied.wait()
        except TimeoutError:
            message = "the node cannot load the firewall rules for mtls: strict; see its conditions"
            raise DriverError(message) from None

    async def run(self) -> None:
        """Keeps the traffic configuration in sync until canceled."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._balancer.run())
            group.create_task(self._borders.run())
            if self._drivers.resolver is not None:
                group.create_task(self._resolver.run())
            if self._drivers.guard is not None:
                group.create_task(self._guard.run())
            if self._edge is not None:
                group.create_task(self._edge.run())
            await self._reporter.wait_complete()
            while True:
                self._changed.clear()
                self._update_desired()
                await self._changed.wait()

    def _update_desired(self) -> None:
        assignment = self._assignment
        if assignment is None:
            return
        self._imports = import_callers.update_index(self._imports, assignment)
        self._borders.assign(self._imports)
        local = endpoints.with_local_statuses(
            assignment, self._node_id, self._reporter.latest, self._services
        )
        self._services = border_reach.avoid(local, self._imports.imports, self._borders.unreachable)
        self._guard.set_desired(self._desired_firewall(assignment))
        self._exports = export_frontends.update(self._exports, assignment.border, self._services)
        desired = _DesiredTraffic(
            assignment=assignment,
            services=self._with_own_service(self._exports.balanced),
            reserved_ports=reserved_ports.of_node(assignment, self._host_ports()),
            own_ports=addresses.own_ports(
                assignment, node_id=self._node_id, listen_address=self._listen_address
            ),
        )
        self._balancer.set_desired(desired)
        for each in self._followers:
            each.set_desired(assignment, self._services)
        if self._drivers.resolver is not None:
            self._resolver.set_desired(self._desired_dns(assignment))

    def _with_own_service(
        self, services: Mapping[str, ServiceTraffic]
    ) -> Mapping[str, ServiceTraffic]:
        own = self._own_service
        return services if own is None else maps.put(services, own.name, own)

    def _desired_firewall(self, assignment: Assignment) -> _DesiredFirewall:
        spec, statuses = assignment.spec, self._reporter.latest
        self._source_filters = network_policy.update_source_filters(
            self._source_filters, self._services
        )
        callers = network_policy.for_node(assignment, self._node_id, statuses, self._source_filters)
        if self._own_service is not None and callers.guarded:
            own = {each.address for each in self._own_service.endpoints}
            callers = replace(callers, open=callers.open | own)
        links = import_callers.for_node(assignment, statuses, self._imports)
        return _DesiredFirewall(
            config=GuardConfig(
                mesh_network=spec.mesh_network,
                task_network=spec.task_network,
                extra_task_networks=spec.extra_task_networks,
                vip_network=spec.vip_network,
                task_subnet_prefix=spec.task_subnet_prefix,
            ),
            callers=replace(callers, links=links),
        )

    def on_proxy_applied(self) -> None:
        """Handles the ingress or a task's proxy having applied a new assignment."""
        self._applied.notify_all()
        self._report_applied_index()

    def _sends_to(self, task: Task) -> bool:
        if any(each.sends_to(task) for each in self._followers):
            return True
        if self._in_kernel is None:
            return True
        traffic = self._in_kernel.get(task.service)
        return traffic is not None and any(e.task_id == task.id for e in traffic.endpoints)

    def _on_rules_applied(self, desired: _DesiredTraffic) -> None:
        self._in_kernel = desired.services
        self._rules_index = desired.assignment.index
        self._applied.notify_all()
        self._report_applied_index()

    def _on_firewall_applied(self, desired: _DesiredFirewall) -> None:
        self._denies_by_default = bool(desired.callers.guarded)
        self._applied.notify_all()

    def _report_applied_index(self) -> None:
        """Reports the index that the kernel rules, the ingress and all proxies have applied."""
        indexes = (self._rules_index, *(each.index for each in self._followers))
        self._on_applied(min(each for each in indexes if each is not None))

    async def _apply_rules(self, desired: _DesiredTraffic) -> None:
        spec = desired.assignment.spec
        config = BalancerConfig(
            node_id=self._node_id,
            vip_network=spec.vip_network,
            task_network=spec.task_network,
            extra_task_networks=spec.extra_task_networks,
            mesh_interface=self._mesh_interface,
            mesh_network=spec.mesh_network,
            gateway=dns.gateway(desired.assignment.mesh.subnet),
            ends_connections=desired.assignment.tells_draining,
            ingress_user=self._drivers.ingress_user if desired.assignment.edge is not None else "",
            export_network=_export_network(desired.assignment),
            own_addresses=self._own_addresses,
            own_ports=desired.own_ports,
            reserved_ports=desired.reserved_ports,
        )
        try:
            self._held_on_ipv4 = await self._drivers.balancer.apply(config, desired.services)
        except WarrenError:
            # A change of `allow_from` must reach IPv6 clients even while the balancer fails.
            await self._publish_on_ipv6(desired.services)
            raise
        self._held((*self._held_on_ipv4, *await self._publish_on_ipv6(desired.services)))

    async def _publish_on_ipv6(
        self, services: Mapping[str, ServiceTraffic]
    ) -> tuple[HeldPort, ...]:
        if self._drivers.ipv6 is None:
            return ()
        self._published = ipv6_ports.update(self._published, services, self._node_id)
        ports = ipv6_ports.without_held(self._published.ports, self._held_on_ipv4)
        return await self._drivers.ipv6.apply(ports)

    async def _apply_firewall(self, desired: _DesiredFirewall) -> None:
        assert self._drivers.guard is not None, "this loop runs only with a firewall driver"
        await self._drivers.guard.apply(desired.config, desired.callers)

    def _desired_dns(self, assignment: Assignment) -> _DesiredDns:
        spec = assignment.spec
        # Tasks query their own node, so other extra networks are left out. Adding one would
        # otherwise change the settings of every node's DNS server, and restart them all at once.
        own = spec.extra_task_network_of(assignment.mesh.subnet)
        return _DesiredDns(
            config=ResolverConfig(
                domain=spec.dns_domain,
                listen=(dns.gateway(assignment.mesh.subnet), dns.HOST_ADDRESS),
                allow=(spec.task_network, spec.mesh_network, *filter(None, [own])),
                forwarders=spec.dns_forwarders,
                other_networks=(spec.vip_network,),
            ),
            names=self._names.of(spec.dns_domain, self._with_own_service(self._services)),
        )

    async def _apply_dns(self, desired: _DesiredDns) -> None:
        assert self._drivers.resolver is not None, "this loop runs only with a DNS driver"
        await self._drivers.resolver.apply(desired.config, desired.names)


def _export_network(assignment: Assignment) -> str:
    has_links = assignment.border is not None and bool(assignment.border.links)
    return assignment.spec.effective_link_network if has_links else ""
