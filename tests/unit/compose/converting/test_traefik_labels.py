"""Tests the conversion of Traefik's labels and settings to routes."""

from itertools import product
from typing import Any

import pytest
from warren.compose.converting.proxies.ingress import Ingress
from warren.model import manifest
from warren.model.routes import NamedRoute, Route
from warren.model.web_addresses import PATH_END, patterns_for

from tests.harness.password_hashes import APR1, BCRYPT
from tests.unit.compose.converting.proxied import (
    SOCKET,
    bind,
    converted,
    names_of,
    notes_of,
    ports,
    routes_of,
)

HOST = "Host(`shop.example`)"
PLAIN = {"host": "shop.example", "port": 8080, "tls": "off"}
SECURE = {"host": "shop.example", "port": 8080}
OLDER = Ingress(has_subpaths=False)
ENTRY_POINTS = ("--entrypoints.web.address=:80", "--entryPoints.websecure.address=:443")


def web(*lines: str, **keys: Any) -> dict[str, Any]:
    """Returns a service with labels below `traefik.http`, or below `traefik` with a leading dot."""
    pairs = (line.partition("=") for line in lines)
    labels = {f"traefik{'' if k[0] == '.' else '.http.'}{k}": value for k, _, value in pairs}
    return {"image": "web:1", "expose": ["9000", "8080"], "labels": labels, **keys}


def traefik(*flags: str, **keys: Any) -> dict[str, Any]:
    command = ["--providers.docker", *ENTRY_POINTS, *flags]
    published = ports("80:80", "443:443")
    return {
        "image": "traefik:v3",
        "command": command,
        "ports": published,
        "volumes": [SOCKET],
    } | keys


def with_middleware(*options: str) -> dict[str, Any]:
    lines = (f"middlewares.one.{each}" for each in options)
    return web(f"routers.a.rule={HOST}", "routers.a.tls=true", "routers.a.middlewares=one", *lines)


def test_the_proxy_is_left_out_with_everything_that_only_it_needs() -> None:
    volume = {"type": "volume", "source": "acme", "target": "/acme"}
    services = {
        "proxy": traefik(volumes=[volume], depends_on={"api": {}}),
        "api": {"image": "tecnativa/docker-socket-proxy", "volumes": [SOCKET]},
        "web": web(f"routers.a.rule={HOST}", "routers.a.tls=true", depends_on={"proxy": {}}),
    }

    project = converted(services, volumes={"acme": {}})

    assert (names_of(project), project.sections["volumes"]) == (["shop-web"], [])
    assert (routes_of(project), project.dependencies, project.refusals) == ([SECURE], {}, ())
    assert "is left out: only proxy needs it" in notes_of(project)


def test_a_socket_proxy_that_another_service_uses_stays() -> None:
    watcher = {"image": "watcher:1", "environment": {"DOCKER_HOST": "tcp://api:2375"}}
    api = {"image": "tecnativa/docker-socket-proxy", "volumes": [SOCKET]}

    project = converted({"proxy": traefik(), "api": api, "watcher": watcher})

    assert names_of(project) == ["shop-api", "shop-watcher"]


def test_a_traefik_that_does_not_read_labels_is_an_ordinary_service() -> None:
    proxy = traefik(command=["--providers.file.directory=/conf"], volumes=[])

    project = converted({"proxy": proxy, "web": web(f"routers.a.rule={HOST}")})

    assert (names_of(project), routes_of(project)) == (["shop-proxy", "shop-web"], [])


