"""The front door of an edge node: routes as assigned, to tasks as this host knows them.

`core/edge/` decides what is served, the driver serves it. No task of the cluster stops before the
ingress of every edge node has let go of it: `carried` counts for that, beside the kernel's rules
(`traffic.py`). What is wrong with a route, and until when certificates are good, managers are told.
"""

import asyncio
import logging
from collections.abc import Callable, Mapping
from dataclasses import dataclass

from warren.core.edge import plan
from warren.core.tasks import endpoints
from warren.drivers.ports import Ingress, IngressReport
from warren.model.assignments import Assignment, ServiceTraffic
from warren.model.edges import EdgeReport, EdgeTable, ServedCertificate
from warren.model.errors import WarrenError
from warren.model.ingress import Served
from warren.model.ingress_settings import IngressSettings
from warren.model.tasks import Task
from warren.worker import edge_secrets
from warren.worker.conditions import Check, ignore
from warren.worker.keeper import Keeper

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class _Desired:
    """Compared by identity: it may hold thousands of services."""

    index: int
    table: EdgeTable
    services: Mapping[str, ServiceTraffic]
    trusted_proxies: tuple[str, ...]
    settings: IngressSettings

    def asks_same(self, other: "_Desired") -> bool:
        if (self.trusted_proxies, self.settings) != (other.trusted_proxies, other.settings):
            return False
        return self.table is other.table and endpoints.are_same(self.services, other.services)


class Edge:
    """Of one node, which may become an edge node at any moment."""

    def __init__(
        self,
        ingress: Ingress,
        *,
        secret: Callable[[str, int], bytes | None],
        carried: Callable[[], None],
        told: Callable[[EdgeReport], None],
        checked: Check = ignore,
    ) -> None:
        """`secret`: the value of a version, if it is known. `carried`: that `index` is another."""
        self._ingress = ingress
        self._secrets = edge_secrets.Reader(secret)
        self._carried = carried
        self._told = told
        self._is_edge = False
        self._index = 0
        self._served: Served | None = None
        """None: what an agent before this one has served is not known yet."""
        self._planned: plan.Plan | None = None
        self._planned_for: _Desired | None = None
        """A plan is good for as long as nothing else is wanted, or known."""
        self._last: plan.Plan | None = None
        self._services: Mapping[str, ServiceTraffic] = {}
        """That requests are sent to."""
        self._lagging: Mapping[str, ServiceTraffic] | None = None
        """That may still be sent requests, as a reload began with them; None: there is none."""
        self._down = ""
        self._alarm: asyncio.TimerHandle | None = None
        """For what had to wait."""
        self._keeper = Keeper(
            "routes",
            self._serve,
            applied=self._note_served,
            same=_Desired.asks_same,
            checked=lambda problem: checked(problem or self._down),
        )

    @property
    def index(self) -> int | None:
        """Of the assignment that is served; None: this is no edge node."""
        return self._index if self._is_edge else None

    def want(self, assignment: Assignment, services: Mapping[str, ServiceTraffic]) -> None:
        """Serve this from now on."""
        self._is_edge = assignment.edge is not None
        if assignment.edge is None:
            self._services = {}
            return
        if assignment.index < self._index:
            self._index = 0  # of another log
        self._keeper.want(
            _Desired(
                index=assignment.index,
                table=assignment.edge,
                services=services,
                trusted_proxies=assignment.spec.trusted_proxies,
                settings=assignment.spec.ingress,
            )
        )

    def look_again(self) -> None:
        """Other secrets than before may be known."""
        self._planned = None
        if self._is_edge:
            self._keeper.doubt()

    def sends_to(self, task: Task) -> bool:
        """New requests may reach the task through this ingress."""
        if not self._is_edge:
            return False
        found = (known.get(task.service) for known in (self._services, self._lagging or {}))
        return any(e.task_id == task.id for each in found if each for e in each.endpoints)

    async def run(self) -> None:
        """Until cancelled."""
        await self._keeper.run()

    async def _serve(self, desired: _Desired) -> None:
        if not self._is_edge:
            return
        if self._planned is None or self._planned_for is not desired:
            before = self._served if self._served is not None else await self._ingress.kept()
            secrets = self._secrets.read(desired.table, before)
            planned = plan.plan(desired.table, desired.services, secrets, before, self._last)
            planned = plan.trusting(planned, desired.trusted_proxies)
            self._planned = self._last = plan.with_settings(planned, desired.settings)
            self._planned_for = desired
        planned = self._planned
        try:
            report = await self._ingress.apply(planned.served)
        except WarrenError as error:
            self._told(_report(planned, IngressReport(down=f"routes are not updated: {error}")))
            raise
        self._served = planned.served
        if not report.lags:
            self._lagging = None
        elif self._lagging is None:
            self._lagging = self._services
        self._services = {} if report.down else desired.services
        if self._alarm is not None:
            self._alarm.cancel()
            self._alarm = None
        if report.again_after is not None:
            self._alarm = asyncio.get_running_loop().call_later(
                report.again_after.total_seconds(), self._keeper.doubt
            )
        self._note_down(report.down or report.failure)
        self._told(_report(planned, report))

    def _note_served(self, desired: _Desired) -> None:
        if self._lagging is not None:
            return  # no task may stop for it yet; the alarm is set
        self._index = desired.index
        self._carried()

    def _note_down(self, down: str) -> None:
        if down and down != self._down:
            log.warning("%s", down)
        elif self._down and not down:
            log.info("routes are served again")
        self._down = down


def _report(planned: plan.Plan, report: IngressReport) -> EdgeReport:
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
