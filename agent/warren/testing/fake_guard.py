"""Provides an in-memory `Guard` for tests."""

from collections import Counter, deque
from ipaddress import IPv4Address, IPv4Network

from warren.drivers.firewall.protocols import DropCounts, GuardConfig
from warren.model.callers import Callers
from warren.model.errors import WarrenError
from warren.model.proxies import INBOUND_PORT
from warren.model.services import Protocol


class FakeGuard:
    """Decides whether a connection's first packet reaches a task, as the kernel would."""

    def __init__(self) -> None:
        self.config: GuardConfig | None = None
        """The config from the last successful `apply`."""
        self.callers = Callers()
        """The callers from the last successful `apply`."""
        self.applied = 0
        """The number of successful `apply` calls."""
        self.failures: deque[WarrenError] = deque()
        """The errors that the next calls to `apply` raise, one per call."""
        self._reasons: Counter[str] = Counter()
        self._tasks: Counter[str] = Counter()

    async def apply(self, config: GuardConfig, callers: Callers) -> None:
        if self.failures:
            raise self.failures.popleft()
        self.config, self.callers = config, callers
        self.applied += 1

    async def dropped(self) -> DropCounts:
        return DropCounts(reasons=dict(self._reasons), tasks=dict(self._tasks))

    def allows_caller(self, caller: str, task: str, port: int = 0) -> bool:
        """Returns True if `caller` may connect to the task's address, on this TCP port."""
        if not self._is_inside(caller):
            return self._record("outside", allowed=False)
        if self._is_node(caller) or not _is_in(task, self.callers.guarded):
            return True
        allowed = task in self.callers.open or (task, caller) in self.callers.tasks
        allowed = allowed or any(
            each == task and _is_in(caller, network) for each, network in self.callers.networks
        )
        reason = "callers"
        if not allowed and (task, caller) in self.callers.mtls_only:
            reason, allowed = "plaintext", port == INBOUND_PORT
        self._tasks[task] += not allowed
        return self._record(reason, allowed=allowed)

    def allows_client(self, caller: str, port: int, protocol: Protocol = Protocol.TCP) -> bool:
        """Returns True if `caller` may connect to the published port."""
        if self._is_node(caller) or (protocol, port) not in self.callers.ports:
            return True
        allowed = any(
            (protocol, port) == each[:2] and _is_in(caller, each[2])
            for each in self.callers.clients
        )
        return self._record("clients", allowed=allowed)

    def _record(self, reason: str, *, allowed: bool) -> bool:
        self._reasons[reason] += not allowed
        return allowed

    def _is_inside(self, address: str) -> bool:
        config = self.config
        return config is None or any(
            _is_in(address, network) for network in (config.mesh_network, *config.task_networks)
        )

    def _is_node(self, address: str) -> bool:
        config = self.config
        if config is None or _is_in(address, config.mesh_network):
            return True
        subnet = IPv4Network((address, config.task_subnet_prefix), strict=False)
        is_task = any(_is_in(address, network) for network in config.task_networks)
        return is_task and IPv4Address(address) == subnet[1]


def _is_in(address: str, network: str) -> bool:
    return bool(network) and IPv4Address(address) in IPv4Network(network)
