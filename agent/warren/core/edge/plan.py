"""Computes an edge node's proxy configuration from its routes, service endpoints and secrets.

A route that cannot be served is omitted or keeps its previous configuration, and reports why. It
never affects other routes. Unchanged entries keep their positions, which minimizes the driver's
work. `worker/network/edge.py` calls this on every change.
"""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace

from warren.core.edge import host_states, slots, validation
from warren.core.edge.host_states import RouteStatus
from warren.model import failover
from warren.model.assignments import Endpoint, ServiceTraffic
from warren.model.certificates import covers, summarize_names
from warren.model.edges import EdgeRoute, EdgeTable
from warren.model.ingress import (
    NEW,
    WAITING,
    CaBundle,
    ProxyCertificate,
    ProxyConfig,
    RouteMode,
    Server,
    Site,
    Slots,
    TrafficSplit,
    Users,
)
from warren.model.ingress_settings import IngressSettings
from warren.model.links import BORDER_NODES_MAX
from warren.model.proxies import HTTP2, MtlsMode
from warren.model.routes import ForwardAuth, Route
from warren.model.services import Affinity
from warren.model.web_addresses import ANY_HOST

_SHARE_SCALE = 10_000
_LINKS_MAX = BORDER_NODES_MAX**2


@dataclass(frozen=True, slots=True, kw_only=True)
class EdgeSecretValues:
    """The secrets of the edge table that this node has received so far."""

    certificates: Mapping[str, ProxyCertificate] = field(default_factory=dict)
    users: Mapping[str, Users] = field(default_factory=dict)
    ca_bundles: Mapping[str, CaBundle] = field(default_factory=dict)
    problems: Mapping[str, str] = field(default_factory=dict)
    """The reason why a secret's newest version cannot be used, by secret name."""


SecretValue = ProxyCertificate | Users | CaBundle | str
"""The parsed content of a secret, or a message that says why it cannot be used."""


def update_secrets(
    secrets: EdgeSecretValues, updates: Iterable[tuple[str, SecretValue]]
) -> EdgeSecretValues:
    """Applies updates, which hold each secret's newest value once for each purpose that it
    serves.
    """
    certificates, users = dict(secrets.certificates), dict(secrets.users)
    ca_bundles, problems = dict(secrets.ca_bundles), dict(secrets.problems)
    for name, value in updates:
        match value:
            case ProxyCertificate():
                certificates[name] = value
            case Users():
                users[name] = value
            case CaBundle():
                ca_bundles[name] = value
            case str():
                problems[name] = value
    return EdgeSecretValues(
        certificates=certificates, users=users, ca_bundles=ca_bundles, problems=problems
    )


@dataclass(frozen=True, slots=True, kw_only=True)
class RoutePlan:
    """A route's contribution to the proxy configuration."""

    inputs: tuple[object, ...] = field(repr=False)
    """The inputs of this route. The other fields are reused while these stay equal."""
    problem: str = ""
    site: Site | None = None
    """The route's site, or None if the route cannot be served."""
    unserved: tuple[str, str] | None = None
    """The host and path of a route that cannot be served, if clients can request them."""
    door: RouteMode = RouteMode.PLAIN
    has_certificate: bool = False
    pools: Mapping[str, Slots] = field(default_factory=dict)
    trial: TrafficSplit | None = None
    is_waiting: bool = False
    status: RouteStatus | None = None
    """The status for the route's host, or None if the host is invalid."""


@dataclass(frozen=True, slots=True, kw_only=True)
class EdgePlan:
    """The proxy configuration, and the problems of routes by route ID."""

    served: ProxyConfig
    problems: Mapping[str, str]
    parts: Mapping[str, RoutePlan] = field(repr=False, compare=False)


