"""Defines the counters of a task's proxy, which are read on request and never stored.

Calls are counted by the caller's proxy, so they show what the calling application experienced.
Any counter may restart from zero, for example at a reload.
"""

from warren.model.records import dataclass

LATENCY_BOUNDS_MS = (1, 2, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 10_000)
"""The inclusive upper bounds of the latency buckets. A last bucket holds the slower requests.

Managers add up the buckets of agents of different releases, so the bounds must not change.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class CallCounts:
    """The counts of calls. A call is an HTTP request, or a connection to a `tcp` port."""

    calls: int = 0
    """The number of calls that the application made, without retries."""
    failures: int = 0
    """The calls that, after any retries, ended with a 5xx status or found no task to connect to."""
    retries: int = 0
    latency_buckets: tuple[int, ...] = ()
    """The number of requests in each bucket, which is not cumulative. Empty for a `tcp` port.

    The latency is the time until the response's headers arrive, including retries.
    """
    latency_sum_ms: int = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class OutboundStats:
    """The calls of one proxy to one port of a callee."""

    callee: str
    port: int
    counts: CallCounts = CallCounts()
    active: int = 0
    """The number of requests or TCP connections that are open now."""
    mtls_endpoints: int = 0
    """The number of the callee's tasks that are called with mutual TLS, including ejected ones."""
    plaintext_endpoints: int = 0
    ejected: tuple[str, ...] = ()
    """The addresses of the callee's tasks that the circuit breaker has ejected."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ProxyStats:
    """The counters of one task's proxy."""

    outbound: tuple[OutboundStats, ...] = ()
    refused: int = 0
    """The inbound connections and requests that failed the handshake or the authorization."""
    overflows: int = 0
    """The connections that were rejected because the proxy was at its connection limit."""
