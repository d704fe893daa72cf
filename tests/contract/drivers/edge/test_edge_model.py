"""Sends generated hosts, paths and headers through HAProxy, and compares the chosen route, the
access decision and the forwarded request with a model.

The model is written from docs/networking/ingress.md and shares no code with the driver. For paths
in which applications could read another route, it states a safety property instead of one exact
result.
"""

import base64
import posixpath
import re
from dataclasses import dataclass
from ipaddress import ip_address, ip_network
from itertools import permutations
from random import Random
from urllib.parse import unquote

import pytest

from tests.contract.support import edge_network
from tests.contract.support.edge_network import FIRST, ask
from tests.contract.support.edge_recipes import apply, web

REQUESTS = 400
ROUTE_HOSTS = ("a.example", "b.example", "*.example", "*")
ROUTE_PATHS = ("/", "/api", "/admin", "/admin/open", "/api/admin", "/a%20b")
HOSTS = ("a.example", "b.example", "c.example", "x.a.example", "example", "10.0.0.1")
SPELLINGS = ("{}",) * 6 + ("{}.", "{}:80", "{}.:8080", "{}/api", "x@{}", "b.example,{}", "{} x")
PLAIN_SEGMENTS = ("api", "admin", "open", "faq", "v1", "apix", "x", "a%20b")
ODD_SEGMENTS = (
    *("", ".", "..", "%2e%2E", "..;", ";x", "admin;x", "admin%3Bx", "ADMIN", "Open", "%61dmin"),
    *("admin%2Fopen", "%2f", "..%2f", "admin\\x", "%5c", "100%", "%00", "%6fpen", "admin#x"),
)
PROXIES, OFFICE = ip_network("127.0.9.0/24"), ip_network("127.0.7.0/24")
ADDRESSES = ("127.0.7.1", "127.0.8.1", "127.0.9.1", "127.0.9.2")
ANN = f"Basic {base64.b64encode(b'ann:secret').decode()}"


@dataclass(frozen=True)
class Request:
    host: str
    path: str
    query: str
    source: str
    headers: dict


@pytest.mark.parametrize("seed", range(4))
async def test_haproxy_agrees_with_the_model(edge, seed):
    random = Random(seed)
    routes = _routes(random)
    declaration = web(*routes, trusted_proxies=[str(PROXIES)])
    seen = set()

    async with edge_network.tasks(FIRST):
        assert await apply(edge, declaration, {"staff": b"ann:secret"}) == {}
        for request in (_request(random) for _ in range(REQUESTS)):
            target = request.path + request.query
            options = {"headers": request.headers, "source": request.source, "method": "POST"}
            answer = await ask(request.host, target, **options)
            seen.add(answer.status)

            if _is_unambiguous(routes, request):
                assert _observed(answer) == _expected(routes, request), f"{routes} {request}"
            elif answer.status == 200:
                assert not _bypassed(routes, request, answer.heard), f"{routes} {request}"

    assert seen >= {200, 400, 401, 403}, "the seed exercises each decision"


def _routes(random):
    addresses = [(host, path) for host in ROUTE_HOSTS for path in ROUTE_PATHS]
    rules = ({}, {}, {"allow": [str(OFFICE)]}, {"users_secret": "staff"})
    return [
        {"host": host, "path": path, "tls": "off", "strip_path": random.random() < 0.3}
        | {"request_headers": {"X-Route": str(number)}, **random.choice(rules)}
        | {"subpaths_only": path != "/" and number % 3 == 0}
        for number, (host, path) in enumerate(random.sample(addresses, 12))
    ]


def _request(random):
    segments = PLAIN_SEGMENTS + random.choice(((), ODD_SEGMENTS))
    start = random.choice(ROUTE_PATHS).rstrip("/") if random.random() < 0.5 else ""
    path = start + "".join(f"/{s}" for s in random.choices(segments, k=random.randrange(4)))
    hops = random.choices((*ADDRESSES, "unknown"), k=random.randint(1, 3))
    headers = {
        "Authorization": random.choice((ANN, ANN.replace("Basic", "bASIC"), "Basic eDp5")),
        "X-Forwarded-For": ", ".join(hops),
        "X-Forwarded-Proto": random.choice(("https", "http", "ftp")),
        "X-Forwarded-Host": "forged.example",
        "X-Forwarded-Port": "8443",
        "X-Route": "forged",
    }
    host = random.choice(SPELLINGS).format(random.choice(HOSTS))
    return Request(
        host=host.upper() if random.random() < 0.2 else host,
        path=path or "/",
        query=random.choice(("", "?a=1", "?q=100%", "?next=/admin/../x")),
        source=random.choice(ADDRESSES),
        headers={name: value for name, value in headers.items() if random.random() < 0.6},
    )


