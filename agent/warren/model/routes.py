"""Defines routes, which map external requests to services by host and path.

A route is declared in its service (`routes`) or as a standalone object (`NamedRoute`), which can
also redirect. Users write both kinds, and ingress nodes (`NodeSpec.edge`) serve them.
"""

from collections.abc import Mapping
from dataclasses import field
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
from warren.model.field_docs import FieldDoc
from warren.model.provenance import Provenance
from warren.model.records import dataclass
from warren.model.units import Bytes

_HeaderValue = Annotated[str | None, OrNothing(HEADER_VALUE)]
Headers = Mapping[Annotated[str, WebToken("header")], _HeaderValue]
"""The header values by name. None removes a header."""
ResponseHeaders = Mapping[Annotated[str, WebToken("response header")], _HeaderValue]
ErrorPage = Annotated[str, MaxSize(16 * 1024)]
"""An HTML document. It must fit into one HAProxy buffer."""
_ErrorStatus = Annotated[
    str, Pattern("403|413|429|502|503|504", "one of the statuses 403, 413, 429, 502, 503 and 504")
]
_SECRET_NAME = OrNothing(DNS_LABEL)
_NO_LIMIT = Bytes(0)


class RouteTls(Enum):
    """The TLS mode of a route.

    AUTO serves HTTPS with a certificate that the cluster orders and renews, and redirects HTTP. OFF
    serves only HTTP. With PASSTHROUGH, tasks terminate TLS and ingress nodes route by SNI.
    """

    AUTO = "auto"
    OFF = "off"
    PASSTHROUGH = "passthrough"


class PathMatch(Enum):
    """How a route's path is compared. For `/a`, SEGMENTS also matches `/a/b`, and PREFIX `/ab`."""

    SEGMENTS = "segments"
    PREFIX = "prefix"
    EXACT = "exact"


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
    """The session affinity. With COOKIE, a client sticks to its task for as long as the task
    exists.
    """

    NONE = "none"
    COOKIE = "cookie"


@dataclass(frozen=True, slots=True, kw_only=True)
class RateLimit:
    """The maximum number of requests per client address in a period. Further requests get 429."""

    requests: Annotated[
        int,
        Range(1, 1_000_000),
        FieldDoc("maximum number of requests from one client in the period"),
    ]
    per: Annotated[timedelta, FieldDoc("length of the period")] = timedelta(seconds=10)