def plan(
    table: EdgeTable,
    services: Mapping[str, ServiceTraffic],
    secrets: EdgeSecretValues,
    before: ProxyConfig,
    last: EdgePlan | None = None,
) -> EdgePlan:
    """Returns the new plan. `before` is the configuration that is being served now.

    `last` is the plan that produced `before`. With it, only changed routes are planned again.
    """
    known = last.parts if last is not None and last.served is before else {}
    parts: dict[str, RoutePlan] = {}
    # The rules of a route count even while it cannot be served.
    with_rules = {each.service for each in table.routes.values() if _has_rules(each.declared)}
    for route_id, edge_route in sorted(table.routes.items()):
        traffic = services.get(edge_route.service)
        auth = edge_route.declared.forward_auth
        auth_traffic = services.get(auth.service) if auth is not None else None
        # A strict service may trust `Warren-Caller`, which a client could forge in a tunnel.
        is_strict = traffic is not None and traffic.mtls is MtlsMode.STRICT
        is_guarded = is_strict or edge_route.service in with_rules
        inputs = (edge_route, traffic, auth_traffic, is_guarded, *_secrets_of(edge_route, secrets))
        part = known.get(route_id)
        if part is None or part.inputs != inputs:
            declared = replace(edge_route, route=edge_route.declared, extended=None, latest=None)
            part = _plan_route(declared, services, secrets, before, inputs)
            if is_guarded and part.site is not None:
                part = replace(part, site=replace(part.site, is_guarded=True))
        parts[route_id] = part
    return EdgePlan(
        served=_build_config(table, secrets, parts.values()),
        problems={route_id: part.problem for route_id, part in parts.items() if part.problem},
        parts=parts,
    )


def with_trusted_proxies(planned: EdgePlan, proxies: tuple[str, ...]) -> EdgePlan:
    """Adds the cluster's trusted proxies to a plan."""
    return replace(planned, served=replace(planned.served, trusted_proxies=proxies))


def with_settings(planned: EdgePlan, settings: IngressSettings) -> EdgePlan:
    """Adds the cluster's ingress settings to a plan."""
    return replace(planned, served=replace(planned.served, settings=settings))


def _has_rules(route: Route) -> bool:
    """Returns whether a request that bypassed the ingress could do more than the route admits."""
    has_limits = route.rate_limit is not None or bool(route.max_body_size)
    return route.is_restricted or has_limits or route.path != "/"


def _secrets_of(edge_route: EdgeRoute, secrets: EdgeSecretValues) -> tuple[object, ...]:
    """Returns the parts of the secrets that the route's plan depends on."""
    route = edge_route.declared
    users = secrets.users.get(route.users_secret)
    return (
        secrets.certificates.get(edge_route.certificate),
        users and (users.hashes, users.problem),
        *(name in secrets.ca_bundles for name in route.ca_secrets),
        *map(secrets.problems.get, (edge_route.certificate, route.users_secret, *route.ca_secrets)),
    )


def _plan_route(
    edge_route: EdgeRoute,
    services: Mapping[str, ServiceTraffic],
    secrets: EdgeSecretValues,
    before: ProxyConfig,
    inputs: tuple[object, ...],
) -> RoutePlan:
    route, traffic = edge_route.route, services.get(edge_route.service)
    if error := validation.address_error(route):
        return RoutePlan(inputs=inputs, problem=error)
    if error := validation.options_error(edge_route) or _missing_ca(edge_route, secrets):
        unserved, status = (route.host, route.path), RouteStatus(host=route.host)
        return RoutePlan(inputs=inputs, problem=error, unserved=unserved, status=status)
    auth_address, auth_problem = _auth_backend(route.forward_auth, services)
    users = secrets.users.get(route.users_secret, Users(version=0))
    site = replace(_site(edge_route, traffic), auth_address=auth_address, hashes=users.hashes)
    certificate = secrets.certificates.get(edge_route.certificate)
    has_certificate = certificate is not None and covers(certificate.names, edge_route.route.host)
    mode = _route_mode(edge_route, has_certificate=has_certificate)
    part = RoutePlan(
        inputs=inputs,
        problem=_secret_problem(edge_route, secrets) or users.problem or auth_problem,
        site=site,
        door=mode,
        status=_status(edge_route, traffic, mode),
        has_certificate=has_certificate,
    )
    if edge_route.redirect:
        return part
    endpoints = failover.endpoints(traffic, edge_route.target) if traffic is not None else ()
    return replace(
        part,
        problem=part.problem if traffic else f"service {edge_route.service} not found",
        pools=_pools(site.name, edge_route.target, endpoints, before, room=_room(traffic)),
        trial=_traffic_split(edge_route.service, endpoints),
        is_waiting=not endpoints,
    )