@pytest.mark.parametrize(
    ("rule", "expected"),
    [
        ('Host("a.example", `B.example`)', [{"host": "a.example"}, {"host": "b.example"}]),
        (r"HostRegexp(`^.+\.shop\.example$`)", [{"host": "*.shop.example"}]),
        ("HostRegexp(`{name:[a-z]+}.shop.example`)", [{"host": "*.shop.example"}]),
        ("PathPrefix(`/`)", [{"host": "*"}]),
        (f"{HOST} && ClientIP(`10.1.2.3/8`)", [{"allow": ["10.0.0.0/8"]}]),
        (f"{HOST} && (Path(`/a`) || PathPrefix(`/a/`))", [{"path": "/a"}]),
        (f"{HOST} && PathPrefix(`/a/`)", [{"path": "/a", "subpaths_only": True}]),
        (
            f"{HOST} && (PathPrefix(`/a`) || Path(`/`))",
            [{"path": "/a", "path_match": "prefix"}, {"path_match": "exact"}],
        ),
    ],
)
def test_a_rule_becomes_a_route_for_each_host_and_path(rule: str, expected: list[Any]) -> None:
    project = converted({"web": web(f"Routers.A.Rule={rule}")})

    assert routes_of(project) == [PLAIN | each for each in expected]


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        (["compress=true"], {"compression": True}),
        (["buffering.maxRequestBodyBytes=2000"], {"max_body_size": "2000B"}),
        (["ipWhiteList.sourceRange=10.0.0.0/8, ::1"], {"allow": ["10.0.0.0/8", "::1/128"]}),
        (
            ["rateLimit.average=10", "rateLimit.burst=50"],
            {"rate_limit": {"requests": 50, "per": "5s"}},
        ),
        (
            ["headers.stsSeconds=60", "headers.stsPreload=true", "headers.frameDeny=true"],
            {
                "hsts": {"max_age": "60s", "preload": True},
                "response_headers": {"X-Frame-Options": "DENY"},
            },
        ),
        (["headers.customRequestHeaders.X-Old="], {"request_headers": {"X-Old": None}}),
    ],
)
def test_a_middleware_becomes_route_keys(options: list[str], expected: dict[str, Any]) -> None:
    assert routes_of(converted({"web": with_middleware(*options)})) == [SECURE | expected]


def test_the_options_of_the_service_and_a_stripped_prefix_are_converted() -> None:
    service = web(
        f"routers.a.rule={HOST} && PathPrefix(`/api`)",
        "routers.a.middlewares=strip@docker",
        "middlewares.strip.stripprefix.prefixes=/api",
        "services.a.loadbalancer.server.port=8443",
        "services.a.loadbalancer.server.scheme=https",
        "services.a.loadbalancer.sticky.cookie.name=a",
    )
    service["deploy"] = {"labels": service.pop("labels")}

    keys = {"path": "/api", "strip_path": True, "protocol": "https", "affinity": "cookie"}
    assert routes_of(converted({"web": service})) == [PLAIN | keys | {"port": 8443}]


def test_password_hashes_become_a_secret_and_appear_nowhere_else() -> None:
    project = converted({"web": with_middleware(f"basicAuth.users=ann:{BCRYPT}")})

    assert routes_of(project) == [SECURE | {"users_secret": "shop-one-users"}]
    assert project.sections["secrets"] == [{"name": "shop-one-users", "value": f"ann:{BCRYPT}\n"}]
    assert BCRYPT not in f"{project.sections['services']} {project.notes}"


def test_middlewares_come_from_other_services_files_and_entry_points() -> None:
    static = """
        providers: {docker: {}, file: {directory: /etc/traefik/more}}
        entryPoints: {https: {address: ":443", http: {tls: {}, middlewares: [office@file]}}}
    """
    dynamic = """
        [http.middlewares.office.ipAllowList]
        sourceRange = ["10.0.0.0/8"]
        [http.middlewares.all.chain]
        middlewares = ["sso@docker", "one@docker"]
    """
    files = {"/shop/traefik/traefik.yml": static, "/shop/traefik/more/a.toml": dynamic}
    services = {
        "proxy": traefik(command=[], volumes=[SOCKET, bind("/shop/traefik", "/etc/traefik")]),
        "sso": web("middlewares.sso.forwardauth.address=http://sso:9091/verify?a=b"),
        "web": web(
            f"routers.a.rule={HOST}",
            "routers.a.middlewares=all@file",
            "middlewares.one.ipallowlist.sourcerange=10.1.0.0/16,192.0.2.7",
        ),
    }

    project = converted(services, files)

    auth = {"service": "shop-sso", "port": 9091, "path": "/verify?a=b"}
    assert routes_of(project) == [SECURE | {"allow": ["10.1.0.0/16"], "forward_auth": auth}]
    assert {"target": 9091} in project.sections["services"][0]["ports"]


