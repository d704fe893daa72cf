"""Renders the global and defaults sections of HAProxy's configuration.

They are tested with HAProxy 2.6 and 3.0. docs/internals/design/ingress.md explains the settings.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from warren.config import EDGE_USER
from warren.drivers.edge import replies, scripts
from warren.drivers.haproxy import workarounds
from warren.drivers.haproxy.syntax import section
from warren.model.ingress import ProxyConfig, Site

_OVERSIZE_FACTOR = 1.25
"""The ratio of the buffer size to the header limit. A request between the two sizes gets 431.
HAProxy itself rejects a larger one, with a stream reset or a 400 page that cannot be replaced.
Larger buffers cost CPU time, because HAProxy copies the entire buffer of each request that it may
have to retry.
"""
_REWRITE_ROOM = 1024
"""The buffer space for the headers that are added to every request."""
_IDENTITY_ROOM = 8192
"""The buffer space for a client certificate, or for headers from the authentication service."""
_HEADER_OVERHEAD = 16
_HEADER_COUNT_MAX = 256

_CHECKS = (
    "check inter 60s fastinter 2s downinter 3s rise 2 fall 1000000"
    " observe {layer} error-limit 5 on-error mark-down"
)
"""The server check options. Warren decides which tasks are servers. HAProxy only detects a failing
one sooner, and restores it when its port accepts connections again.
"""
_CIPHERS = (
    "ECDHE-ECDSA-AES128-GCM-SHA256:ECDHE-RSA-AES128-GCM-SHA256:"
    "ECDHE-ECDSA-AES256-GCM-SHA384:ECDHE-RSA-AES256-GCM-SHA384:"
    "ECDHE-ECDSA-CHACHA20-POLY1305:ECDHE-RSA-CHACHA20-POLY1305"
)
_CIPHERSUITES = "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256"
_CONNECTIONS = (
    "timeout connect 1s",
    "timeout client 60s",
    "timeout server 60s",
    "timeout tunnel 1h",
    "timeout queue 10s",
    "option clitcpka",
    "option srvtcpka",
    "option redispatch 1",
    "retries 3",
)


@dataclass(frozen=True, slots=True, kw_only=True)
class HostSettings:
    """The host-specific settings of HAProxy."""

    run_dir: str
    """The directory for sockets."""
    user: str = EDGE_USER
    """The user that worker processes run as. If empty, they keep running as root."""
    ipv6: bool = True
    files_max: int = 200_000
    """The file descriptor limit, capped by the host's limit. Each request needs two."""

    def addresses(self, port: int) -> str:
        """Returns the addresses for one `bind` line, as each line loads all certificates again."""
        return f":{port},[::]:{port} v6only" if self.ipv6 else f":{port}"


def head(host_settings: HostSettings, config: ProxyConfig) -> str:
    """Returns the sections that precede the frontends."""
    text = "# Written by warren-worker at each change: what is changed here is lost.\n"
    text += section("global", _global(host_settings, config))
    text += workarounds.sections(per_thread=True)
    if any(site.route.route.rate_limit for site in config.sites.values()):
        # A new process receives the clients' request counts from the old one.
        text += section(
            "peers reloads", (f"bind abns@{host_settings.run_dir}/peers", "server warren")
        )
    checks = f"default-server {_CHECKS.format(layer='layer4')}"
    text += section("defaults tcp", ("mode tcp", *_CONNECTIONS, "timeout client-fin 30s", checks))
    return text + section("defaults http", _http_defaults(config))


def upstream_errors(pages: replies.Pages) -> Iterator[str]:
    """Sets the error responses for requests that no task responded to."""
    texts = {
        502: "The service gave no valid answer: it closed the connection, or its headers are"
        " larger than ingress.max_header_size.",
        503: "No task of this service answers.",
        504: "The service did not answer in time.",
    }
    return (f"http-error {replies.reply(status, text, pages)}" for status, text in texts.items())


def _global(host_settings: HostSettings, config: ProxyConfig) -> Iterator[str]:
    reserve = _REWRITE_ROOM + max(map(_added_bytes, config.sites.values()), default=0)
    yield "default-path config"
    yield "expose-experimental-directives"
    if host_settings.user:
        yield f"user {host_settings.user}"
        yield f"group {host_settings.user}"
    yield (
        f"stats socket {host_settings.run_dir}/admin.sock mode 600 level admin expose-fd listeners"
    )
    yield "localpeer warren"
    yield f"fd-hard-limit {host_settings.files_max}"
    # HAProxy reserves at most half of a buffer.
    usable = max(round(config.settings.header_limit * _OVERSIZE_FACTOR), reserve)
    yield f"tune.bufsize {usable + reserve}"
    yield f"tune.maxrewrite {reserve}"
    yield f"tune.http.maxhdr {_HEADER_COUNT_MAX}"
    yield f"ssl-default-bind-ciphers {_CIPHERS}"
    yield f"ssl-default-bind-ciphersuites {_CIPHERSUITES}"
    yield "ssl-default-bind-options ssl-min-ver TLSv1.2 no-tls-tickets"
    if len({site.route.route.client_ca_secret for site in config.sites.values()} - {""}) > 1:
        # TLS 1.3 can resume a session with another SNI, which would skip the other host's CA.
        yield "tune.ssl.cachesize 0"
    yield from scripts.directives(config)


def _added_bytes(site: Site) -> int:
    """Returns the buffer space that the route's rules need for a request or a response."""
    route = site.route.route
    identities = bool(route.client_ca_secret) + bool(route.forward_auth)
    headers = max(_size(route.request_headers), _size(route.response_headers))
    return headers + identities * _IDENTITY_ROOM + (len(route.path) if route.strip_path else 0)


def _size(headers: Mapping[str, str | None]) -> int:
    return sum(len(f"{n}{value or ''}".encode()) + _HEADER_OVERHEAD for n, value in headers.items())


def _http_defaults(config: ProxyConfig) -> Iterator[str]:
    settings = config.settings
    yield "mode http"
    yield from _CONNECTIONS
    yield "timeout http-request 10s"
    yield "timeout http-keep-alive 15s"
    yield "option idle-close-on-response"
    if not settings.allow_underscores:
        yield "option http-restrict-req-hdr-names delete"
    yield "retry-on conn-failure empty-response"
    yield f"default-server {_CHECKS.format(layer='layer7')}"
    yield from upstream_errors(settings.error_pages)
