"""Renders a service's traffic policy as the lines of HAProxy backends. This module is pure.

The caller's proxy enforces the timeout, the retries and the circuit breaker. The callee's proxy
enforces the concurrency limit, because only it sees all callers. Servers need no health checks.
docs/internals/design/service-mesh.md explains the rules, which are tested with HAProxy 2.6 and 3.0.
"""

import math
from collections.abc import Iterator, Mapping
from datetime import timedelta
from functools import cache
from pathlib import Path

from warren.drivers.haproxy.syntax import quote
from warren.drivers.proxy import replies, statistics
from warren.model.proxies import HTTP_TIMEOUT, AppProtocol, TrafficPolicy
from warren.model.units import format_duration

_SCRIPT = "failures.lua"
_ENDLESS = timedelta(days=24)
"""The longest timeout that HAProxy accepts, in whole days."""
_CONNECT_TIMEOUT = "timeout connect 3s"
"""It includes the TLS handshake, which waits for the others when many connections open at once."""
_QUEUE_LENGTH_MIN = 10
_GRPC_SERVER_ERRORS = "2 4 13 14 15"
"""UNKNOWN, DEADLINE_EXCEEDED, INTERNAL, UNAVAILABLE and DATA_LOSS."""


def global_lines() -> Iterator[str]:
    """Returns the directives of the global section. They must follow `default-path config`."""
    yield f"lua-load {_SCRIPT}"


@cache
def files() -> Mapping[str, str]:
    """Returns the files that belong next to the configuration, by name."""
    return {_SCRIPT: Path(__file__).with_name(_SCRIPT).read_text()}


def sections() -> str:
    """Returns the sections that all backends share."""
    return statistics.table()


def outbound(name: str, protocol: AppProtocol, policy: TrafficPolicy) -> Iterator[str]:
    """Returns the lines of the backend `name`, whose servers are the tasks of a callee."""
    yield _CONNECT_TIMEOUT
    yield _timeout("tunnel", _ENDLESS)
    yield _timeout("server", _silence(protocol, policy))
    yield f"retries {policy.retries}"
    yield "option redispatch 1"
    if protocol is AppProtocol.TCP:
        yield from _tcp_failures(policy)
        return
    yield from _outbound_errors(name, protocol, policy)
    yield from _retries(name, policy)
    yield from _http_failures(protocol, policy)
    if protocol is AppProtocol.GRPC:
        yield from replies.grpc_statuses()
    yield from statistics.rules(name)


def inbound(protocol: AppProtocol, policy: TrafficPolicy) -> Iterator[str]:
    """Returns the lines of a backend whose only server is the task's own application."""
    yield _CONNECT_TIMEOUT
    yield _timeout("tunnel", _ENDLESS)
    # The caller's timeout comes first. This one only frees what a lost caller left behind.
    yield _timeout("server", _silence(protocol, policy) + timedelta(seconds=5))
    yield "timeout queue 1s"
    yield "retries 0"
    if protocol is AppProtocol.TCP:
        return
    unavailable = "The called task does not accept connections on this port."
    if limit := policy.max_concurrent_requests:
        queue_is_full = f"if {{ queue ge {max(limit, _QUEUE_LENGTH_MIN)} }}"
        full = f"The called task is at its traffic_policy.max_concurrent_requests of {limit}."
        yield f"http-request return {replies.reply(503, full, protocol)} {queue_is_full}"
        yield f"http-request set-var-fmt(txn.cause) {quote(unavailable)}"
        yield f"http-request set-var-fmt(txn.cause) {quote(full)} if {{ be_conn gt {limit} }}"
        unavailable = "%[var(txn.cause)]"
    invalid = f"The called task closed the connection, or its response is not {protocol.value}."
    yield f"http-error {replies.reply(502, invalid, protocol)}"
    yield f"http-error {replies.reply(503, unavailable, protocol)}"


def inbound_server(policy: TrafficPolicy) -> str:
    """Returns the options of the server in an inbound backend. A `maxconn` of 0 is no limit."""
    return f"maxconn {policy.max_concurrent_requests}"


def refusal(status: int, text: str) -> str:
    """Returns a rule that denies a request. The caller appends the condition."""
    return f"http-request deny {replies.reply(status, text)}"


def _silence(protocol: AppProtocol, policy: TrafficPolicy) -> timedelta:
    """Returns the time for which a task may be silent. A TCP connection may always be idle."""
    if protocol is AppProtocol.TCP:
        return _ENDLESS
    return policy.timeout or (HTTP_TIMEOUT if protocol is AppProtocol.HTTP else _ENDLESS)


def _timeout(kind: str, duration: timedelta) -> str:
    return f"timeout {kind} {math.ceil(min(duration, _ENDLESS) / timedelta(milliseconds=1))}ms"


def _outbound_errors(name: str, protocol: AppProtocol, policy: TrafficPolicy) -> Iterator[str]:
    refusing = "its tasks are not listening or unreachable or at their proxy.max_connections"
    cause = f"%[nbsrv({name}),iif({refusing},no task is ready)]"
    timeout = format_duration(_silence(protocol, policy))
    texts = {
        502: "The called task closed the connection, or rejected this task's certificate.",
        503: f"Cannot connect to the called service: {cause}.",
        504: f"The called task was silent for its traffic_policy.timeout of {timeout}.",
    }
    return (f"http-error {replies.reply(code, text, protocol)}" for code, text in texts.items())


def _retries(name: str, policy: TrafficPolicy) -> Iterator[str]:
    """Retries GET and HEAD within the budget. A failed connection is always retried."""
    if policy.retries:
        in_debt = f"{{ var({statistics.variable(name, 'debt')}) -m int gt 0 }}"
        is_over = f"{{ lua.is_over_budget({policy.retry_budget_percent}) -m int 1 }}"
        yield "retry-on conn-failure empty-response 502 503"
        yield f"http-request disable-l7-retry if {in_debt} {is_over} || !METH_GET"


def _http_failures(protocol: AppProtocol, policy: TrafficPolicy) -> Iterator[str]:
    """Passes failed and retried requests to the script. `set-var` only serves to call it."""
    condition = "if { status ge 500 } || { var(txn.retries) -m int gt 0 }"
    if protocol is not AppProtocol.HTTP:
        # HAProxy cannot read trailers, but a call that fails before its first message has none.
        yield (
            "http-response set-var(txn.grpc_error) int(1)"
            f" if {{ res.hdr_val(grpc-status) {_GRPC_SERVER_ERRORS} }} {{ status 200 }}"
        )
        condition += " || { var(txn.grpc_error) -m found }"
    yield "http-request set-var(txn.unused) lua.restore_all if { nbsrv eq 0 }"
    yield "http-after-response set-var-fmt(txn.retries) %rc"
    call = f"lua.record_failure({_breaker_arguments(policy)})"
    yield f"http-after-response set-var(txn.unused) {call} {condition}"


def _tcp_failures(policy: TrafficPolicy) -> Iterator[str]:
    # No rule runs after a connection has failed, so each connection reviews the earlier ones.
    yield f"tcp-request content set-var(txn.unused) lua.eject_failing({_breaker_arguments(policy)})"
    yield "tcp-request content set-var(txn.unused) lua.restore_all if { nbsrv eq 0 }"


def _breaker_arguments(policy: TrafficPolicy) -> str:
    breaker = policy.circuit_breaker
    return f"{breaker.consecutive_failures},{math.ceil(breaker.ejection_time.total_seconds())}"