GUARD = ("routers.b.middlewares=one",)


@pytest.mark.parametrize(
    ("lines", "reason"),
    [
        (["routers.b.middlewares=sso@file"], "middleware sso@file may restrict access"),
        ([*GUARD, f"middlewares.one.basicauth.users=ann:{APR1}"], "(apr1) hash: use bcrypt"),
        ([*GUARD, "middlewares.one.basicauth.users=ann:/rest"], "has no password hash"),
        ([*GUARD, "middlewares.one.basicauth.users="], "has no password hash"),
        ([*GUARD, "middlewares.one.basicauth.usersfile=/users"], "cannot be read here"),
        ([*GUARD, "middlewares.one.digestauth.users=a:b:c"], "routes have no digestauth"),
        ([*GUARD, "middlewares.one.plugin.geo.allow=DE"], "routes have no plugin"),
        ([*GUARD, "middlewares.one.chain.middlewares=one"], "has no end"),
        ([*GUARD, "middlewares.one.ipallowlist.sourcerange="], "admits no client"),
        ([*GUARD, "middlewares.one.ipallowlist.ipstrategy.depth=1"], "has an ipStrategy"),
        ([*GUARD, "middlewares.one.forwardauth.address=https://sso.example"], "does not ask a"),
        (["routers.b.tls.options=mtls@file"], "may require client certificates"),
        (["routers.b.service=noop@internal"], "it keeps requests from every service"),
    ],
)
@pytest.mark.parametrize("has_proxy", [True, False])
def test_a_lost_restriction_refuses_its_router_and_those_that_would_get_its_requests(
    lines: list[str], reason: str, has_proxy: bool
) -> None:
    service = web(
        f"routers.a.rule={HOST}",
        f"routers.b.rule={HOST} && PathPrefix(`/admin`)",
        "routers.c.rule=Host(`other.example`)",
        *(f"routers.{name}.tls=true" for name in "abc"),
        *lines,
    )

    project = converted({"web": service, **({"proxy": traefik()} if has_proxy else {})})

    assert routes_of(project) == [SECURE | {"host": "other.example"}]
    assert len(project.refusals) == (2 if has_proxy else 0)
    assert reason in notes_of(project)
    assert "router a is refused and gets no route: it would get" in notes_of(project)
    assert APR1 not in f"{project.sections} {project.notes}"


@pytest.mark.parametrize(
    ("line", "reason"),
    [
        (f"rule={HOST} && Method(`GET`)", "no condition like method()"),
        (f"rule={HOST} && !PathPrefix(`/metrics`)", "its rule excludes /metrics"),
        ("rule=PathPrefix(`/a/b`) && !PathPrefix(`/a`)", "its rule excludes /a"),
        ("rule=HostRegexp(`(a|b).example`)", "is not a plain wildcard"),
        ("rule=Host('shop.example')", "its rule is not valid"),
        (f"rule={'(' * 500}", "nested too deeply"),
        ("rule=Host(``)", "host: must not be empty"),
        ("entrypoints=internal", "its entry point internal is not known to be published"),
    ],
)
def test_a_router_that_a_route_would_widen_is_refused(line: str, reason: str) -> None:
    project = converted({"web": web(f"routers.a.rule={HOST}", f"routers.a.{line}")})

    assert (routes_of(project), project.refusals) == ([], ())
    assert reason in notes_of(project)


def with_staff(open_rule: str, staff_rule: str, priority: int) -> dict[str, Any]:
    return web(
        f"routers.open.rule={open_rule}",
        "routers.open.priority=50",
        f"routers.staff.rule={staff_rule}",
        f"routers.staff.priority={priority}",
        "routers.staff.middlewares=one",
        "middlewares.one.ipallowlist.sourcerange=10.0.0.0/8",
    )


