"""Provides an in-memory `drivers.ports.Proxies` for tests."""

from collections.abc import Awaitable, Callable
from pathlib import Path

from warren.drivers.host.protocols import Mount
from warren.drivers.proxy import config
from warren.model.errors import ProxyUnreachable, WarrenError
from warren.model.proxy_plans import DesiredProxy
from warren.model.proxy_stats import OutboundStats, ProxyStats


class FakeProxies:
    """Records the desired state of each proxy. A proxy responds as soon as it is prepared."""

    def __init__(self) -> None:
        self.files: dict[str, DesiredProxy] = {}
        """The state with which each task's proxy would start, by task ID."""
        self.served: dict[str, DesiredProxy] = {}
        """The state of each proxy after its last successful `apply`."""
        self.failures: dict[str, WarrenError] = {}
        """The error that calls to a task's process raise until the entry is removed."""
        self.warnings: dict[str, str] = {}
        """The warning that `apply` returns for a task."""
        self.stats: dict[str, ProxyStats] = {}
        """The counters to return instead of zeros."""
        self.busy: set[str] = set()
        """The IDs of the tasks whose proxies have calls in progress."""
        self.applied = 0
        self._redirected: dict[str, set[object]] = {}

    async def prepare(self, task_id: str, desired: DesiredProxy) -> Mount:
        self.files[task_id] = desired
        self._redirected.setdefault(task_id, _redirected(desired))
        source = Path("/run/warren/proxies") / task_id
        return Mount(source=source, target=config.DIRECTORY, read_only=False)

    async def apply(
        self, task_id: str, desired: DesiredProxy, load_rules: Callable[[], Awaitable[None]]
    ) -> str:
        self.applied += 1
        if task_id in self.files:
            self.files[task_id] = desired
        self._require_running(task_id)
        if self._redirected[task_id] != _redirected(desired):
            await load_rules()
            self._require_running(task_id)
            self._redirected[task_id] = _redirected(desired)
        self.served[task_id] = desired
        return self.warnings.get(task_id, "")

    async def statistics(self, task_id: str) -> ProxyStats:
        self._require_running(task_id)
        outbound = (
            OutboundStats(
                callee=callee.name,
                port=port.target,
                mtls_endpoints=sum(each.proxied for each in callee.endpoints),
                plaintext_endpoints=sum(not each.proxied for each in callee.endpoints),
            )
            for callee in self.files[task_id].plan.callees
            for port in callee.ports
        )
        return self.stats.get(task_id, ProxyStats(outbound=tuple(outbound)))

    async def is_busy(self, task_id: str) -> bool:
        self._require_running(task_id)
        return task_id in self.busy

    def remove(self, task_id: str) -> None:
        for known in (self.files, self.served, self._redirected):
            known.pop(task_id, None)

    def task_ids(self) -> frozenset[str]:
        return frozenset(self.files)

    def _require_running(self, task_id: str) -> None:
        if task_id not in self.files:
            raise ProxyUnreachable("the proxy has not been started")
        if task_id in self.failures:
            raise self.failures[task_id]


def _redirected(desired: DesiredProxy) -> set[object]:
    return {(each.vip, port.target) for each in desired.plan.callees for port in each.ports}
