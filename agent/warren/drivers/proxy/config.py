"""Renders the HAProxy configuration of a task's proxy, for HAProxy 2.6 and 3.0 alike.

Endpoints, weights, callers and the certificate can change at runtime. Everything else is the
configuration's *structure*, and changes by a reload. A process knows the digest of its structure,
so that a new agent can adopt it. docs/internals/design/service-mesh.md explains the settings.
"""

import hashlib
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cache, lru_cache
from weakref import WeakValueDictionary

from warren.drivers.haproxy import sockets, tunnels, workarounds
from warren.drivers.haproxy.syntax import quote, section
from warren.drivers.haproxy.workarounds import BIND_THREADS
from warren.drivers.proxy import header_case, policies, servers
from warren.model.identities import TaskIdentity, proxy_domain
from warren.model.proxies import (
    CALLER_HEADER,
    HTTP2,
    INBOUND_PORT,
    AppProtocol,
    ProxySettings,
    TrafficPolicy,
)
from warren.model.proxy_plans import (
    ANY_CALLER,
    DesiredProxy,
    Listener,
    ProxyLayout,
    ProxyPlan,
    port_label,
)
from warren.model.services import Port

DIRECTORY = "/run/warren/proxy"
"""The directory in which the proxy's container finds its files and creates its sockets."""
CONFIG, CERTIFICATE, CA, CALLERS = "haproxy.cfg", "identity.pem", "ca.pem", "callers.acl"
STRUCTURE_VARIABLE, CERTIFICATE_VARIABLE = "proc.structure", "proc.certificate"
INBOUND = "inbound"
"""The name of the frontend that accepts mutual TLS."""
CONNECTIONS = "connections"
"""The stick table that counts the open connections, and those rejected in the last minute."""
OUTBOUND_RESERVE = 1000
"""The number of connections beyond `max_connections` that only the task's own calls can use."""
UID = 65006
"""The user and group of HAProxy's workers, which can neither read nor write the directory."""

_SPARE = 8
"""The connections that HAProxy accepts beyond the limits, in order to reject them."""
_TOTAL_VARIABLE = "proc.connections"
_CONNECTIONS_TABLE = "stick-table type integer size 1 store conn_cur,gpc0_rate(1m)"
_IS_FULL = f"{{ sc1_conn_cur,sub({_TOTAL_VARIABLE}) gt 0 }}"
_PORT_HEADER = "Warren-Port"
"""The request header that repeats the port of the TLS server name. HAProxy sends no server name if
it opens a connection to retry a request that failed on a reused one.
"""
_HEADER_BYTES = 23_552
"""The size limit for headers. HAProxy copies the whole buffer of each request that it may retry."""
_REWRITE_BYTES = 1024
_TLS_FILES = f"crt {CERTIFICATE} ca-file {CA} verify required"
_POOL = "pool-purge-delay 30s pool-low-conn 1000"
"""After a renewal, a server's pool is full of connections that are no longer used. Without
`pool-low-conn`, HAProxy would keep no new one until it has purged those.
"""
_NO_POOL = "pool-max-conn 0"
"""An HTTP/1 application may close an idle connection just as a request is sent on it. A client that
never reuses connections does not expect that, so only requests that are retried use idle ones.
"""
_TO_SUCCESSOR = ("http-reuse never", "retries 2")
"""A process that has just begun to stop can accept its own connection, and greet it with GOAWAY.
The request has not been sent at that point, so connecting again is safe for every method.
"""
_LOST_CALLERS = ("clitcpka-idle 15s", "clitcpka-intvl 5s", "clitcpka-cnt 9")
"""An application's own keepalives end at its proxy, which finds a lost caller in a minute."""
_CONNECTIONS = (
    "timeout connect 3s",
    # This is HAProxy's longest timeout. TCP keepalives detect a peer that is gone.
    *(f"timeout {each} 24d" for each in ("client", "server", "tunnel")),
    "option clitcpka",
    "option srvtcpka",
    "retries 0",
)
_HTTP_CLIENTS = (
    "timeout http-keep-alive 1h",
    # Without this, a reload closes idle connections just as their clients send a request.
    "option idle-close-on-response",
    "option h1-case-adjust-bogus-client",
)
_HTTP_SERVERS = ("option h1-case-adjust-bogus-server", "http-reuse always")
"""`option abortonclose` would drop a complete request whose client does not await the response."""


@dataclass(frozen=True, slots=True, weakref_slot=True, kw_only=True)
class Section:
    """The text for one listener, and the digest of its structure."""

    text: str
    structure: str


