"""Defines the interface of health checks and rollout analyses."""

from dataclasses import dataclass
from typing import Protocol

from warren.model.instances import Instance
from warren.model.rollouts import Analysis
from warren.model.services import (
    HealthCheck,
)


@dataclass(frozen=True, slots=True, kw_only=True)
class ProbeResult:
    """The result of one health check."""

    healthy: bool
    output: str = ""
    """The reason for a failure: one line of at most 500 characters."""
    known: bool = True
    """False if the result is inconclusive, because the container runtime is unavailable."""


class Prober(Protocol):
    """Runs health checks against a task's own address. Failures are returned, never raised."""

    async def probe(self, check: HealthCheck, instance: Instance, port: int) -> ProbeResult:
        """Runs one check within its timeout. `port` is used if the check's port is 0."""

    async def close(self) -> None:
        """Closes connections."""


class AnalysisRunner(Protocol):
    """Runs rollout analyses from a manager. Failures are returned, never raised."""

    async def examine(self, analysis: Analysis, address: str, port: int) -> ProbeResult:
        """Runs one HTTP or Prometheus analysis within its timeout.

        `address` is the task's address, and `port` is used if the analysis's port is 0.
        """