@pytest.mark.parametrize(
    ("open_rule", "staff_rule", "priority", "request_"),
    [
        (HOST, "PathPrefix(`/admin`)", 99, "shop.example/admin"),
        ("HostRegexp(`{n:[0-9]+}.shop.example`)", "PathPrefix(`/`)", 1, "*.shop.example/"),
        (
            f"{HOST} && (PathPrefix(`/a`) || PathPrefix(`/b`))",
            f"{HOST} && !PathPrefix(`/a`)",
            99,
            "shop.example/b",
        ),
    ],
)
def test_a_route_that_would_take_requests_from_a_restriction_is_refused(
    open_rule: str, staff_rule: str, priority: int, request_: str
) -> None:
    project = converted({"web": with_staff(open_rule, staff_rule, priority)})

    assert [each for each in routes_of(project) if "allow" not in each] == []
    assert f"would also get {request_}, which router staff restricts" in notes_of(project)


@pytest.mark.parametrize(
    ("rule", "note"),
    [
        (f"{HOST} && PathPrefix(`/a/`)", ""),
        (r"HostRegexp(`^\w+\.shop\.example$`)", "also gets *.shop.example/,"),
        (f"{HOST} && (PathPrefix(`/a/`) || Path(`/a`))", ""),
        ("HostRegexp(`{n:[a-z0-9-]+}.shop.example`) || HostRegexp(`.+`)", ""),
    ],
)
def test_a_route_that_is_wider_than_its_rule_says_so(rule: str, note: str) -> None:
    notes = notes_of(converted({"web": web(f"routers.a.rule={rule}")}))

    assert note in notes
    assert ("also gets" in notes) == bool(note)


def test_an_open_directory_below_a_restriction_opens_only_its_subpaths() -> None:
    project = converted({"web": with_staff(f"{HOST} && PathPrefix(`/public/`)", HOST, 1)})

    assert routes_of(project) == [
        PLAIN | {"path": "/public", "subpaths_only": True},
        PLAIN | {"allow": ["10.0.0.0/8"]},
    ]
    assert "also get" not in notes_of(project)


def test_an_older_cluster_gets_the_wider_route_unless_that_opens_a_request() -> None:
    rule = f"{HOST} && PathPrefix(`/a/`)"

    alone = converted({"web": web(f"routers.a.rule={rule}")}, ingress=OLDER)
    restricted = converted({"web": with_staff(rule, HOST, 1)}, ingress=OLDER)

    assert routes_of(alone) == [PLAIN | {"path": "/a"}]
    assert "also gets shop.example/a," in notes_of(alone)
    assert [each for each in routes_of(restricted) if "allow" not in each] == []
    assert "would also get shop.example/a, which router staff restricts" in notes_of(restricted)


@pytest.mark.parametrize("ingress", [Ingress(), OLDER])
def test_no_pair_of_rules_opens_a_request_silently(ingress: Ingress) -> None:
    """Compares the routes with a model of Traefik, for every pair of some rules."""
    hosts = {"Host(`a.example`)": "a.example", "HostRegexp(`[^.]+.example`)": "*.example", "": "*"}
    paths = [("PathPrefix", each) for each in ("/", "/a", "/a/", "/a/b/")] + [("Path", "/a")]
    rules = {
        f"{text} && {kind}(`{path}`)".removeprefix(" && "): (host, kind, path)
        for (text, host), (kind, path) in product(hosts.items(), paths)
    }
    requests = list(product(("a.example", "b.example", "c"), ("/", "/a", "/ab", "/a/", "/a/b")))

    def selects(rule: str, host: str, path: str) -> bool:
        pattern, kind, own = rules[rule]
        return pattern in patterns_for(host) and (
            path == own or (kind == "PathPrefix" and path.startswith(own))
        )

    for open_rule, staff_rule, priority in product(rules, rules, (1, 99)):
        project = converted({"web": with_staff(open_rule, staff_rule, priority)}, ingress=ingress)
        routes = [manifest.parse(Route, each, "route")[0] for each in routes_of(project)]
        for host, path in requests:
            route = route_for(routes, host, path)
            if route is None or route.allow:
                continue
            is_open, is_staff = (selects(each, host, path) for each in (open_rule, staff_rule))
            case = open_rule, staff_rule, priority, host, path
            assert not is_staff or (is_open and priority < 50), case
            assert is_open or "also gets" in notes_of(project), case