@dataclass(frozen=True, slots=True, kw_only=True)
class RenderedConfig:
    """The text of a configuration, and the digest of its structure."""

    text: str
    structure: str
    sections: tuple[Section, ...]
    """The sections of the listeners. Later calls of `render` reuse them while they are held."""


_sections: WeakValueDictionary[tuple[str, str, Listener], Section] = WeakValueDictionary()
"""The tasks of a service usually have equal sections, and few change at a time. A cache of fixed
size would fill up with outdated ones, because each endpoint change makes a new section.
"""


def render(desired: DesiredProxy, layout: ProxyLayout) -> RenderedConfig:
    """Renders the configuration that HAProxy reads at each start and reload."""
    plan, settings = desired.plan, desired.settings
    sizes = (
        *workarounds.threads(settings.threads),
        f"maxconn {total_connections(settings) + _SPARE}",
    )
    inbound = _inbound(replace(plan, callers=frozenset(), callees=()), settings)
    head = section("global", sizes) + _common() + inbound
    outbound = tuple(
        _shared_outbound(desired.cluster_id, servers.backend_name(name), listener)
        for name, listener in layout.items()
        if listener.local_port
    )
    # Replacing the CA through the runtime API crashes HAProxy, so it is part of the structure.
    fixed = (head, desired.identity.trusted_cas, *scripts().values())
    structure = _digest("".join((*fixed, *(each.structure for each in outbound))))
    variables = (
        f"set-var {_TOTAL_VARIABLE} int({total_connections(settings)})",
        f"set-var {STRUCTURE_VARIABLE} str({structure})",
        f"set-var {CERTIFICATE_VARIABLE} str({certificate_digest(desired.identity)})",
    )
    text = "".join((section("global", variables), head, *(each.text for each in outbound)))
    return RenderedConfig(text=text, structure=structure, sections=outbound)


def scripts() -> Mapping[str, str]:
    """Returns the scripts that the configuration loads, by file name."""
    return {**policies.files(), **workarounds.files(CONFIG)}


def total_connections(settings: ProxySettings) -> int:
    """Returns the limit for the inbound and outbound connections together."""
    return settings.max_connections + OUTBOUND_RESERVE


def certificate_digest(identity: TaskIdentity) -> str:
    """Returns the value of `CERTIFICATE_VARIABLE` in a process that uses this certificate."""
    return _digest(identity.certificate)


def certificate_file(identity: TaskIdentity) -> str:
    """Returns the certificate and its key without empty lines, which end a runtime command."""
    lines = (*identity.certificate.splitlines(), *identity.key.splitlines())
    return "".join(f"{line}\n" for line in lines if line)


def _digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:16]


@cache
def _common() -> str:
    lines = (
        "default-path config",
        f"uid {UID}",
        f"gid {UID}",
        f"stats socket {DIRECTORY}/{sockets.ADMIN} mode 600 level admin {BIND_THREADS}",
        f"tune.bufsize {_HEADER_BYTES + _REWRITE_BYTES}",
        f"tune.maxrewrite {_REWRITE_BYTES}",
        "tune.http.maxhdr 256",
        "tune.h2.max-concurrent-streams 1000",
        # By default, a busy proxy closes idle connections, and pays a handshake for each request.
        "tune.pool-low-fd-ratio 80",
        "tune.pool-high-fd-ratio 90",
        "tune.ssl.cachesize 0",
        "ssl-default-bind-options ssl-min-ver TLSv1.3 no-tls-tickets",
        "ssl-default-server-options ssl-min-ver TLSv1.3 no-tls-tickets",
        *header_case.directives(),
        *policies.global_lines(),
    )
    return (
        section("global", lines)
        + workarounds.sections(per_thread=False)
        + policies.sections()
        + section(f"backend {CONNECTIONS}", (_CONNECTIONS_TABLE,))
        + section("defaults tcp", ("mode tcp", *_CONNECTIONS))
        + section("defaults http", ("mode http", *_CONNECTIONS, *_HTTP_CLIENTS, *_HTTP_SERVERS))
    )


def _is_http(port: Port) -> bool:
    return port.app_protocol is not AppProtocol.TCP


def _defaults(port: Port) -> str:
    return "from http" if _is_http(port) else "from tcp"


def _protocol(port: Port) -> str:
    return " proto h2" if port.app_protocol in HTTP2 else ""


def _plaintext_pool(port: Port) -> str:
    return f" {_NO_POOL}" if port.app_protocol is AppProtocol.HTTP else ""


