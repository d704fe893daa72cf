"""Defines the interface of a node's firewalls."""

from collections.abc import (
    Mapping,
)
from dataclasses import dataclass, field
from typing import Protocol

from warren.model.callers import Callers
from warren.model.protection import ProtectionRules


@dataclass(frozen=True, slots=True, kw_only=True)
class GuardConfig:
    """The cluster's networks, which only its nodes and tasks may reach."""

    mesh_network: str
    task_network: str
    extra_task_networks: tuple[str, ...] = ()
    vip_network: str
    task_subnet_prefix: int
    """The prefix length of each node's subnet. The subnet's first address belongs to the node."""

    @property
    def task_networks(self) -> tuple[str, ...]:
        """All networks for tasks."""
        return (self.task_network, *self.extra_task_networks)


@dataclass(frozen=True, slots=True, kw_only=True)
class DropCounts:
    """The number of packets that the firewall has dropped since its rules were loaded."""

    reasons: Mapping[str, int] = field(default_factory=dict)
    tasks: Mapping[str, int] = field(default_factory=dict)
    """The packets from disallowed callers, by the address of the destination task."""


class Guard(Protocol):
    """The firewall that stops this host from forwarding disallowed traffic to its tasks."""

    async def apply(self, config: GuardConfig, callers: Callers) -> None:
        """Applies the rules in one transaction. Open connections continue even if now disallowed.

        Call this every few seconds as well, to restore rules that another program removed.
        """

    async def dropped(self) -> DropCounts:
        """Returns the drop counters, which are empty while no rules are loaded."""


class NodeFirewall(Protocol):
    """The firewall that keeps tasks from certain networks and from this host's private ports."""

    async def apply(self, rules: ProtectionRules | None) -> None:
        """Applies the rules in one transaction, or removes them. Open connections continue.

        Call this every few seconds as well, to restore rules that another program removed.
        """
