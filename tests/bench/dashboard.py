"""Measures the dashboard against its targets: `python -m tests.bench.dashboard [PART…]`.

One real manager on loopback holds 1,000 services with 5,000 tasks on 25 simulated workers. One of
the services has 4,001 of the tasks. While tasks change, ten of them per second turn unhealthy or
recover. The workers keep no usage history, so the charts are empty.
The parts are `list`, `first`, `lag` and `tabs`.
"""

import asyncio
import itertools
import ssl
import statistics
import sys
import tempfile
import time
from collections import Counter
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, closing, contextmanager
from dataclasses import dataclass, replace
from datetime import timedelta
from pathlib import Path
from typing import Any

import requests
from playwright.async_api import Browser, Page
from warren.model.accesses import AccessRole
from warren.model.nodes import NodeRole, NodeSpec

from tests.bench.dashboard_tabs import SimulatedTab, Visit
from tests.bench.processes import Process
from tests.bench.scale import processes, snapshot
from tests.bench.scale.cluster import MANAGER_ADDRESSES, PLAIN_PYTHON, ScaleCluster, cluster_spec
from tests.bench.scale.simulator import Simulator, SimulatorProcess
from tests.bench.targets import report
from tests.browser.browser import DESK, browser
from tests.contract.support.manager_processes import Host, wait_until

PORT = 21442
NODES, TABS, TABS_AT_ONCE = 25, 200, 5
SERVICES = {"large": 4001, **{f"s{number}": 1 for number in range(999)}}
CHANGED_SERVICES = ("large", *(f"s{number}" for number in range(1, 10)))
CHANGE_INTERVAL = 0.1
ROUNDS = 5
LAG_SECONDS, TAB_SECONDS = 4, 12

OBSERVERS = """
window.measured = {tasks: [0], inputs: [0]};
new PerformanceObserver(list => measured.tasks.push(...list.getEntries().map(e => e.duration)))
  .observe({type: "longtask"});
addEventListener("keydown", event => measured.inputs.push(performance.now() - event.timeStamp));
new MutationObserver((_, observer) => {
  if (!document.querySelector("h1 .health")) return;
  observer.disconnect();
  requestAnimationFrame(() => setTimeout(() => { measured.shown = performance.now(); }));
}).observe(document, {childList: true, subtree: true});
"""
"""The script that records long tasks, input delays, and when the overview has been painted."""
TRANSFERRED = "performance.getEntries().reduce((sum, each) => sum + (each.transferSize || 0), 0)"


@dataclass(frozen=True, slots=True, kw_only=True)
class Site:
    """A cluster's gateway, and a viewer's session."""

    cluster: ScaleCluster
    session: requests.Session

    @property
    def manager(self) -> Host:
        return self.cluster.managers[0]

    @property
    def url(self) -> str:
        return f"https://{self.manager.address}:{PORT}"

    @property
    def pid(self) -> int:
        return processes.pid_of(self.manager)


def main() -> None:
    parts = sys.argv[1:] or ["list", "first", "lag", "tabs"]
    with tempfile.TemporaryDirectory() as name, _site(Path(name)) as site:
        if "list" in parts:
            _measure_list(site)
        if parts != ["list"]:
            site.cluster.simulator.call(Simulator.start_workers)
            site.cluster.wait_settled(time.monotonic() + 120)
            asyncio.run(_measure_in_browser(site, parts))
    print()


async def _measure_in_browser(site: Site, parts: list[str]) -> None:
    async with browser() as chrome:
        if "first" in parts:
            await _measure_first_view(site, chrome)
        async with _changing_tasks(site):
            for path in ("/", "/services/large", "/tasks") if "lag" in parts else ():
                await _measure_lag(site, chrome, path)
            if "tabs" in parts:
                await _measure_tabs(site, await _record_visit(site, chrome))


def _measure_list(site: Site) -> None:
    """Measures the whole request in the manager, including TLS, before any worker connects."""
    spent = []
    wait_until(lambda: _is_idle(site), "the manager is idle", 120)
    for _ in range(1 + ROUNDS):
        before = processes.cpu_seconds(site.pid)
        answer = site.session.get(f"{site.url}/api/v1/services?limit=1000", timeout=30)
        spent.append(1000 * (processes.cpu_seconds(site.pid) - before))
        assert len(answer.json()["items"]) == len(SERVICES)
    report("1,000 services in full, CPU time of the first request", spent[0], 100, "ms")
    report(
        "1,000 services in full, median of later requests", statistics.median(spent[1:]), 100, "ms"
    )


def _is_idle(site: Site) -> bool:
    before = processes.cpu_seconds(site.pid)
    time.sleep(0.5)
    return processes.cpu_seconds(site.pid) - before < 0.01


async def _measure_first_view(site: Site, chrome: Browser) -> None:
    """Opens the overview with an empty cache. A change before each view defeats the manager's."""
    times, sizes = [], []
    for _ in range(ROUNDS):
        async with _page(site, chrome) as page:
            site.cluster.simulator.call(Simulator.toggle_health, "s0")
            await asyncio.sleep(0.5)
            await page.goto(site.url)
            times.append(await (await page.wait_for_function("() => measured.shown")).json_value())
            await page.locator(".chart-sources").wait_for()
            sizes.append(await page.evaluate(TRANSFERRED) / 1000)
    report(
        "first view, until its problems are painted, median", statistics.median(times), 300, "ms"
    )
    report("first view, the first after the manager's start", times[0], None, "ms")
    report("first view, transferred, with the charts' code", max(sizes), 150, "KB")