def _limit(is_full: str) -> Iterator[str]:
    """Rejects a connection at once. In the kernel's queue, it would wait without a reason."""
    yield f"tcp-request connection track-sc1 int(0) table {CONNECTIONS}"
    yield f"tcp-request connection sc-inc-gpc0(1) if {is_full}"
    yield f"tcp-request connection reject if {is_full}"


def _target(port: Port) -> str:
    """Returns the port of a server's address. Without one, HAProxy uses the called port."""
    return "" if port.target_end else f":{port.target}"


# ---------------------------------------------------------------- inbound


@lru_cache(256)
def _inbound(plan: ProxyPlan, settings: ProxySettings) -> str:
    ports, policy = plan.ports, plan.policy
    backends = (
        section(f"backend in.{port_label(port)} {_defaults(port)}", _application(port, policy))
        for port in ports
    )
    limit = _limit(f"{{ fe_conn gt {settings.max_connections} }} || {_IS_FULL}")
    lines = (*limit, *_inbound_frontend(plan))
    return section(f"frontend {INBOUND} from tcp", lines) + "".join(backends)


def _inbound_frontend(plan: ProxyPlan) -> Iterator[str]:
    service, ports = plan.service, plan.ports
    yield f"bind :{INBOUND_PORT} ssl {_TLS_FILES} {BIND_THREADS}"
    yield from _LOST_CALLERS
    yield "tcp-request session set-var(sess.caller) ssl_c_s_dn(CN)"
    yield "tcp-request session set-var(sess.expires) ssl_c_notafter"
    yield "tcp-request session set-var(sess.port) ssl_fc_sni,field(1,.),field(1,-)"
    yield f"acl allowed var(sess.caller) -m str -f {CALLERS}"
    yield f"acl allowed str({ANY_CALLER}) -m str -f {CALLERS}"
    for port in ports:
        if _is_http(port):
            # HAProxy detects HTTP/2, so the caller's idea of the protocol need not be current.
            yield f"tcp-request content switch-mode http if {_is_called(port)}"
            yield f"tcp-request content accept if {_is_called(port)}"
        else:
            yield f"tcp-request content accept if {_is_called(port)} allowed"
            yield f"tcp-request content reject if {_is_called(port)}"
    if any(map(_is_http, ports)):
        yield "tcp-request content switch-mode http unless { ssl_fc_has_sni }"
        yield "tcp-request content accept unless { ssl_fc_has_sni }"
    yield "tcp-request content reject"
    if any(map(_is_http, ports)):
        yield from _HTTP_CLIENTS
        yield from _authorization(service)
        reason = f"{service} has mtls: strict" if plan.is_strict else ""
        yield from tunnels.rules(policies.refusal, only_websocket=reason)
        yield from _port_from_header(ports)
    for port in ports:
        yield f"use_backend in.{port_label(port)} if {_is_called(port)}"


def _port_from_header(ports: tuple[Port, ...]) -> Iterator[str]:
    """Takes the port of a connection without a server name from its request. It must be HTTP."""
    labels = " ".join(port_label(port).replace("-", ":") for port in ports if _is_http(port))
    unnamed = "if !{ ssl_fc_has_sni }"
    yield f"http-request set-var(sess.port) req.hdr_val({_PORT_HEADER}) {unnamed}"
    yield f"http-request reject {unnamed} !{{ var(sess.port) -m int {labels} }}"
    yield f"http-request del-header {_PORT_HEADER}"


def _is_called(port: Port) -> str:
    return f"{{ var(sess.port) -m int {port_label(port).replace('-', ':')} }}"


def _authorization(service: str) -> Iterator[str]:
    """Checks each request, because a connection can outlast a permission or a certificate."""
    denied = policies.refusal(403, f"%[var(sess.caller)] is not in the allow_from of {service}.")
    yield f"{denied} unless allowed"
    expired = policies.refusal(403, "The certificate of %[var(sess.caller)] has expired.")
    # Formatting the time is slow, so a connection does it only once in each second.
    yield "acl has_expired date,utime(%y%m%d%H%M%SZ),strcmp(sess.expires) gt 0"
    yield f"{expired} if !{{ date,sub(sess.valid_at) eq 0 }} has_expired"
    yield "http-request set-var(sess.valid_at) date"
    # CGI and WSGI give both spellings the same variable.
    yield f"http-request del-header {CALLER_HEADER.replace('-', '_')}"
    yield f"http-request set-header {CALLER_HEADER} %[var(sess.caller)]"