def route_for(routes: list[Route], host: str, path: str) -> Route | None:
    """Returns the route that an ingress node selects."""
    for pattern in patterns_for(host):
        own = {key: each for each in routes if each.host == pattern for key in each.prefixes}
        if found := [key for key in own if (path + PATH_END).startswith(key)]:
            return own[max(found, key=len)]
    return None


@pytest.mark.parametrize("middleware", ["https", "https-redirect@file"])
def test_a_router_that_redirects_to_https_opens_nothing(middleware: str) -> None:
    service = with_middleware("ipallowlist.sourcerange=10.0.0.0/8")
    service["labels"] |= web(
        f"routers.plain.rule={HOST} || HostRegexp(`.+`)",
        f"routers.plain.middlewares={middleware}",
        "middlewares.https.redirectscheme.scheme=https",
    )["labels"]

    assert routes_of(converted({"web": service})) == [SECURE | {"allow": ["10.0.0.0/8"]}]


def test_a_lost_redirect_does_not_open_a_restricted_service() -> None:
    service = with_middleware("ipallowlist.sourcerange=10.0.0.0/8")
    service["labels"] |= web(
        "routers.www.rule=Host(`www.shop.example`)",
        "routers.www.middlewares=www",
        "middlewares.www.redirectregex.regex=^https?://www.(.*)",
    )["labels"]

    assert [each["host"] for each in routes_of(converted({"web": service}))] == ["shop.example"]


def test_a_router_with_a_higher_priority_shadows_a_longer_path() -> None:
    lines = (f"routers.a.rule={HOST}", f"routers.b.rule={HOST} && PathPrefix(`/b`)")

    assert routes_of(converted({"web": web(*lines, "routers.a.priority=100")})) == [PLAIN]


def test_a_name_that_two_services_define_is_not_mixed_up() -> None:
    port = "services.app.loadbalancer.server.port=8080"
    first = web(f"routers.a.rule={HOST}", port, "middlewares.one.compress=true")
    second = with_middleware("ipallowlist.sourcerange=10.0.0.0/8")
    second["labels"] |= web("routers.a.rule=Host(`b.example`)", port)["labels"]

    project = converted({"other": second, "web": first, "last": web(port)})

    assert (routes_of(project), routes_of(project, "other")) == ([PLAIN], [])
    assert "middleware one has several different definitions" in notes_of(project)


def test_a_proxy_on_loopback_stays_local() -> None:
    proxy = traefik(ports=ports("127.0.0.1:80:80"))

    project = converted({"proxy": proxy, "web": web(f"routers.a.rule={HOST}")})

    assert routes_of(project) == [PLAIN | {"allow": ["127.0.0.0/8", "::1/128"]}]


@pytest.mark.parametrize(
    ("flags", "lines", "hosts"),
    [
        (["--providers.docker.exposedByDefault=false"], [f"routers.a.rule={HOST}"], []),
        ([], [f"routers.a.rule={HOST}", ".enable=false"], []),
        (["--providers.docker.constraints=Label(`a`, `b`)"], [f"routers.a.rule={HOST}"], []),
        ([], [], []),
        (
            ["--providers.docker.defaultRule=Host(`{{ normalize .Name }}.example`)"],
            [],
            ["web-shop.example"],
        ),
    ],
)
def test_the_provider_selects_the_services(
    flags: list[str], lines: list[str], hosts: list[str]
) -> None:
    project = converted({"proxy": traefik(*flags), "web": web(*lines)})

    assert [route["host"] for route in routes_of(project)] == hosts


