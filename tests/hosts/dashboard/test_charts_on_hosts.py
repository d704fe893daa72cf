"""Compares the usage history with a known load. It has to wait for two samples, 30 s apart."""

import asyncio
import http.client

import pytest
from playwright.async_api import expect
from warren.model.usage_history import STEP

from tests.browser.checks import check_page
from tests.harness.waiting import wait_until
from tests.hosts.support import service_mesh

pytestmark = pytest.mark.asyncio(loop_scope="session")

HOST = "dashboard-charts.example"
MIB = 2**20
BUSY_LOOP = "data = b'x' * (64 << 20)\nwhile True: pass"


def send(address: str, status: int, count: int) -> None:
    connection = http.client.HTTPConnection(address, timeout=10)
    for _ in range(count):
        connection.request("GET", f"/status/{status}", headers={"host": HOST})
        response = connection.getresponse()
        assert (response.status, bool(response.read())) == (status, True)
    connection.close()


def counted(history, source: str) -> tuple[float, ...]:
    """Returns the requests and the errors of the whole hour."""
    metrics = (f"{source}_{kind}_per_second" for kind in ("requests", "errors"))
    totals = (sum(getattr(point, each) or 0 for point in history.points) for each in metrics)
    return tuple(total * STEP.total_seconds() for total in totals)


async def test_the_charts_show_a_known_load(client, addresses, dashboard):
    # The names are new in each run, because the history of a removed service remains.
    suffix = client.get_usage_history().end.strftime("%H%M%S")
    api, busy = f"charts-api-{suffix}", f"charts-busy-{suffix}"
    callee = service_mesh.a_callee(api, busy, routes=[{"host": HOST, "tls": "off", "port": "http"}])
    limits = {"cpus": 0.2, "memory": "256MiB"}
    caller = service_mesh.a_caller(
        busy,
        command=["python3", "-c", BUSY_LOOP],
        resources={"limits": limits, "reservations": {"cpus": 0.1, "memory": "96MiB"}},
        stop_grace_period="0s",
    )
    with service_mesh.deployed(client, callee, caller):
        wait_until(lambda: not any(each.pending for each in client.list_routes()), seconds=30)
        deployed = client.get_usage_history(service=api).end

        def wait_sampled(after):
            def end():
                return client.get_usage_history(service=api).end

            wait_until(lambda: end() > after, seconds=45)
            return end()

        first = await asyncio.to_thread(wait_sampled, deployed)
        send(addresses["w1"], 200, 50)
        send(addresses["w2"], 404, 25)
        send(addresses["m1"], 500, 15)
        service_mesh.call(client, f"{busy}.1", f"http://{api}:8080/", count=24)
        service_mesh.call(client, f"{busy}.1", f"http://{api}:8080/status/500", count=3)
        await asyncio.to_thread(wait_sampled, first)

        served = client.get_usage_history(service=api)
        route = client.get_usage_history(route=f"{api}.routes[0]")
        loaded = client.get_usage_history(service=busy)
        assert counted(served, "ingress") == pytest.approx((90, 15), rel=0.05)
        assert counted(served, "proxy") == pytest.approx((27, 3), rel=0.05)
        assert counted(route, "ingress") == counted(served, "ingress")
        assert loaded.points[-1].cpus == pytest.approx(0.2, rel=0.2)
        assert 64 * MIB < loaded.points[-1].memory_bytes < 110 * MIB

        async with dashboard("viewer", f"/services/{busy}") as opened:
            cpu = opened.page.get_by_role("figure", name="CPU")
            await expect(cpu).to_contain_text("Limit 0.2 CPU")
            await check_page(opened, "charts-busy")
            await opened.page.goto(f"/services/{api}")
            await expect(opened.page.get_by_role("figure", name="Errors")).to_be_visible()
            await check_page(opened, "charts-api")
