"""Tests `warren cluster rebalance` against an in-memory manager."""

from warren.model.services import ServiceSpec

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import Run

REBALANCE = ("cluster", "rebalance", "--budget", "5")


def test_moves_are_shown_before_and_while_they_are_made(
    warren: Run, manager: InMemoryManager
) -> None:
    manager.put(ServiceSpec(name="web", image="web:1", replicas=6))
    warren("node", "drain", "m3")
    warren("node", "update", "m3", "--availability", "active")

    shown = warren(*REBALANCE, "--dry-run")
    made = warren(*REBALANCE)
    again = warren(*REBALANCE)

    assert shown.out == made.out == "web.6: m2 -> m3\nweb.4: m1 -> m3\n"
    assert again.out == "nothing to move\n"
    assert warren("cluster", "rebalance", "--budget", "none").code != 0
