"""Routes: which requests from outside the cluster reach which service, by host and path.

A route stands in its service (`routes`), or is an object of its own (`NamedRoute`), which may also
redirect. Users write both; the edge nodes (`NodeSpec.edge`) serve them.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from enum import Enum
from typing import Annotated

from warren.model import web_addresses
from warren.model.constraints import (
    DNS_LABEL,
    DNS_NAME,
    HEADER_VALUE,
    ONE_LINE,
    MaxSize,
    Network,
    OrNothing,
    Pattern,
    Range,
    WebHost,
    WebPath,
    WebToken,
    WebUrl,
)
from warren.model.meanings import Meaning
from warren.model.provenance import Provenance
from warren.model.units import Bytes

_HeaderValue = Annotated[str | None, OrNothing(HEADER_VALUE)]
Headers = Mapping[Annotated[str, WebToken("header")], _HeaderValue]
"""By name; None removes one."""
ResponseHeaders = Mapping[Annotated[str, WebToken("response header")], _HeaderValue]
ErrorPage = Annotated[str, MaxSize(16 * 1024)]
"""An HTML document. It must fit into one HAProxy buffer."""
_ErrorStatus = Annotated[
    str, Pattern("403|413|429|502|503|504", "one of the statuses 403, 413, 429, 502, 503 and 504")
]
_SECRET_NAME = OrNothing(DNS_LABEL)
_NO_LIMIT = Bytes(0)


class RouteTls(Enum):
    """AUTO: HTTPS with a certificate that the cluster orders and renews; HTTP is redirected.
    OFF: HTTP alone. PASSTHROUGH: tasks terminate TLS; edge nodes route by SNI."""

    AUTO = "auto"
    OFF = "off"
    PASSTHROUGH = "passthrough"


class RouteProtocol(Enum):
    """The protocol to tasks: HTTP/1.1, HTTP/2 without TLS (gRPC), or either of them over TLS."""

    HTTP = "http"
    H2 = "h2"
    HTTPS = "https"


class ProxyProtocol(Enum):
    """The version of the PROXY protocol header that precedes each connection to a task."""

    NONE = "none"
    V1 = "v1"
    V2 = "v2"


class RouteAffinity(Enum):
    """COOKIE: a client stays with its task for as long as that is there."""

    NONE = "none"
    COOKIE = "cookie"


@dataclass(frozen=True, slots=True, kw_only=True)
class RateLimit:
    """Most requests of one client address in a period; more are answered with 429."""

    requests: Annotated[
        int, Range(1, 1_000_000), Meaning("most that one client may send in the period")
    ]
    per: Annotated[timedelta, Meaning("the period")] = timedelta(seconds=10)


@dataclass(frozen=True, slots=True, kw_only=True)
class ForwardAuth:
    """A service that decides on each request before the route's own service receives it."""

    service: Annotated[str, DNS_LABEL, Meaning("the service that authenticates requests")]
    port: Annotated[int, Range(1, 65535), Meaning("the target port of that service")]
    path: Annotated[
        str,
        Pattern(r"/[!-\"$-~]*", "a path with an optional query, such as /oauth2/auth"),
        Meaning("the path, with an optional query, that is requested with GET"),
    ] = "/"
    headers: Annotated[
        tuple[Annotated[str, WebToken("header")], ...],
        Meaning("headers that are copied from its response to the request"),
    ] = ()
    sign_in: Annotated[
        str,
        Pattern(r"((/|https?://)[!-\"$-~]*)?", "a path or a URL, such as /oauth2/start"),
        Meaning("where clients are redirected after a 401, with the original URL in rd"),
    ] = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Hsts:
    """The Strict-Transport-Security header of HTTPS responses."""

    max_age: Annotated[timedelta, Meaning("how long browsers use HTTPS only, such as 365d")]
    include_subdomains: Annotated[bool, Meaning("apply it to all names below the host")] = False
    preload: Annotated[bool, Meaning("consent to the browsers' preload list")] = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Route:
    """Requests for one host, from one path on, and how they are passed to the service."""

    host: Annotated[
        str,
        WebHost(),
        Meaning("a name; *. and a name for all names right below it; or * for any other host"),
    ]
    path: Annotated[str, WebPath(), Meaning("whole segments; the longest that fits wins")] = "/"
    strip_path: Annotated[bool, Meaning("take the path off before the task sees the request")] = (
        False
    )
    port: Annotated[
        str, ONE_LINE, Meaning("name or target of the service's port; by default the first of TCP")
    ] = ""
    tls: Annotated[
        RouteTls,
        Meaning(
            "auto: HTTPS with an automatic certificate; off: HTTP only; passthrough: TLS in tasks"
        ),
    ] = RouteTls.AUTO
    tls_secret: Annotated[
        str,
        _SECRET_NAME,
        Meaning("the secret that holds a certificate of one's own and its key, as PEM"),
    ] = ""
    protocol: Annotated[
        RouteProtocol, Meaning("what tasks speak: http, https, or h2 as gRPC needs it")
    ] = RouteProtocol.HTTP
    allow: Annotated[
        tuple[Annotated[str, Network(ipv6=True)], ...],
        Meaning("IPv4 and IPv6 networks whose clients are answered; by default all"),
    ] = ()
    users_secret: Annotated[
        str,
        _SECRET_NAME,
        Meaning("the secret with lines user:password, or user:hash with bcrypt or SHA-crypt"),
    ] = ""
    rate_limit: Annotated[RateLimit | None, Meaning("most requests of each client")] = None
    affinity: Annotated[RouteAffinity, Meaning("cookie: a client stays with its task")] = (
        RouteAffinity.NONE
    )
    max_requests: Annotated[
        int,
        Range(0, 100_000),
        Meaning("most that a task gets at once from each edge node; more wait 10 s; 0: all"),
    ] = 0
    timeout: Annotated[
        timedelta, Meaning("how long client and task may be silent, not how long a request lasts")
    ] = timedelta(seconds=60)
    request_headers: Annotated[Headers, Meaning("set for the task, by name; null removes one")] = (
        field(default_factory=dict)
    )
    response_headers: Annotated[
        ResponseHeaders, Meaning("set for the client, by name; null removes one")
    ] = field(default_factory=dict)
    maintenance: Annotated[bool, Meaning("answer 503 with a page instead of the service")] = False
    default_certificate: Annotated[
        bool, Meaning("serve this route's certificate to clients without SNI or with another name")
    ] = False
    client_ca_secret: Annotated[
        str,
        _SECRET_NAME,
        Meaning("the secret with the CA, as PEM, of required client certificates"),
    ] = ""
    forward_auth: Annotated[
        ForwardAuth | None, Meaning("a service that authenticates each request")
    ] = None
    allow_preflight: Annotated[
        bool, Meaning("pass CORS preflight requests to the task without authentication")
    ] = False
    task_ca_secret: Annotated[
        str,
        _SECRET_NAME,
        Meaning("with protocol https, the secret with the CA, as PEM, that verifies tasks"),
    ] = ""
    task_server_name: Annotated[
        str,
        OrNothing(DNS_NAME),
        Meaning("with protocol https, the name in tasks' certificates; by default the host"),
    ] = ""
    proxy_protocol: Annotated[
        ProxyProtocol, Meaning("send a PROXY protocol header of this version to tasks")
    ] = ProxyProtocol.NONE
    max_body_size: Annotated[
        Bytes, Meaning("the largest request body; larger ones get 413; 0: no limit")
    ] = _NO_LIMIT
    compression: Annotated[bool, Meaning("compress text responses with gzip")] = False
    hsts: Annotated[Hsts | None, Meaning("send Strict-Transport-Security over HTTPS")] = None
    error_pages: Annotated[
        Mapping[_ErrorStatus, ErrorPage],
        Meaning("HTML by status (403, 413, 429, 502, 503, 504) for errors of the edge node"),
    ] = field(default_factory=dict)

    def __post_init__(self) -> None:
        """However host and path were written, they are stored in one way, and compared by it."""
        object.__setattr__(self, "host", web_addresses.clean_host(self.host))
        object.__setattr__(self, "path", web_addresses.clean_path(self.path or "/"))

    @property
    def address(self) -> str:
        """What one route alone may have: `shop.example/api`."""
        return f"{self.host}{self.path}"

    @property
    def terminates_tls(self) -> bool:
        """Whether edge nodes need a certificate for the route."""
        return self.tls is RouteTls.AUTO

    @property
    def is_restricted(self) -> bool:
        """Whether the route has an access rule."""
        return bool(self.allow or self.users_secret or self.forward_auth or self.client_ca_secret)

    @property
    def ca_secrets(self) -> tuple[str, ...]:
        """The names of the secrets with CA certificates that the route uses."""
        return tuple(filter(None, (self.client_ca_secret, self.task_ca_secret)))

    @property
    def needs_current_worker(self) -> bool:
        """Whether a worker that ignores the newer options would serve the route unsafely."""
        return (
            bool(self.forward_auth or self.client_ca_secret)
            or self.tls is RouteTls.PASSTHROUGH
            or self.protocol is RouteProtocol.HTTPS
            or self.proxy_protocol is not ProxyProtocol.NONE
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class NamedRoute(Route):
    """A route that is an object of its own: to a service, or away with a redirect."""

    name: Annotated[str, DNS_LABEL]
    service: Annotated[str, OrNothing(DNS_LABEL), Meaning("that answers")] = ""
    redirect: Annotated[
        str,
        OrNothing(WebUrl()),
        Meaning("the address that clients are sent to instead, path and query kept"),
    ] = ""
    labels: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True, kw_only=True)
class StoredRoute:
    """A route that is an object of its own, as it is stored. `spec` by users."""

    spec: NamedRoute
    version: int
    """Log index of the last change: what `expected_version` is compared with."""
    created_at: datetime
    updated_at: datetime
    provenance: Provenance | None = None
