"""Defines the service mesh settings that users write: the proxy, mutual TLS and traffic policies.

`proxy` is part of the task template, so changing it replaces the tasks. `mtls` and `traffic_policy`
belong to the called service and change in place. The callers' proxies enforce most of the policy.
"""

from datetime import timedelta
from enum import Enum
from typing import Annotated

from warren.model.constraints import Range
from warren.model.field_docs import FieldDoc, Switch
from warren.model.records import dataclass

CONTAINER = "proxy"
"""The name of the sidecar that the worker adds to a task."""
INBOUND_PORT = 15006
"""The port on which a task's proxy accepts mutual TLS, for all ports of its service."""
OUTBOUND_PORTS = range(15100, 16000)
"""The loopback ports on which a task's proxy accepts the task's calls, one for each called port."""
HTTP_TIMEOUT = timedelta(seconds=60)
"""The timeout of an http port whose traffic policy sets none."""
CALLER_HEADER = "Warren-Caller"
"""The request header in which the application receives the name of the calling service."""


def proxy_source(task_network: str) -> str:
    """Returns the source address of a proxy's connections to an application with its own address.

    It is the first address of the cluster's `task_network`, which no task or node ever has.
    """
    return task_network.partition("/")[0]


class AppProtocol(Enum):
    """The application protocol of a TCP port. HTTP2 and GRPC both mean HTTP/2 without TLS."""

    TCP = "tcp"
    HTTP = "http"
    HTTP2 = "http2"
    GRPC = "grpc"


HTTP2 = (AppProtocol.HTTP2, AppProtocol.GRPC)


class MtlsMode(Enum):
    """PERMISSIVE also accepts plaintext connections from other services, and STRICT does not."""

    PERMISSIVE = "permissive"
    STRICT = "strict"


@dataclass(frozen=True, slots=True, kw_only=True)
class ProxySettings(Switch):
    """The size of a task's proxy."""

    max_connections: Annotated[
        int,
        Range(16, 100_000),
        FieldDoc("maximum number of connections to each task's proxy"),
    ] = 1000
    threads: Annotated[int, Range(1, 64), FieldDoc("number of threads of each task's proxy")] = 1

    @property
    def reserved_memory(self) -> int:
        """The bytes that the scheduler reserves: 16 MiB for each 1,000 connections, but at least
        that, and 2 MiB for each additional thread.
        """
        return (max(16, self.max_connections * 16 // 1000) + 2 * (self.threads - 1)) * 2**20


@dataclass(frozen=True, slots=True, kw_only=True)
class CircuitBreaker:
    """The rule by which callers stop sending requests to a failing task."""

    consecutive_failures: Annotated[
        int,
        Range(0, 1000),
        FieldDoc("number of failures in a row after which a task is ejected; 0 means never"),
    ] = 5
    ejection_time: Annotated[
        timedelta,
        FieldDoc(
            "time for which a task is ejected; it doubles, up to eight times as long, while the "
            "task keeps failing"
        ),
    ] = timedelta(seconds=10)


@dataclass(frozen=True, slots=True, kw_only=True)
class TrafficPolicy:
    """The timeouts, retries and limits for calls to a service."""

    timeout: Annotated[
        timedelta | None,
        FieldDoc(
            "time for which a task may be silent before a request fails with 504; by default 60s "
            "for http ports, and no limit for http2 and grpc ports; tcp ports never time out"
        ),
    ] = None
    retries: Annotated[
        int,
        Range(0, 10),
        FieldDoc("number of times that a failed connection, GET or HEAD is retried on other tasks"),
    ] = 2
    retry_budget_percent: Annotated[
        int,
        Range(1, 100),
        FieldDoc("extra load that unsuccessful retries may cause, in percent of the requests"),
    ] = 20
    circuit_breaker: Annotated[
        CircuitBreaker, FieldDoc("rule for ejecting a task that keeps failing")
    ] = CircuitBreaker()
    max_concurrent_requests: Annotated[
        int,
        Range(0, 100_000),
        FieldDoc(
            "number of requests or TCP connections that a task gets at once; 0 means no limit"
        ),
    ] = 0