def test_tcp_routers_become_passthrough_or_a_published_port() -> None:
    proxy = traefik("--entrypoints.ssh.address=:22", ports=ports("443:443", "2222:22"))
    service = web(
        ".tcp.routers.a.rule=HostSNI(`shop.example`)",
        ".tcp.routers.a.tls.passthrough=true",
        ".tcp.routers.b.rule=HostSNI(`*`)",
        ".tcp.routers.b.entrypoints=ssh",
    )

    project = converted({"proxy": proxy, "web": service})

    assert routes_of(project) == [SECURE | {"tls": "passthrough"}]
    assert {"target": 8080, "published": 2222} in project.sections["services"][0]["ports"]


def test_the_labels_and_flags_of_version_1_are_converted() -> None:
    flags = [
        "--docker",
        "--entryPoints=Name:http Address::80 Redirect.EntryPoint:https",
        "--entryPoints=Name:https Address::443 TLS",
        "--defaultentrypoints=http,https",
    ]
    service = web(
        ".port=8080",
        ".site.frontend.rule=Host:shop.example",
        ".api.frontend.rule=Host: shop.example; PathPrefixStrip: /api",
        ".api.port=9000",
        f".api.frontend.auth.basic=ann:{BCRYPT}",
        ".api.frontend.whiteList.sourceRange=10.0.0.0/8",
    )

    project = converted({"proxy": traefik(image="traefik:1.7", command=flags), "web": service})

    access = {"users_secret": "shop-web-api-users", "allow": ["10.0.0.0/8"]}
    api = {"path": "/api", "strip_path": True, "port": 9000, **access}
    assert routes_of(project) == [SECURE, SECURE | api]
    assert BCRYPT not in str(project.sections["services"])


@pytest.mark.parametrize(
    ("host", "entry_points", "has_acme", "tls", "note"),
    [
        ("shop.example", "web,websecure", True, None, "redirects HTTP requests"),
        ("shop.example", "web,websecure", False, "off", "only over plain HTTP until you set"),
        ("shop.example", "websecure", False, None, "does not serve shop.example until you set"),
        ("app.localhost", "websecure", True, "off", "no certificate can be ordered"),
    ],
)
def test_https_depends_on_the_cluster_and_the_name(
    host: str, entry_points: str, has_acme: bool, tls: str | None, note: str
) -> None:
    service = web(f"routers.a.rule=Host(`{host}`)", f"routers.a.entrypoints={entry_points}")

    project = converted({"web": service}, ingress=Ingress(has_edges=False, has_acme=has_acme))

    assert ([route.get("tls") for route in routes_of(project)], project.refusals) == ([tls], ())
    assert note in notes_of(project)
    assert "until the cluster has an edge node" in notes_of(project)


def test_notes_name_what_is_lost_with_the_proxy() -> None:
    tunnel = {"image": "tunnel:1", "environment": {"ORIGIN": "http://proxy"}}

    notes = notes_of(converted({"proxy": traefik(ports=ports("8000:80")), "tunnel": tunnel}))

    assert "nothing listens on 8000" in notes
    assert "refers to proxy, which is left out" in notes


def test_a_missing_port_is_assumed_with_a_note() -> None:
    project = converted({"web": web(f"routers.a.rule={HOST}", expose=[])})

    assert routes_of(project) == [PLAIN | {"port": 80}]
    assert "port 80 is assumed" in notes_of(project)


@pytest.mark.parametrize(
    "options",
    [
        {"extension": {"convert_proxies": False}},
        {"ingress": Ingress(is_outdated=True)},
        {"ingress": Ingress(routes=(NamedRoute(name="own", host="shop.example", service="a"),))},
    ],
)
def test_a_project_still_deploys_without_its_routes(options: dict[str, Any]) -> None:
    project = converted({"web": web(f"routers.a.rule={HOST}")}, **options)

    assert (routes_of(project), project.refusals) == ([], ())


@pytest.mark.parametrize("routes", [[], [{"host": "own.example"}]])
def test_routes_in_x_warren_win_over_labels(routes: list[Any]) -> None:
    service = with_middleware("plugin.geo.allow=DE") | {"x-warren": {"routes": routes}}

    project = converted({"proxy": traefik(), "web": service})

    assert (routes_of(project), project.refusals) == (routes, ())
