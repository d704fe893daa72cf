"""Tests a node's ingress controller with a fake ingress driver, in virtual time."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
from warren.drivers.edge.protocols import IngressReport
from warren.model.assignments import Assignment, ServiceTraffic
from warren.model.edges import EdgeReport, EdgeRoute, EdgeTable, ServedCertificate
from warren.model.errors import DriverError
from warren.model.ingress import ProxyCertificate, ProxyConfig, Server
from warren.model.routes import Route, RouteTls
from warren.testing.fake_edge import FakeIngress
from warren.worker.network.edge import IngressController

from tests.unit.worker.network import test_traffic
from tests.unit.worker.network.test_traffic import ENDPOINT, READY, SICK, TASK, WEB
from tests.unit.worker.virtual_time import in_virtual_time
from tests.unit.worker.worker_kit import an_assignment, running

OTHER = replace(ENDPOINT, address="10.88.2.2", task_id="other", node_id="node-2", slot=2)
BOTH = replace(WEB, endpoints=(ENDPOINT, OTHER))
ROUTE = EdgeRoute(
    id="web.routes[0]",
    route=Route(host="shop.example", tls=RouteTls.OFF),
    service="web",
    target=8080,
)
TABLE = EdgeTable(routes={ROUTE.id: ROUTE})


def assigned(
    index: int = 7, web: ServiceTraffic = BOTH, table: EdgeTable | None = TABLE
) -> Assignment:
    return replace(an_assignment(TASK, index=index), services={"web": web}, edge=table)


class Host(test_traffic.Host):
    """An ingress node."""

    def __init__(self) -> None:
        self.ingress = FakeIngress()
        self.reports: list[EdgeReport] = []
        self.secrets: dict[tuple[str, int], bytes] = {}
        self.edge = IngressController(
            self.ingress,
            secret=lambda name, number: self.secrets.get((name, number)),
            on_applied=lambda: self.traffic.on_proxy_applied(),
            on_report=self.reports.append,
        )
        super().__init__(self.edge)

    async def assign(self, assignment: Assignment) -> None:
        self.traffic.assign(assignment)
        await asyncio.sleep(0.1)

    def tasks(self) -> set[str]:
        """The addresses of the tasks that receive requests."""
        return {server.address for server in self.ingress.servers("web.routes.0")}


@asynccontextmanager
async def a_host() -> AsyncIterator[Host]:
    host = Host()
    async with running(host.traffic.run()):
        yield host


@in_virtual_time
async def test_routes_point_to_tasks_and_follow_local_task_status() -> None:
    async with a_host() as host:
        await host.assign(assigned())
        both = host.tasks()
        host.reporter.put(TASK.id, SICK)
        await asyncio.sleep(0.1)

        assert (both, host.tasks()) == ({"10.88.1.2", "10.88.2.2"}, {"10.88.2.2"})


@in_virtual_time
async def test_an_index_is_not_reported_until_the_ingress_serves_it() -> None:
    async with a_host() as host:
        await host.assign(assigned(7))
        host.ingress.failures.append(DriverError("HAProxy rejected a change"))
        fewer = replace(BOTH, endpoints=(OTHER,))
        host.traffic.assign(assigned(8, fewer))
        await asyncio.sleep(0.05)
        meanwhile = host.carried[-1]
        await asyncio.sleep(1)

        assert (meanwhile, host.carried[-1]) == (7, 8)


@in_virtual_time
async def test_a_local_task_stops_only_after_the_ingress_has_removed_it() -> None:
    async with a_host() as host:
        host.reporter.put(TASK.id, READY)
        await host.assign(assigned())
        host.ingress.failures.append(DriverError("HAProxy rejected a change"))
        host.reporter.put(TASK.id, SICK)
        waiting = asyncio.create_task(host.traffic.wait_withdrawn(TASK))
        await asyncio.sleep(0.05)
        is_held = not waiting.done()
        await waiting

        assert (is_held, host.tasks()) == (True, {"10.88.2.2"})


@in_virtual_time
async def test_a_task_keeps_running_while_a_reload_could_add_it_back() -> None:
    async with a_host() as host:
        host.reporter.put(TASK.id, READY)
        await host.assign(assigned(7))
        host.ingress.report = IngressReport(again_after=timedelta(seconds=0.1), lags=True)
        host.reporter.put(TASK.id, SICK)
        await host.assign(assigned(8))
        await host.assign(assigned(9))
        waiting = asyncio.create_task(host.traffic.wait_withdrawn(TASK))
        await asyncio.sleep(1)
        meanwhile = host.carried[-1], waiting.done()
        host.ingress.report = IngressReport()
        await asyncio.sleep(1)

        assert meanwhile == (7, False)
        assert (host.carried[-1], waiting.done()) == (9, True)


@in_virtual_time
async def test_a_stopped_ingress_does_not_block_a_rollout(
    caplog: pytest.LogCaptureFixture,
) -> None:
    down = "port 80 on this ingress node is in use by nginx (pid 7)"
    async with a_host() as host:
        host.ingress.report = IngressReport(down=down)
        await host.assign(assigned(7))
        await asyncio.sleep(20)

        assert host.carried[-1] == 7
        assert host.reports[-1] == EdgeReport(down=down, supports_extended=True)
        assert [record.message for record in caplog.records if "port 80" in record.message] == [
            down
        ]


@in_virtual_time
async def test_a_deferred_change_is_applied_after_its_delay() -> None:
    async with a_host() as host:
        host.ingress.report = IngressReport(again_after=timedelta(seconds=2))
        await host.assign(assigned())
        host.ingress.report = IngressReport()
        before = host.ingress.applied
        await asyncio.sleep(2)

        assert host.ingress.applied > before


@in_virtual_time
async def test_a_missing_secret_keeps_the_previous_configuration() -> None:
    certificate = ProxyCertificate(
        version=1,
        pem="old",
        names=("shop.example",),
        expires_at=datetime(2027, 1, 1, tzinfo=UTC),
    )
    route = replace(ROUTE, route=Route(host="shop.example"), certificate="own")
    table = EdgeTable(routes={route.id: route}, secrets={"own": 2, "other": 1})
    async with a_host() as host:
        host.ingress.served = ProxyConfig(
            certificates={"own": certificate},
            pools={"web.routes.0": (None, None, None, Server(address="10.88.2.2", port=8080))},
        )
        await host.assign(assigned(table=table))
        served = host.ingress.served

        assert served.certificates == {"own": certificate}
        assert served.pools["web.routes.0"][3] == Server(address="10.88.2.2", port=8080)
        assert host.reports[-1].certificates == (
            ServedCertificate(secret="own", version=1, expires_at=certificate.expires_at),
        )

        host.secrets["own", 2] = b"no certificate"
        host.edge.refresh()
        await asyncio.sleep(0.1)

        assert host.ingress.served.certificates == {"own": certificate}
        assert host.reports[-1].problems == {"web.routes[0]": "secret own holds no PEM certificate"}


@in_virtual_time
async def test_a_node_that_is_not_an_edge_node_serves_nothing() -> None:
    async with a_host() as host:
        await host.assign(assigned(table=None))

        assert (host.ingress.applied, host.carried) == (0, [7])


@in_virtual_time
async def test_managers_learn_why_routes_are_not_updated():
    async with a_host() as host:
        host.ingress.failures.extend([DriverError("the disk is full")] * 2)
        await host.assign(assigned(7))
        raised = host.reports[-1].down
        host.ingress.failures.clear()
        host.ingress.report = IngressReport(failure="the reload failed")
        await host.assign(assigned(8, WEB))
        failed = host.reports[-1].down
        host.ingress.report = IngressReport(pending=(ROUTE.id,), delay="it waits")
        await host.assign(assigned(9))

        assert (raised, failed) == ("cannot update routes: the disk is full", "the reload failed")
        assert host.reports[-1] == EdgeReport(
            problems={ROUTE.id: "it waits"}, pending=(ROUTE.id,), supports_extended=True
        )
