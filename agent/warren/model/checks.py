"""Defines the checks that determine whether a task is healthy.

A worker runs a `HealthCheck` against its own tasks, and a manager runs the checks of a rollout.
"""

from collections.abc import Mapping
from dataclasses import field
from datetime import timedelta
from typing import Annotated

from warren.model.constraints import Pattern, Range
from warren.model.records import dataclass


@dataclass(frozen=True, slots=True, kw_only=True)
class HttpCheck:
    """A check that sends GET `path` to the task's address and passes on an expected status."""

    path: Annotated[
        str, Pattern(r"/[!-~]*", "a path that starts with / and percent-encodes special characters")
    ] = "/"
    port: Annotated[int, Range(0, 65535)] = 0
    """The port, or 0 for the target of the service's first TCP port."""
    headers: Mapping[str, str] = field(default_factory=dict)
    """The request headers. `Host` overrides the default, which is the task's address."""
    status: Annotated[
        str,
        Pattern(
            r"[1-5]\d\d(-[1-5]\d\d)?(,[1-5]\d\d(-[1-5]\d\d)?)*",
            "a list of status codes such as 200-299,404",
        ),
    ] = "200-399"

    def accepts(self, status: int) -> bool:
        """Returns True if a response with `status` passes the check."""
        ranges = (part.partition("-") for part in self.status.split(","))
        return any(int(low) <= status <= int(high or low) for low, _, high in ranges)


@dataclass(frozen=True, slots=True, kw_only=True)
class TcpCheck:
    """A check that passes if the port accepts a connection."""

    port: Annotated[int, Range(0, 65535)] = 0
    """The port, or 0 for the target of the service's first TCP port."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ExecCheck:
    """A check that passes if the command exits with 0 in the task's container."""

    command: tuple[str, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class HealthCheck:
    """The check that decides whether a task gets traffic. It has exactly one of http, tcp and exec.

    A task is healthy after `success_threshold` consecutive successes, and unhealthy after `retries`
    consecutive failures. Until the first success, failures within `start_period` of the start do
    not count.
    """

    http: HttpCheck | None = None
    tcp: TcpCheck | None = None
    exec: ExecCheck | None = None
    interval: timedelta = timedelta(seconds=5)
    timeout: timedelta = timedelta(seconds=2)
    retries: Annotated[int, Range(1, 100)] = 3
    start_period: timedelta = timedelta()
    success_threshold: Annotated[int, Range(1, 100)] = 1

    @property
    def port(self) -> int | None:
        """The port to connect to: 0 for the service's first TCP port, None for an exec check."""
        connects = self.http or self.tcp
        return connects.port if connects is not None else None