def _application(port: Port, policy: TrafficPolicy) -> Iterator[str]:
    if port.target_end:
        yield "tcp-request content set-dst-port var(sess.port)"
    yield from policies.inbound(port.app_protocol, policy)
    if port.app_protocol in HTTP2:
        yield from workarounds.http2_backend()
    # 0.0.0.0 is the address that the caller connected to. Some applications listen only on it.
    server = f"0.0.0.0{_target(port)}{_protocol(port)} {policies.inbound_server(policy)}"
    yield f"server application {server}{_plaintext_pool(port)}"
    # Each server would have a concurrency limit of its own.
    if _plaintext_pool(port) and policy.retries and not policy.max_concurrent_requests:
        yield "use-server pooled if METH_GET"
        yield f"server pooled {server} weight 0"


# ---------------------------------------------------------------- outbound


def _shared_outbound(cluster_id: str, name: str, listener: Listener) -> Section:
    key = (cluster_id, name, listener)
    if (found := _sections.get(key)) is None:
        found = _sections[key] = _outbound(*key)
    return found


def _outbound(cluster_id: str, name: str, listener: Listener) -> Section:
    port, defaults = listener.port, _defaults(listener.port)
    head = section(f"frontend {name} {defaults}", _outbound_frontend(name, listener))
    if _is_http(port):
        vip = f"server vip {listener.vip}{_target(port)}{_protocol(port)}"
        head += section(f"backend successor.{name} {defaults}", (*_TO_SUCCESSOR, vip))
    domain = proxy_domain(cluster_id, listener.callee)
    # `verifyhost` applies to a connection without a server name.
    mtls = f":{INBOUND_PORT} ssl {_TLS_FILES} no-ssl-reuse verifyhost any.{domain}"
    backend = (*_outbound_backend(name, listener, domain), *_members(listener, mtls))
    head += section(f"backend {name} {defaults}", backend)
    fixed, lines = [head], [head]
    for slot in servers.slots(listener):
        suffix = mtls if slot.is_mtls else _target(port) + _plaintext_pool(port)
        address, state = "127.0.0.2", "disabled"
        if slot.server is not None:
            address, state = slot.server.address, f"weight {slot.server.weight}"
        fixed.append(f"{slot.name}{suffix}")
        lines.append(f"    server {slot.name} {address}{suffix} {state}\n")
    return Section(text="".join(lines), structure=_digest("".join(fixed)))


def _outbound_frontend(name: str, listener: Listener) -> Iterator[str]:
    yield f"bind 127.0.0.1:{listener.local_port} {BIND_THREADS}"
    yield from _limit(_IS_FULL)
    if _is_http(listener.port):
        # This ends a connection whose client waits for the server to speak first.
        yield "timeout http-request 60s"
        # The servers of an old process can no longer be updated, so it calls the virtual IP as the
        # application does. That reaches the current process, or the kernel's load balancer.
        yield f"use_backend successor.{name} if {{ stopping }} {{ dst {listener.vip} }}"
    yield f"default_backend {name}"


def _outbound_backend(name: str, listener: Listener, domain: str) -> Iterator[str]:
    by_source = ("balance source", "hash-type consistent")
    yield from by_source if listener.by_source else ("balance roundrobin",)
    yield from policies.outbound(name, listener.port.app_protocol, listener.policy)
    if _is_http(listener.port):
        port = "%[dst_port]" if listener.port.target_end else listener.port.target
        yield f"http-request set-header {_PORT_HEADER} {port}"
        # An idle HTTP/2 connection would outlast GOAWAY, and keep the callee's old process alive.
        yield "timeout server-fin 2s"
        yield f"default-server {_POOL}{_protocol(listener.port)}"
    server_name = _server_name(listener.port, domain)
    if listener.port.app_protocol in HTTP2:
        yield from workarounds.http2_backend(server_name)
    else:
        yield f"default-server sni {quote(server_name)}"


def _members(listener: Listener, mtls: str) -> Iterator[str]:
    """Sends a call to a task's own address to that task, also when it is retried."""
    if listener.members is not None:
        yield f"use-server {servers.MEMBER} unless {{ dst {listener.vip} }}"
        yield f"force-persist unless {{ dst {listener.vip} }}"
        yield f"server {servers.MEMBER} 0.0.0.0{mtls} weight 0"


def _server_name(port: Port, domain: str) -> str:
    """Returns the expression for the name against which HAProxy checks the callee's certificate.

    It reuses a connection only for the same name. The name includes the digest of the task's own
    certificate, so that a busy connection is replaced before that certificate expires.
    """
    number = "dst_port" if port.target_end else f"str({port.target})"
    return f"{number},concat(-,{CERTIFICATE_VARIABLE},.{domain})"
