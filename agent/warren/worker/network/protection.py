"""Keeps the rules of node protection in sync with the assignment and with the host's ports."""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass

from warren.config import Config
from warren.core.traffic import protection
from warren.drivers.firewall.protocols import NodeFirewall
from warren.model.assignments import Assignment
from warren.model.conditions import Subsystem
from warren.model.reserved_ports import ReservedPort
from warren.worker.conditions import CheckFactory, ignore, unchecked
from warren.worker.sync_loop import SyncLoop


@dataclass(frozen=True, slots=True, kw_only=True)
class ProtectionDrivers:
    """The drivers that protect the node."""

    firewall: NodeFirewall
    read_ssh_ports: Callable[[], frozenset[int]]


class ProtectionController:
    """Applies the rules. Each periodic resync reads the host's ports again."""

    def __init__(
        self,
        drivers: ProtectionDrivers | None,
        config: Config,
        host_ports: Callable[[], tuple[ReservedPort, ...]],
        new_check: CheckFactory = unchecked,
    ) -> None:
        self._drivers = drivers
        self._config = config
        self._policy = config.protection
        self._host_ports = host_ports
        checked = new_check(Subsystem.BALANCER) if drivers is not None else ignore
        self._loop = SyncLoop("node protection", self._apply, same=_is_same, checked=checked)
        self.ready = asyncio.Event()
        """The event that is set once tasks may start. After a reboot, the rules come first."""

    def assign(self, assignment: Assignment) -> None:
        """Sets the desired rules from an assignment."""
        if not self._is_on(assignment):
            self.ready.set()
        self._loop.set_desired(assignment)

    async def run(self) -> None:
        """Keeps the rules in sync until canceled."""
        await self._loop.run()

    def _is_on(self, assignment: Assignment) -> bool:
        in_cluster = assignment.spec.protect_nodes
        return self._drivers is not None and self._policy.is_on(in_cluster=in_cluster)

    async def _apply(self, assignment: Assignment) -> None:
        if self._drivers is None:
            return
        rules = None
        if self._is_on(assignment):
            ssh = await asyncio.to_thread(self._drivers.read_ssh_ports)
            rules = protection.rules(
                assignment,
                self._policy,
                self._config.protected_networks,
                (*self._host_ports(), *(ReservedPort(port=port, component="SSH") for port in ssh)),
                mesh_interface=self._config.mesh_interface,
                public_address=self._config.public_address,
            )
        await self._drivers.firewall.apply(rules)
        self.ready.set()


def _is_same(old: Assignment, new: Assignment) -> bool:
    """Returns True if the rest can wait for the next resync."""
    return old.spec == new.spec
