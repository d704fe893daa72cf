"""Defines the desired configuration of a task's proxy.

A `ProxyPlan` depends only on the assignment, so the tasks of a service share it. A `ProxyLayout`
belongs to one task. It adds the listener ports and server slots, which depend on what that proxy
has served before. `core/proxies/` computes both, and `drivers/proxy/` applies them.
"""

from collections.abc import Mapping
from dataclasses import field

from warren.model.assignments import Endpoint, ImportedTraffic
from warren.model.identities import TaskIdentity
from warren.model.ingress import Slots
from warren.model.proxies import ProxySettings, TrafficPolicy
from warren.model.records import dataclass
from warren.model.services import Port

ANY_CALLER = "*"
"""The entry of `ProxyPlan.callers` that admits every service of the cluster."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Callee:
    """A service whose virtual IP is redirected to its callers' proxies."""

    name: str
    vip: str
    ports: tuple[Port, ...]
    """The TCP ports. Only `target`, `target_end` and `app_protocol` are set."""
    endpoints: tuple[Endpoint, ...] = ()
    imported: ImportedTraffic | None = None
    """The peer that the service fails over to. It is called without mutual TLS."""
    draining: frozenset[str] = frozenset()
    """The addresses of the tasks that get no new calls, but may still have open ones."""
    by_source: bool = False
    """True if all calls of one task go to the same endpoint."""
    pinned_networks: tuple[str, ...] = ()
    members: tuple[str, ...] | None = None
    """The addresses of the tasks, if calls to them need the proxy too. They do for a stateful
    service with `mtls: strict`, whose clients call each slot by name.
    """
    policy: TrafficPolicy = field(default_factory=TrafficPolicy)


@dataclass(frozen=True, slots=True, kw_only=True)
class ProxyPlan:
    """The calls that the proxies of one service accept and make."""

    service: str
    ports: tuple[Port, ...] = ()
    """The service's own TCP ports, in the same form as `Callee.ports`."""
    callers: frozenset[str] = frozenset()
    """The names of the services that may call it, or `ANY_CALLER`."""
    policy: TrafficPolicy = field(default_factory=TrafficPolicy)
    """The service's own policy, whose concurrency limit applies to inbound calls."""
    callees: tuple[Callee, ...] = ()
    is_strict: bool = False
    """True if the service has `mtls: strict`, so that it may trust `Warren-Caller`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DesiredProxy:
    """Everything that the driver needs to know about one task's proxy."""

    cluster_id: str
    plan: ProxyPlan
    identity: TaskIdentity
    settings: ProxySettings = field(default_factory=ProxySettings)
    address: str = ""
    """The task's address, or empty before it has one. It decides whether the task is pinned."""
    source: str = ""
    """The address from which the application gets proxied connections."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Listener:
    """A loopback port on which the proxy accepts the task's calls to one port of a callee."""

    callee: str
    vip: str
    port: Port
    local_port: int = 0
    """The loopback port, or 0 if none is left. Calls are then refused."""
    mtls: Slots = ()
    """The endpoints that have a proxy. A server with weight 0 only keeps its slot."""
    plaintext: Slots = ()
    """The endpoints without a proxy, which exist while the callee turns its proxy on or off, and
    the addresses of a peered cluster.
    """
    members: tuple[str, ...] | None = None
    """The `members` of the callee. A service calls its own tasks directly."""
    by_source: bool = False
    policy: TrafficPolicy = field(default_factory=TrafficPolicy)


ProxyLayout = Mapping[str, Listener]
"""The listeners of one proxy by name, such as `api.8080`, in the order in which they match."""


def port_label(port: Port) -> str:
    """Returns a port's number or range, such as `8080` or `8000-8010`."""
    return f"{port.target}-{port.target_end}" if port.target_end else str(port.target)