def _status(edge_route: EdgeRoute, traffic: ServiceTraffic | None, mode: RouteMode) -> RouteStatus:
    # A cluster that orders the certificate must stay in DNS, so that the CA can reach it.
    awaits_peer = mode is RouteMode.PENDING and bool(edge_route.route.tls_from)
    needs_tasks = not edge_route.redirect and not edge_route.is_imported
    return RouteStatus(
        host=edge_route.route.host,
        is_open=mode is not RouteMode.CLOSED and not awaits_peer,
        has_tasks=bool(traffic and traffic.endpoints) if needs_tasks else None,
        is_imported=edge_route.is_imported,
        thumbprint=edge_route.thumbprint,
    )


def _room(traffic: ServiceTraffic | None) -> int:
    """Returns the slots that a pool needs so that neither a failback nor a new link reloads."""
    if traffic is None:
        return 0
    is_shared = traffic.imported is not None and 0 < traffic.imported.share < 100
    return len(traffic.endpoints) + (_LINKS_MAX if is_shared else 0)


def _missing_ca(edge_route: EdgeRoute, secrets: EdgeSecretValues) -> str:
    for name in edge_route.route.ca_secrets:
        if name not in secrets.ca_bundles:
            return secrets.problems.get(name, f"secret {name} not found")
    return ""


def _auth_backend(
    auth: ForwardAuth | None, services: Mapping[str, ServiceTraffic]
) -> tuple[str, str]:
    """Returns the virtual IP of the authentication service, and its problem if it has one."""
    if auth is None:
        return "", ""
    traffic, result = services.get(auth.service), "so requests get 503"
    if traffic is None:
        return "", f"forward_auth: service {auth.service} not found, {result}"
    if not traffic.vip or all(port.target != auth.port for port in traffic.ports):
        return traffic.vip, f"forward_auth: service {auth.service} has no port {auth.port}"
    if not failover.endpoints(traffic, auth.port):
        return traffic.vip, f"forward_auth: service {auth.service} has no ready task, {result}"
    return traffic.vip, ""


def _build_config(
    table: EdgeTable, secrets: EdgeSecretValues, parts: Collection[RoutePlan]
) -> ProxyConfig:
    served = [(part.site, part) for part in parts if part.site is not None]
    hosts: dict[str, set[str]] = {}
    chosen = catch_all = ""
    for site, part in served:
        if part.has_certificate:
            route, certificate = site.route.route, table.routes[site.route.id].certificate
            hosts.setdefault(certificate, set()).add(route.host)
            chosen = chosen or (certificate if route.default_certificate else "")
            catch_all = catch_all or (certificate if route.host == ANY_HOST else "")
    ca_secrets = {name for site, _ in served for name in site.route.route.ca_secrets}
    return ProxyConfig(
        sites={site.name: site for site, _ in served},
        pools={name: slots for _, part in served for name, slots in part.pools.items()},
        doors={site.name: part.door for site, part in served},
        trials={site.name: part.trial for site, part in served if part.trial is not None},
        waiting=frozenset(site.name for site, part in served if part.is_waiting),
        certificates={name: secrets.certificates[name] for name in sorted(hosts)},
        hosts={name: tuple(sorted(found)) for name, found in sorted(hosts.items())},
        users={
            name: secrets.users.get(name, Users(version=0))
            for name in sorted({site.route.route.users_secret for site, _ in served} - {""})
        },
        thumbprint=table.thumbprint,
        ca_bundles={name: secrets.ca_bundles[name] for name in sorted(ca_secrets)},
        default_certificate=chosen or catch_all,
        unserved=frozenset(part.unserved for part in parts if part.unserved),
        host_states=host_states.of_routes(part.status for part in parts if part.status),
    )


