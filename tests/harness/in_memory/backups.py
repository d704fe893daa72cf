"""Simulates the workers' part of backups and restores. Every step ends immediately."""

from collections import defaultdict
from dataclasses import dataclass, field
from datetime import timedelta

from warren.api import convert, warren_pb2
from warren.model.backups import BackupOrder, BackupReport, BackupStep, Snapshot
from warren.testing.builders import NOON


@dataclass(kw_only=True)
class ScriptedBackups:
    """The repositories of all workers, and their responses to the leader's orders."""

    repositories: dict[str, list[Snapshot]] = field(default_factory=lambda: defaultdict(list))
    errors: dict[BackupStep, str] = field(default_factory=dict)
    finishes: bool = True
    """False to leave storing and fetching without a response."""
    orders: list[BackupOrder] = field(default_factory=list)

    def answer(
        self, _node_id: str, command: warren_pb2.BackupCommand
    ) -> warren_pb2.BackupAnswer | None:
        """Returns the response to an order, or None if there is none."""
        order = convert.from_message(command.order, BackupOrder)
        self.orders.append(order)
        if order.step in (BackupStep.STORE, BackupStep.FETCH) and not self.finishes:
            return None
        stored, error = self.repositories[order.run.source], self.errors.get(order.step, "")
        found = tuple(stored) if order.step is BackupStep.LIST else ()
        if order.step is BackupStep.STORE and not error:
            at, number = NOON + timedelta(days=len(stored)), str(len(stored) + 1)
            found = (
                Snapshot(id=number * 64, created_at=at, series=order.series, size=2048, added=1024),
            )
            stored += found
        report = convert.to_message(BackupReport(done=True, percent=100, snapshots=found))
        return warren_pb2.BackupAnswer(request_id=command.request_id, report=report, error=error)