async def _measure_lag(site: Site, chrome: Browser, path: str) -> None:
    """Presses keys while the page follows the changes. Browsers report only tasks above 50 ms."""
    async with _page(site, chrome) as page:
        await page.goto(site.url + path)
        await page.locator("main :is(tbody tr, .events li)").first.wait_for()
        await asyncio.sleep(0.5)
        await page.evaluate("Object.assign(measured, {tasks: [0], inputs: [0]})")
        end = time.monotonic() + LAG_SECONDS
        while time.monotonic() < end:
            await page.keyboard.press("Tab")
            await asyncio.sleep(0.07)
        measured: dict[str, Any] = await page.evaluate("measured")
    report(
        f"5,000 tasks, {path}: longest task (0 if under 50 ms)", max(measured["tasks"]), 50, "ms"
    )
    report(f"5,000 tasks, {path}: longest input delay", max(measured["inputs"]), 100, "ms")


async def _record_visit(site: Site, chrome: Browser) -> Visit:
    requested: Counter[str] = Counter()
    async with _page(site, chrome) as page:
        page.on("request", lambda each: requested.update([each.url.removeprefix(site.url)]))
        await page.goto(site.url)
        await page.locator(".chart-sources").wait_for()
        while sum(count for path, count in requested.items() if "/problems?" in path) < 4:
            await page.wait_for_event("request")
    return Visit(
        address=site.manager.address,
        port=PORT,
        tls=ssl.create_default_context(cafile=str(site.session.verify)),
        cookie="; ".join(f"{name}={value}" for name, value in site.session.cookies.items()),
        loaded=[path for path in requested if not path.startswith("/api/v1/events")],
        # Any path may be requested twice, because the event stream connects later.
        refetched=[path for path, count in requested.items() if count > 2],
    )


async def _measure_tabs(site: Site, visit: Visit) -> None:
    """Opens a few overviews at a time, and keeps all of them open."""
    manager = Process(pid=site.pid)
    before = manager.resident
    processes.reset_peak_memory(site.pid)
    async with asyncio.TaskGroup() as group:
        running = []
        for _ in range(TABS // TABS_AT_ONCE):
            tabs = [SimulatedTab(visit) for _ in range(TABS_AT_ONCE)]
            running += [group.create_task(tab.run()) for tab in tabs]
            for tab in tabs:
                await tab.is_live.wait()
        visit.latencies.clear()
        used = manager.seconds
        await asyncio.sleep(TAB_SECONDS)
        share = 100 * (manager.seconds - used) / TAB_SECONDS
        held = manager.resident - before
        growth = processes.peak_megabytes(site.pid) - before
        for each in running:
            each.cancel()
    report(f"{TABS} open tabs, peak growth of the manager's memory", growth, 20, "MB")
    report(f"{TABS} open tabs, growth at the end", held, None, "MB")
    report(f"{TABS} open tabs, the manager's CPU use, with the changes", share, None, "%")
    report(f"{TABS} open tabs, failed requests", len(visit.failures), 0)
    report(f"{TABS} open tabs, refetches per second", len(visit.latencies) / TAB_SECONDS, None)
    report(
        f"{TABS} open tabs, median refetch", 1000 * statistics.median(visit.latencies), None, "ms"
    )


@asynccontextmanager
async def _changing_tasks(site: Site) -> AsyncIterator[None]:
    async def change() -> None:
        for service in itertools.cycle(CHANGED_SERVICES):
            site.cluster.simulator.call(Simulator.toggle_health, service)
            await asyncio.sleep(CHANGE_INTERVAL)

    async with asyncio.TaskGroup() as group:
        changing = group.create_task(change())
        yield
        changing.cancel()


@asynccontextmanager
async def _page(site: Site, chrome: Browser) -> AsyncIterator[Page]:
    """Yields a blank page that is signed in, and has neither a cache nor a connection."""
    async with await chrome.new_context(ignore_https_errors=True, viewport=DESK) as context:  # type: ignore[arg-type]
        for name, value in site.session.cookies.items():
            await context.add_cookies([{"name": name, "value": value, "url": site.url}])
        await context.add_init_script(OBSERVERS)
        yield await context.new_page()


@contextmanager
def _site(directory: Path) -> Iterator[Site]:
    spec = replace(cluster_spec(), gateway_port=PORT)
    host = Host(directory, 1, spec=spec, address=MANAGER_ADDRESSES[0])
    host.node = NodeSpec(name=host.name, roles=(NodeRole.MANAGER,))
    host.create()
    ca_certificate, nodes = snapshot.write(host.config, directory, NODES, SERVICES)
    host.start(**PLAIN_PYTHON)
    try:
        address = f"{host.address}:{spec.api_port}"
        with closing(SimulatorProcess(ca_certificate, (address,))) as simulator:
            cluster = ScaleCluster(directory, [host], simulator)
            cluster.services.update(SERVICES)
            cluster.add_nodes(nodes)
            wait_until(host.cluster, "the manager serves", 120)
            with requests.Session() as session:
                yield _signed_in(Site(cluster=cluster, session=session))
    finally:
        host.kill()


def _signed_in(site: Site) -> Site:
    site.session.trust_env = False
    site.session.verify = str(site.manager.config.state_dir / "pki/ca.crt")
    with site.manager.client() as client:
        token = client.create_token("bench", role=AccessRole.VIEWER, valid=timedelta(hours=1))
    body = {"token": token.text}
    site.session.post(f"{site.url}/api/v1/session", json=body, timeout=30).raise_for_status()
    return site


if __name__ == "__main__":
    main()