def _host(request):
    found = re.fullmatch(r"([a-z0-9.]+?)\.?(:\d+)?", request.host.lower())
    return found and found[1]


def _route(routes, host, path):
    for pattern in (host, f"*.{host.partition('.')[2]}", "*"):
        matching = [
            route
            for route in routes
            if route["host"] == pattern
            and f"{path}/".startswith(f"{route['path'].rstrip('/')}/")
            and not (route["subpaths_only"] and path == route["path"])
        ]
        if matching:
            return max(matching, key=lambda route: len(route["path"]))
    return None


def _client(request):
    client = request.source
    for hop in reversed(request.headers.get("X-Forwarded-For", "unknown").split(", ")):
        if ip_address(client) not in PROXIES or hop == "unknown":
            break
        client = hop
    return client


def _decision(route, request):
    if route is None:
        return 404
    if "allow" in route and ip_address(_client(request)) not in OFFICE:
        return 403
    if "users_secret" in route and request.headers.get("Authorization", "")[5:] != ANN[5:]:
        return 401
    return 200


def _expected(routes, request):
    if not (host := _host(request)):
        return 400, None
    route = _route(routes, host, request.path)
    if (status := _decision(route, request)) != 200:
        return status, None
    prefix = route["path"].rstrip("/") if route["strip_path"] else ""
    is_proxy = ip_address(request.source) in PROXIES
    is_https = is_proxy and request.headers.get("X-Forwarded-Proto") == "https"
    headers = {
        "x-route": route["request_headers"]["X-Route"],
        "x-forwarded-for": _client(request),
        "x-forwarded-host": request.host,
        "x-forwarded-proto": "https" if is_https else "http",
        "x-forwarded-port": is_proxy and request.headers.get("X-Forwarded-Port"),
        "x-forwarded-prefix": prefix,
        "x-real-ip": _client(request),
    }
    path = (request.path.removeprefix(prefix) or "/") + request.query
    return 200, (path, {name: value for name, value in headers.items() if value})


def _observed(answer):
    if answer.status != 200:
        return answer.status, None
    headers = {name: value for name, value in answer.heard["headers"].items() if name[:2] == "x-"}
    return 200, (answer.heard["path"], headers)


def _readings(path):
    """Returns the ways that applications may interpret a path, by applying any steps in any
    order.
    """
    steps = (
        unquote,
        lambda text: text.lower().replace("\\", "/"),
        lambda text: re.sub(";[^/]*|[#\0].*", "", text),
        lambda text: re.sub("/+", "/", text),
        # Routes tell `/a/` from `/a`, so the final slash stays.
        lambda text: (
            posixpath.normpath(text).rstrip("/") + "/" * bool(re.search(r"/\.{0,2}$", text))
        ),
    )
    found = {path}
    for order in permutations(steps):
        text = path
        for step in order:
            text = step(text)
            found.add(text.replace(" ", "%20"))  # Routes store the encoded form.
    return found


def _is_unambiguous(routes, request):
    host = _host(request)
    if not host:
        return True
    readings = _readings(request.path)
    if any(
        re.search(r"[#\0]|/\.\.?(/|$)|;.*(%2f|%5c|\\)", each, re.IGNORECASE) for each in readings
    ):
        return False
    literal = _route(routes, host, request.path)
    return all(_route(routes, host, each) is literal for each in readings)


def _bypassed(routes, request, heard):
    """Returns a reading of the forwarded path whose route would have rejected the request."""
    path = heard["headers"].get("x-forwarded-prefix", "") + heard["path"].partition("?")[0]
    host = _host(request)
    return [
        reading
        for reading in _readings(path)
        if _decision(_route(routes, host, reading), request) in (401, 403)
    ]
