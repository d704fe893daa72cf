"""Provides an in-memory `drivers.ports.Ingress` for tests."""

import zlib
from collections import Counter, deque
from dataclasses import dataclass, replace
from ipaddress import IPv4Address, IPv4Network

from warren.drivers.edge.protocols import IngressReport, IngressStats, RouteStats
from warren.model.errors import WarrenError
from warren.model.ingress import NEW, ProxyConfig, RouteMode, Server, Site, TrafficSplit


@dataclass(frozen=True, slots=True, kw_only=True)
class FakeResponse:
    """The response that a client receives."""

    status: int
    task: str = ""
    """The address of the task that responded, or the service's virtual IP if no task is known."""
    location: str = ""


class FakeIngress:
    """Routes requests like the real proxy. Tasks always respond with 200."""

    def __init__(self, kept: ProxyConfig | None = None) -> None:
        self.served = kept or ProxyConfig()
        self.report = IngressReport()
        """The report that `apply` returns."""
        self.failures: deque[WarrenError] = deque()
        """The errors that the next calls to `apply` raise, one per call."""
        self.applied = 0
        self._requests = Counter[str]()

    async def kept(self) -> ProxyConfig:
        return replace(self.served, sites={})

    async def apply(self, served: ProxyConfig) -> IngressReport:
        self.applied += 1
        if self.failures:
            raise self.failures.popleft()
        if not self.report.down:
            self.served = served
        return self.report

    async def figures(self) -> IngressStats:
        routes = {
            site.route.id: RouteStats(requests=self._requests[site.name])
            for site in self.served.sites.values()
        }
        return IngressStats(routes=routes)

    def ask(
        self, host: str, path: str = "/", *, source: str = "127.0.0.1", tls: bool = False
    ) -> FakeResponse:
        """Simulates a client request."""
        site = self._find(host, f"{path}/")
        if site is None:
            return FakeResponse(status=404)
        mode = self.served.doors[site.name]
        if mode is RouteMode.CLOSED or (mode is RouteMode.PENDING and not tls):
            return FakeResponse(status=503)
        if mode is RouteMode.SECURE and not tls:
            return FakeResponse(status=308, location=f"https://{host}{path}")
        self._requests[site.name] += 1
        if site.route.redirect:
            return FakeResponse(status=308, location=f"{site.route.redirect.rstrip('/')}{path}")
        pool = site.name + (NEW if self._uses_new_pool(site, source) else "")
        tasks = [server.address for server in self.served.pools[pool] if server is not None]
        if tasks:
            return FakeResponse(status=200, task=tasks[self.applied % len(tasks)])
        virtual = site.virtual.partition(":")[0]
        return FakeResponse(status=200, task=virtual) if virtual else FakeResponse(status=503)

    def servers(self, pool: str) -> tuple[Server, ...]:
        """Returns the servers in the pool's occupied slots."""
        return tuple(server for server in self.served.pools.get(pool, ()) if server is not None)

    def _find(self, host: str, path: str) -> Site | None:
        for name in (host.lower(), f"*.{host.lower().partition('.')[2]}"):
            fitting = [
                site
                for site in self.served.sites.values()
                if site.route.route.host == name
                and path.startswith(f"{site.route.route.path.rstrip('/')}/")
            ]
            if fitting:
                return max(fitting, key=lambda site: len(site.route.route.path))
        return None

    def _uses_new_pool(self, site: Site, source: str) -> bool:
        split: TrafficSplit | None = self.served.trials.get(site.name)
        if split is None:
            return False
        networks = site.pin.networks if site.pin is not None else ()
        if any(IPv4Address(source) in IPv4Network(network) for network in networks):
            return True
        return zlib.crc32(f"{source} {split.service}".encode()) % 10_000 < split.share
