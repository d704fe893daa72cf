"""Renders the HTTP frontend, which routes a request to the backend of a site.

Every rule here runs for every request, so rules that no route needs are omitted.
"""

import re
from collections.abc import Iterator

from warren.drivers.edge import clients, logs, passthrough, replies, rollouts, tls, well_known
from warren.drivers.edge.routing import PASSTHROUGH, UNSERVED, Routing
from warren.drivers.edge.settings import HostSettings
from warren.drivers.haproxy.syntax import section
from warren.model.ingress import ProxyConfig
from warren.model.units import format_bytes

_THUMBPRINT = re.compile(r"[A-Za-z0-9_-]+")
_HOST = r"'^(?!.{261})(|([\w-]+\.)*[\w-]+\.?|\[[0-9A-Fa-f:.]+\])(:\d*)?$'"
"""The pattern for a host name or address with an optional port. HAProxy 2.6 accepts any text, and a
slash would become part of the path in the route lookup.
"""
_CLIENT_MS = 60_000
_RETRY_BUDGET = (
    "http-request track-sc1 var(txn.to) table retries",
    "http-request disable-l7-retry unless METH_GET",
    "http-request set-var(txn.requests) sc_http_req_rate(1) if { sc_http_fail_rate(1) gt 5 }",
    "http-request disable-l7-retry if { var(txn.requests) -m found }"
    " { sc_http_fail_rate(1),mul(5),sub(txn.requests) gt 0 }",
)
_RETRY_TABLE = (
    "stick-table type string len 128 size 20k expire 1m"
    " store http_req_rate(10s),http_fail_rate(10s)"
)


def sections(host_settings: HostSettings, config: ProxyConfig, routing: Routing) -> str:
    """Returns the frontends, and the backends that belong to no route."""
    text = section("backend retries", (_RETRY_TABLE,))
    text += section("frontend edge", _edge(host_settings, config, routing))
    unserved = "This route is not served: warren route ls shows why."
    text += section(
        f"backend {UNSERVED}", (replies.respond(503, unserved, config.settings.error_pages),)
    )
    text += well_known.readiness_backend()
    if passthrough.is_used(config):
        misdirected = "This host needs a TLS connection of its own, with its name in SNI."
        text += section(f"backend {PASSTHROUGH}", (replies.respond(421, misdirected, {}),))
        text += passthrough.sections(host_settings, config)
    return text


def _edge(host_settings: HostSettings, config: ProxyConfig, routing: Routing) -> Iterator[str]:
    yield f"bind {host_settings.addresses(80)}"
    address = f"{passthrough.RELAY} accept-proxy" if passthrough.is_used(config) else ""
    yield f"bind {address or host_settings.addresses(443)} {tls.bind_options(config)}"
    timeouts = (site.route.route.timeout.total_seconds() for site in config.sites.values())
    yield f"timeout client {max(_CLIENT_MS, round(1000 * max(timeouts, default=0)))}ms"
    yield from clients.proxy_protocol(config)
    yield from logs.request_log(config.settings)
    yield from _builtin_paths(config)
    yield from _validation(config)
    yield from clients.forwarded_headers(config)
    yield from routing.rules()
    yield well_known.SELECT_READINESS
    not_found = replies.respond(404, "No route leads here.", config.settings.error_pages)
    yield f"{not_found} if !{{ var(txn.to) -m found }}"
    yield "http-request set-var(txn.state) var(txn.to),map(states.map)"
    yield (
        r"http-request redirect location 'https://%[req.fhdr(host),regsub(:\d*$,)]%[pathq]'"
        " code 308 if !https { var(txn.state) -m beg secure }"
    )
    yield (
        f"{replies.respond(503, 'There is no certificate for this name yet.', {})}"
        " hdr Retry-After 10 if !https { var(txn.state) -m beg pending }"
    )
    yield from _RETRY_BUDGET
    yield from rollouts.backend_choice(config, is_http=True)


def _builtin_paths(config: ProxyConfig) -> Iterator[str]:
    """Responds to health checks, and to ACME challenges for any host."""
    if path := config.settings.health_path:
        yield f"http-request set-log-level silent if {{ path -m str {path} }}"
        yield f"{replies.respond(200, 'OK', {})} if {{ path -m str {path} }}"
    yield from well_known.peer_challenges(config)
    if _THUMBPRINT.fullmatch(config.thumbprint):
        yield (
            f"{well_known.challenge_response(config.thumbprint)} if {well_known.IS_CHALLENGE}"
            f"{passthrough.own_hosts_condition(config)}"
        )


def _validation(config: ProxyConfig) -> Iterator[str]:
    """Sets `txn.host`, and rejects requests with an invalid host or oversized headers."""
    limit = config.settings.header_limit
    yield "http-request set-var(txn.host) req.fhdr(host),field(1,:),rtrim(.),lower"
    invalid = replies.respond(400, "The Host header is not a name or an address.", {})
    yield f"{invalid} if !{{ req.fhdr(host) -m reg {_HOST} }} {{ req.fhdr(host) -m found }}"
    text = f"The request headers are larger than {format_bytes(limit)} (ingress.max_header_size)."
    yield f"{replies.respond(431, text, {})} if {{ req.hdrs,length gt {limit} }}"
