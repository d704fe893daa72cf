"""Runs the ingress of an edge node, which sends the assigned routes to the known tasks.

`core/edge/` decides what to serve, and the driver serves it. A task is not stopped until the
ingress of every edge node has removed it, so the ingress counts toward the node's applied index,
along with the kernel rules (`traffic.py`). Route errors and certificate expiry times are reported
to the managers.
"""

import asyncio
import logging
from collections.abc import Callable, Mapping
from dataclasses import dataclass

from warren.core.edge import plan
from warren.core.tasks import endpoints
from warren.drivers.edge.protocols import Ingress, IngressReport
from warren.model.assignments import Assignment, ServiceTraffic
from warren.model.edges import EdgeReport, EdgeTable, ServedCertificate
from warren.model.errors import WarrenError
from warren.model.ingress import ProxyConfig
from warren.model.ingress_settings import IngressSettings
from warren.model.tasks import Task
from warren.worker.conditions import Check, ignore
from warren.worker.network import edge_secrets
from warren.worker.sync_loop import SyncLoop

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class _DesiredIngress:
    """The desired ingress state. It is compared by identity, as it may hold thousands of
    services.
    """

    index: int
    table: EdgeTable
    services: Mapping[str, ServiceTraffic]
    trusted_proxies: tuple[str, ...]
    settings: IngressSettings

    def is_equivalent(self, other: "_DesiredIngress") -> bool:
        if (self.trusted_proxies, self.settings) != (other.trusted_proxies, other.settings):
            return False
        return self.table is other.table and endpoints.are_equal(self.services, other.services)


class IngressController:
    """Manages the ingress of one node, which may become an edge node at any time."""

    def __init__(
        self,
        ingress: Ingress,
        *,
        secret: Callable[[str, int], bytes | None],
        on_applied: Callable[[], None],
        on_report: Callable[[EdgeReport], None],
        checked: Check = ignore,
    ) -> None:
        """Creates the controller.

        `secret` returns the value of a secret version, if this node has it. `on_applied` is called
        when `index` changes.
        """
        self._ingress = ingress
        self._secrets = edge_secrets.SecretParser(secret)
        self._on_applied = on_applied
        self._on_report = on_report
        self._is_edge = False
        self._index = 0
        self._served: ProxyConfig | None = None
        """The active configuration, or None while that of a previous agent is still unknown."""
        self._planned: plan.EdgePlan | None = None
        self._planned_for: _DesiredIngress | None = None
        """The input of the cached plan, which is valid until the input or the secrets change."""
        self._last: plan.EdgePlan | None = None
        self._services: Mapping[str, ServiceTraffic] = {}
        """The services that currently receive requests."""
        self._lagging: Mapping[str, ServiceTraffic] | None = None
        """The services that may still get requests during a reload, or None if none is pending."""
        self._down = ""
        self._retry_timer: asyncio.TimerHandle | None = None
        """The timer that retries a deferred update."""
        self._sync_loop = SyncLoop(
            "routes",
            self._serve,
            applied=self._record_applied,
            same=_DesiredIngress.is_equivalent,
            checked=lambda problem: checked(problem or self._down),
        )

    @property
    def index(self) -> int | None:
        """The index of the assignment being served, or None if this is not an edge node."""
        return self._index if self._is_edge else None

    def set_desired(self, assignment: Assignment, services: Mapping[str, ServiceTraffic]) -> None:
        """Sets the routes and services to serve."""
        self._is_edge = assignment.edge is not None
        if assignment.edge is None:
            self._services = {}
            return
        if assignment.index < self._index:
            self._index = 0  # The assignment comes from a different log.
        self._sync_loop.set_desired(
            _DesiredIngress(
                index=assignment.index,
                table=assignment.edge,
                services=services,
                trusted_proxies=assignment.spec.trusted_proxies,
                settings=assignment.spec.ingress,
            )
        )

    def refresh(self) -> None:
        """Recomputes the plan because the available secrets may have changed."""
        self._planned = None
        if self._is_edge:
            self._sync_loop.resync()

    def sends_to(self, task: Task) -> bool:
        """Returns True if new requests may reach the task through this ingress."""
        if not self._is_edge:
            return False
        found = (known.get(task.service) for known in (self._services, self._lagging or {}))
        return any(e.task_id == task.id for each in found if each for e in each.endpoints)

    async def run(self) -> None:
        """Keeps the ingress in sync until canceled."""
        await self._sync_loop.run()

    async def _serve(self, desired: _DesiredIngress) -> None:
        if not self._is_edge:
            return
        if self._planned is None or self._planned_for is not desired:
            before = self._served if self._served is not None else await self._ingress.kept()
            secrets = self._secrets.read(desired.table, before)
            planned = plan.plan(desired.table, desired.services, secrets, before, self._last)
            planned = plan.with_trusted_proxies(planned, desired.trusted_proxies)
            self._planned = self._last = plan.with_settings(planned, desired.settings)
            self._planned_for = desired
        planned = self._planned
        try:
            report = await self._ingress.apply(planned.served)
        except WarrenError as error:
            self._on_report(_report(planned, IngressReport(down=f"cannot update routes: {error}")))
            raise
        self._served = planned.served
        if not report.lags:
            self._lagging = None
        elif self._lagging is None:
            self._lagging = self._services
        self._services = {} if report.down else desired.services
        if self._retry_timer is not None:
            self._retry_timer.cancel()
            self._retry_timer = None
        if report.again_after is not None:
            self._retry_timer = asyncio.get_running_loop().call_later(
                report.again_after.total_seconds(), self._sync_loop.resync
            )
        self._log_availability(report.down or report.failure)
        self._on_report(_report(planned, report))

    def _record_applied(self, desired: _DesiredIngress) -> None:
        if self._lagging is not None:
            return  # No task may stop yet. The retry timer is set.
        self._index = desired.index
        self._on_applied()

    def _log_availability(self, down: str) -> None:
        if down and down != self._down:
            log.warning("%s", down)
        elif self._down and not down:
            log.info("routes are being served again")
        self._down = down


def _report(planned: plan.EdgePlan, report: IngressReport) -> EdgeReport:
    delayed = dict.fromkeys(report.pending, report.delay) if report.delay else {}
    return EdgeReport(
        down=report.down or report.failure,
        problems={**planned.problems, **delayed, **report.refused},
        pending=report.pending,
        supports_extended=True,
        certificates=tuple(
            ServedCertificate(secret=name, version=each.version, expires_at=each.expires_at)
            for name, each in planned.served.certificates.items()
            if name not in report.refused_certificates
        ),
    )
