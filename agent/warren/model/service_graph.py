"""Defines who calls whom in the service mesh, which is measured on request and never stored.

A pair is a calling service and one port of the service that it calls. Each node reads its proxies
at both ends of a window and reports `NodeCalls`. The leader adds them up to a `ServiceGraph`.
"""

from collections.abc import Mapping
from dataclasses import field
from datetime import timedelta
from enum import Enum

from warren.model.proxy_stats import CallCounts
from warren.model.records import dataclass

DEFAULT_WINDOW = timedelta(seconds=2)
MIN_WINDOW = timedelta(milliseconds=100)
MAX_WINDOW = timedelta(minutes=1)
NODE_TIMEOUT = timedelta(seconds=5)
"""The time that a node has to respond after the window has ended."""


class PairSecurity(Enum):
    """How a pair's calls are protected.

    PARTIAL means that only some of the tasks have a proxy, as during a rollout. BLOCKED means that
    the callee requires mutual TLS and the caller has no proxy.
    """

    PLAINTEXT = "plaintext"
    PARTIAL = "partial"
    MTLS = "mtls"
    BLOCKED = "blocked"


@dataclass(frozen=True, slots=True, kw_only=True)
class PairCalls:
    """The calls of one pair, summed over some of the caller's proxies."""

    caller: str
    callee: str
    port: int
    proxies: int = 0
    """The number of proxies that counted throughout the window."""
    total: CallCounts = field(default_factory=CallCounts)
    """The calls since each proxy's counters started."""
    recent: CallCounts | None = None
    """The calls within the window, or None if no proxy counted throughout it."""
    calls_per_second: float = 0.0
    retries_per_second: float = 0.0
    active: int = 0
    mtls_endpoints: int = 0
    plaintext_endpoints: int = 0
    ejected: tuple[str, ...] = ()
    """The addresses of the tasks that any of the proxies has ejected."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeCalls:
    """The measurement of one node's proxies."""

    task_ids: tuple[str, ...] = ()
    """The tasks whose proxies responded."""
    pairs: tuple[PairCalls, ...] = ()
    refused: Mapping[str, int] = field(default_factory=dict)
    """The inbound calls that were refused within the window, by the service that refused them."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PairStats:
    """The measured traffic of a pair. A value is None if the window has no data for it."""

    reporting_tasks: int = 0
    """The number of the caller's tasks whose calls are included in the rates."""
    calls_per_second: float | None = None
    retries_per_second: float | None = None
    success_percent: float | None = None
    p50_ms: float | None = None
    p95_ms: float | None = None
    p99_ms: float | None = None
    active: int = 0
    """The number of requests or TCP connections that are open now."""
    total_calls: int = 0
    """The calls since each proxy's counters started. The other totals cover the same time."""
    total_failures: int = 0
    total_retries: int = 0
    ejected: tuple[str, ...] = ()
    """The names of the callee's tasks that any of the caller's proxies has ejected."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PairView:
    """A pair that `allow_from` permits or that a proxy reports."""

    caller: str
    callee: str
    port: int = 0
    """The callee's port, the first one of a range, or 0 if the callee declares none."""
    protocol: str = ""
    """The port's protocol as a manifest names it, such as `http` or `udp`."""
    security: PairSecurity = PairSecurity.PLAINTEXT
    stats: PairStats | None = None
    """The measurement, or None if no proxy reported the pair."""
    message: str = ""
    """The reason why the pair is not measured, or only in part."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ServiceGraph:
    """The pairs of a cluster, or of some of its services, sorted by caller, callee and port."""

    window: timedelta = timedelta()
    pairs: tuple[PairView, ...] = ()
    problems: tuple[str, ...] = ()
    """The nodes and proxies that did not respond, and the services that refused calls."""
