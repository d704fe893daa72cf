"""Compares the exposure diff of random changes with the rules that nodes would really get."""

from dataclasses import replace
from ipaddress import ip_address, ip_network
from itertools import product
from random import Random

from warren.core.assignments import assignment
from warren.core.edge import plan
from warren.core.plans.exposure import diff
from warren.core.traffic import network_policy
from warren.drivers.edge.routing import Routing
from warren.model.assignments import Assignment
from warren.model.clusters import DefaultAccess
from warren.model.ingress import ProxyConfig
from warren.model.proxies import MtlsMode, ProxySettings
from warren.model.routes import NamedRoute, PathMatch, RouteTls
from warren.model.services import Port, Service
from warren.model.web_addresses import PATH_END, patterns_for
from warren.state.cluster import ClusterState
from warren.testing.builders import a_node, a_service, a_state, a_task

NAMES = ("a", "b", "c")
NODE = replace(a_node(), spec=replace(a_node().spec, edge=True))
ADDRESSES = {name: f"10.88.0.{number}" for number, name in enumerate(NAMES, 1)}
NETWORKS = ("192.0.2.0/24", "192.0.2.0/25", "192.0.2.128/25", "10.88.0.2/31", "0.0.0.0/0")
CLIENTS = ("192.0.2.1", "192.0.2.200", "203.0.113.1")
HOSTS, PATHS = ("a.example", "*.example", "*"), ("/", "/ad", "/admin", "/admin/x")
REQUESTS = tuple(
    product(("a.example", "b.example", "other"), (*PATHS, "/admin/", "/adx", "/admin/x/y", "/z"))
)


def some(random: Random, items: tuple[str, ...]) -> tuple[str, ...]:
    return tuple(random.sample(items, random.choice((0, 1, 1, 2))))


def a_random_service(random: Random, name: str) -> Service:
    is_strict = random.random() < 0.15
    published = random.choice((0, 8000 + NAMES.index(name)))
    return a_service(
        name,
        ports=(Port(target=80, published=published),),
        allow_from=some(random, (*NAMES, *NETWORKS)),
        proxy=ProxySettings() if is_strict or random.random() < 0.3 else None,
        mtls=MtlsMode.STRICT if is_strict else MtlsMode.PERMISSIVE,
    )


def a_random_route(random: Random, number: int) -> NamedRoute:
    host, path = tuple(product(HOSTS, PATHS))[number]
    return NamedRoute(
        name=f"r{number}",
        host=host,
        path=path,
        service=random.choice(NAMES),
        tls=RouteTls.OFF,
        allow=some(random, NETWORKS),
        users_secret=random.choice(("", "", "staff")),
        path_match=random.choice(tuple(PathMatch)) if path != "/" else PathMatch.SEGMENTS,
    )


def a_random_change(random: Random) -> tuple[ClusterState, ClusterState]:
    services = {name: a_random_service(random, name) for name in NAMES if random.random() < 0.9}
    routes = {number: a_random_route(random, number) for number in random.sample(range(12), 4)}
    access = random.choice(tuple(DefaultAccess))

    def built() -> ClusterState:
        tasks = [a_task(node="w1", service=name, address=ADDRESSES[name]) for name in services]
        return a_state(
            nodes=[NODE],
            services=services.values(),
            tasks=tasks,
            routes=routes.values(),
            default_access=access,
        )

    before, name, number = built(), random.choice(NAMES), random.randrange(12)
    match random.randrange(7):
        case 0 | 1 | 2:
            services[name] = a_random_service(random, name)
        case 3:
            services.pop(name, None)
        case 4:
            routes[number] = a_random_route(random, number)
        case 5:
            del routes[random.choice(sorted(routes))]
        case _:
            access = random.choice(tuple(DefaultAccess))
    after = built()
    kept = {n: each for n, each in before.routes.items() if after.routes.get(n) == each}
    return before, replace(after, routes={**after.routes, **kept})


def is_in(address: str, networks: list[str]) -> bool:
    return any(ip_address(address) in ip_network(each) for each in networks)


def connections(given: Assignment) -> set[tuple[str, ...]]:
    """Returns what the node's network policy allows."""
    filters = network_policy.update_source_filters(network_policy.SourceFilters(), given.services)
    policy = network_policy.for_node(given, NODE.id, {}, filters)
    allowed: set[tuple[str, ...]] = set()
    for callee, caller in product(given.services, NAMES):
        pair = target, source = ADDRESSES[callee], ADDRESSES[caller]
        networks = [network for address, network in policy.networks if address == target]
        is_open = not policy.guarded or target in policy.open
        # A caller that does not exist yet is covered by a line about all services or a network.
        if callee != caller and (is_open or pair in policy.tasks or is_in(source, networks)):
            allowed |= {(callee, caller, "plaintext"), (callee, caller)}
        elif pair in policy.mtls_only and given.services[caller].proxied:
            allowed.add((callee, caller))
    for (name, traffic), client in product(given.services.items(), CLIENTS):
        for key in ((port.protocol, port.published) for port in traffic.ports if port.published):
            networks = [each[2] for each in policy.clients if each[:2] == key]
            if key not in policy.ports or is_in(client, networks):
                allowed.add((name, client))
    return allowed


def requests(given: Assignment) -> set[tuple[str, ...]]:
    """Returns what the ingress proxy allows, by the map that HAProxy gets."""
    assert given.edge is not None
    config = plan.plan(given.edge, given.services, plan.EdgeSecretValues(), ProxyConfig()).served
    sites = dict(map(str.split, Routing(config).maps()["routes.map"].splitlines()))
    allowed: set[tuple[str, ...]] = set()
    for (host, path), client in product(REQUESTS, CLIENTS):
        keys = (
            [k for k in sites if (e + path + PATH_END).startswith(k)] for e in patterns_for(host)
        )
        if matches := next(filter(None, keys), None):
            served = config.sites[sites[max(matches, key=len)]].route
            if not served.route.allow or is_in(client, list(served.route.allow)):
                users = ("staff",) if served.route.users_secret else ("staff", "anyone")
                allowed |= {(host, path, client, served.service, user) for user in users}
    return allowed


def allowed_in(state: ClusterState) -> set[tuple[str, ...]]:
    given = assignment.build(state).of(NODE.id)
    return connections(given) | requests(given)


def test_a_change_without_lines_allows_nothing_new() -> None:
    changes = {seed: a_random_change(Random(seed)) for seed in range(400)}
    silent = {seed: states for seed, states in changes.items() if not any(diff.between(*states))}

    opened = {seed: allowed_in(after) - allowed_in(old) for seed, (old, after) in silent.items()}

    assert {seed: each for seed, each in opened.items() if each} == {}
    assert 100 < len(silent) < 300