@dataclass(frozen=True, slots=True, kw_only=True)
class ForwardAuth:
    """A service that authorizes each request before the route's own service receives it."""

    service: Annotated[str, DNS_LABEL, FieldDoc("service that authenticates requests")]
    port: Annotated[int, Range(1, 65535), FieldDoc("target port of the authentication service")]
    path: Annotated[
        str,
        Pattern(r"/[!-\"$-~]*", "a path with an optional query, such as /oauth2/auth"),
        FieldDoc("path, with an optional query, to request with GET"),
    ] = "/"
    headers: Annotated[
        tuple[Annotated[str, WebToken("header")], ...],
        FieldDoc("headers to copy from the authentication response to the request"),
    ] = ()
    sign_in: Annotated[
        str,
        Pattern(r"((/|https?://)[!-\"$-~]*)?", "a path or a URL, such as /oauth2/start"),
        FieldDoc(
            "path or URL to redirect clients to after a 401, with the original URL in the rd "
            "parameter"
        ),
    ] = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Hsts:
    """The Strict-Transport-Security header of HTTPS responses."""

    max_age: Annotated[timedelta, FieldDoc("how long browsers must use only HTTPS, such as 365d")]
    include_subdomains: Annotated[
        bool, FieldDoc("apply the policy to all subdomains of the host")
    ] = False
    preload: Annotated[bool, FieldDoc("allow inclusion in the browsers' preload list")] = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Route:
    """A rule that matches requests by host and path prefix, with the options for forwarding
    them.
    """

    host: Annotated[
        str,
        WebHost(),
        FieldDoc(
            "host name, a wildcard (*. and a domain) for its direct subdomains, or * for any "
            "other host"
        ),
    ]
    path: Annotated[
        str, WebPath(), FieldDoc("path prefix, matched by whole segments; the longest match wins")
    ] = "/"
    strip_path: Annotated[
        bool, FieldDoc("remove the path prefix before forwarding the request to the task")
    ] = False
    port: Annotated[
        str,
        ONE_LINE,
        FieldDoc("name or target of the service's port; defaults to the first TCP port"),
    ] = ""
    tls: Annotated[
        RouteTls,
        FieldDoc(
            "TLS mode: HTTPS with an automatic certificate (auto), HTTP only (off), or TLS "
            "terminated by the tasks (passthrough)"
        ),
    ] = RouteTls.AUTO
    tls_secret: Annotated[
        str,
        _SECRET_NAME,
        FieldDoc("secret that contains your own certificate and its key, in PEM format"),
    ] = ""
    protocol: Annotated[
        RouteProtocol, FieldDoc("protocol to the tasks: http, https, or h2 for gRPC")
    ] = RouteProtocol.HTTP
    allow: Annotated[
        tuple[Annotated[str, Network(ipv6=True)], ...],
        FieldDoc("IPv4 and IPv6 networks that may use the route; defaults to all"),
    ] = ()
    users_secret: Annotated[
        str,
        _SECRET_NAME,
        FieldDoc(
            "secret with basic auth users, one user:password or user:hash (bcrypt or SHA-crypt) "
            "per line"
        ),
    ] = ""
    rate_limit: Annotated[
        RateLimit | None, FieldDoc("limit on the request rate of each client")
    ] = None
    affinity: Annotated[
        RouteAffinity,
        FieldDoc("sticky sessions: with cookie, a client keeps reaching the same task"),
    ] = RouteAffinity.NONE
    max_requests: Annotated[
        int,
        Range(0, 100_000),
        FieldDoc(
            "maximum concurrent requests to a task from each ingress node; further requests "
            "queue for up to 10 s; 0 means no limit"
        ),
    ] = 0
    timeout: Annotated[
        timedelta,
        FieldDoc(
            "idle timeout for the client and the task; it does not limit the duration of a request"
        ),
    ] = timedelta(seconds=60)
    request_headers: Annotated[
        Headers, FieldDoc("headers to set on requests to the task, by name; null removes a header")
    ] = field(default_factory=dict)
    response_headers: Annotated[
        ResponseHeaders,
        FieldDoc("headers to set on responses to the client, by name; null removes a header"),
    ] = field(default_factory=dict)
    maintenance: Annotated[
        bool, FieldDoc("return a 503 maintenance page instead of forwarding to the service")
    ] = False
    default_certificate: Annotated[
        bool,
        FieldDoc(
            "serve this route's certificate to clients without SNI or with an unknown host name"
        ),
    ] = False
    client_ca_secret: Annotated[
        str,
        _SECRET_NAME,
        FieldDoc("require client certificates signed by the PEM CA in this secret"),
    ] = ""
    forward_auth: Annotated[
        ForwardAuth | None, FieldDoc("service that authenticates each request")
    ] = None
    allow_preflight: Annotated[
        bool, FieldDoc("forward CORS preflight requests to the task without authentication")
    ] = False
    task_ca_secret: Annotated[
        str,
        _SECRET_NAME,
        FieldDoc(
            "secret with the PEM CA that verifies the tasks' certificates, for protocol https"
        ),
    ] = ""
    task_server_name: Annotated[
        str,
        OrNothing(DNS_NAME),
        FieldDoc(
            "name expected in the tasks' certificates, for protocol https; defaults to the host"
        ),
    ] = ""
    proxy_protocol: Annotated[
        ProxyProtocol, FieldDoc("send a PROXY protocol header of this version to tasks")
    ] = ProxyProtocol.NONE
    max_body_size: Annotated[
        Bytes, FieldDoc("maximum size of a request body; larger requests get 413; 0 means no limit")
    ] = _NO_LIMIT
    compression: Annotated[bool, FieldDoc("compress text responses with gzip")] = False
    hsts: Annotated[Hsts | None, FieldDoc("send Strict-Transport-Security over HTTPS")] = None
    error_pages: Annotated[
        Mapping[_ErrorStatus, ErrorPage],
        FieldDoc(
            "HTML pages for errors from the ingress proxy, by status code (403, 413, 429, 502, "
            "503, 504)"
        ),
    ] = field(default_factory=dict)
    path_match: Annotated[
        PathMatch,
        FieldDoc(
            "how path is compared: by whole segments, as a prefix that may end within a segment, "
            "or as the exact path"
        ),
    ] = PathMatch.SEGMENTS
    tls_export_to: Annotated[
        tuple[Annotated[str, DNS_LABEL], ...],
        FieldDoc("peered clusters that may import the certificate that this cluster orders"),
    ] = ()
    tls_from: Annotated[
        str,
        OrNothing(DNS_LABEL),
        FieldDoc(
            "peered cluster that orders the host's certificate; this cluster imports it, and "
            "answers that cluster's ACME challenges for the host"
        ),
    ] = ""
    subpaths_only: Annotated[
        bool, FieldDoc("match only the paths below path, such as /a/ and /a/b, but not /a itself")
    ] = False

    def __post_init__(self) -> None:
        """Normalizes the host and path, so that they are stored and compared in one form."""
        object.__setattr__(self, "host", web_addresses.clean_host(self.host))
        object.__setattr__(self, "path", web_addresses.clean_path(self.path or "/"))

    @property
    def address(self) -> str:
        """The host and path, such as `shop.example/api`, which are unique in the cluster."""
        return f"{self.host}:443" if self.takes_other_tls else f"{self.host}{self.path}"

    @property
    def prefixes(self) -> tuple[str, ...]:
        """The texts that the route's paths start with, once `PATH_END` is appended to them."""
        if self.path_match is PathMatch.EXACT:
            return (self.path + web_addresses.PATH_END,)
        if self.path_match is PathMatch.PREFIX and self.path != "/":
            return (self.path,)
        return (
            (f"{self.path}/",) if self.subpaths_only else web_addresses.segment_prefixes(self.path)
        )

    @property
    def auth_services(self) -> tuple[str, ...]:
        """The service that authenticates the route's requests, if there is one."""
        return () if self.forward_auth is None else (self.forward_auth.service,)

    @property
    def takes_other_tls(self) -> bool:
        """True for the catch-all passthrough route, which leaves plain HTTP to other routes."""
        return self.tls is RouteTls.PASSTHROUGH and self.host == web_addresses.ANY_HOST

    @property
    def tls_hosts(self) -> tuple[str, ...]:
        """The hosts whose TLS handshake the route can affect. A default certificate affects `*`."""
        return (self.host, web_addresses.ANY_HOST) if self.default_certificate else (self.host,)

    @property
    def terminates_tls(self) -> bool:
        """True if ingress nodes need a certificate for the route."""
        return self.tls is RouteTls.AUTO

    @property
    def is_restricted(self) -> bool:
        """True if the route has an access rule."""
        return bool(self.allow or self.users_secret or self.forward_auth or self.client_ca_secret)

    @property
    def ca_secrets(self) -> tuple[str, ...]:
        """The names of the secrets with CA certificates that the route uses."""
        return tuple(filter(None, (self.client_ca_secret, self.task_ca_secret)))

    @property
    def needs_current_worker(self) -> bool:
        """True if a worker that ignores the newer options would serve the route unsafely."""
        return (
            bool(self.forward_auth or self.client_ca_secret or self.subpaths_only)
            or self.path_match is not PathMatch.SEGMENTS
            or self.tls is RouteTls.PASSTHROUGH
            or self.protocol is RouteProtocol.HTTPS
            or self.proxy_protocol is not ProxyProtocol.NONE
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class NamedRoute(Route):
    """A standalone route, which forwards to a service or redirects."""

    name: Annotated[str, DNS_LABEL]
    service: Annotated[
        str, OrNothing(DNS_LABEL), FieldDoc("service that receives the requests")
    ] = ""
    redirect: Annotated[
        str,
        OrNothing(WebUrl()),
        FieldDoc("URL to redirect clients to instead; the path and query are preserved"),
    ] = ""
    labels: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True, kw_only=True)
class StoredRoute:
    """A standalone route as it is stored. Users write `spec`."""

    spec: NamedRoute
    version: int
    """The log index of the last change, which `expected_version` is compared with."""
    created_at: datetime
    updated_at: datetime
    provenance: Provenance | None = None