def site_name(route_id: str) -> str:
    """Converts a route ID such as `web.routes[0]` to `web.routes.0`, which needs no quoting."""
    return route_id.replace("[", ".").replace("]", "")


def _site(edge_route: EdgeRoute, traffic: ServiceTraffic | None) -> Site:
    route = edge_route.route
    if route.maintenance:
        route = replace(route, maintenance=False)
    static = replace(edge_route, certificate="", thumbprint="", is_imported=False, route=route)
    name = site_name(edge_route.id)
    if traffic is None:
        return Site(name=name, route=static)
    return Site(
        name=name,
        route=static,
        virtual=f"{traffic.vip}:{edge_route.target}" if traffic.vip else "",
        by_source=traffic.affinity is Affinity.SOURCE,
        pin=traffic.pin,
        is_http2_port=any(
            port.app_protocol in HTTP2
            and port.target <= edge_route.target < port.target + port.count
            for port in (*traffic.ports, *traffic.scoped_ports)
        ),
    )


def _route_mode(edge_route: EdgeRoute, *, has_certificate: bool) -> RouteMode:
    if edge_route.route.maintenance:
        return RouteMode.CLOSED
    if not edge_route.route.terminates_tls:
        return RouteMode.PLAIN
    return RouteMode.SECURE if has_certificate else RouteMode.PENDING


def _secret_problem(edge_route: EdgeRoute, secrets: EdgeSecretValues) -> str:
    route = edge_route.route
    for name in (edge_route.certificate, route.users_secret, *route.ca_secrets):
        if name in secrets.problems:
            return secrets.problems[name]
    certificate = secrets.certificates.get(edge_route.certificate)
    if certificate is None or covers(certificate.names, edge_route.route.host):
        return ""
    names = summarize_names(certificate.names) or "nobody"
    return (
        f"the certificate in secret {edge_route.certificate} is for {names}, "
        f"not for {edge_route.route.host}"
    )


def _pools(
    name: str, port: int, endpoints: tuple[Endpoint, ...], before: ProxyConfig, *, room: int
) -> Mapping[str, Slots]:
    """Returns a site's server pools, with separate pools for old and new tasks while both exist."""
    new, old = _split_new_and_old(endpoints)
    is_split = bool(new and old)
    # The main pool must fit all endpoints when the split ends, so that no reload is needed then.
    room = max(room, len(endpoints))
    pools = {name: _slots(before, name, old if is_split else endpoints, port, room=room)}
    if is_split or name + NEW in before.pools:
        pools[name + NEW] = _slots(before, name + NEW, new if is_split else (), port)
    if not endpoints or name + WAITING in before.pools:
        pools[name + WAITING] = _slots(before, name + WAITING, endpoints, port)
    return pools


def _traffic_split(service: str, endpoints: tuple[Endpoint, ...]) -> TrafficSplit | None:
    """Returns the new tasks' share of the clients, or None unless both old and new tasks exist."""
    new, old = _split_new_and_old(endpoints)
    if not new or not old:
        return None
    share = sum(endpoint.weight for endpoint in new)
    total = share + sum(endpoint.weight for endpoint in old)
    return TrafficSplit(service=service, share=round(_SHARE_SCALE * share / total) if total else 0)


def _split_new_and_old(
    endpoints: tuple[Endpoint, ...],
) -> tuple[tuple[Endpoint, ...], tuple[Endpoint, ...]]:
    """Splits the endpoints into those of the new revision and the others."""
    return tuple(e for e in endpoints if e.new), tuple(e for e in endpoints if not e.new)


def _slots(
    before: ProxyConfig, pool: str, endpoints: Iterable[Endpoint], port: int, *, room: int = 0
) -> Slots:
    given = tuple(endpoints)
    weights = slots.scale_weights(endpoint.weight for endpoint in given)
    old = before.pools.get(pool, ())
    servers = (
        Server(address=endpoint.address, port=port, weight=weight)
        for endpoint, weight in zip(given, weights, strict=True)
    )
    new = slots.fill(old, servers, room=room)
    return old if new == old else new
