"""Tests that the report of a register that is not linearizable shows the cause."""

from warren.model.errors import Conflict

from tests.faults.chaos.checks import violations
from tests.simulation.linearizability import Operation, OperationKind


def an_operation(kind, value, at):
    return Operation(key="x", kind=kind, value=value, called_at=at, returned_at=at + 0.5)


WRITES = [an_operation(OperationKind.WRITE, f"v{at}", at) for at in range(100)]


def test_a_linearizable_history_has_no_report():
    assert violations([*WRITES, an_operation(OperationKind.READ, "v99", 100)], {}) == []


def test_a_stale_read_is_shown_with_its_write():
    (report,) = violations([*WRITES, an_operation(OperationKind.READ, "v3", 100)], {})

    assert "read v3 from 100.000 to 100.500" in report
    assert "write v3 from 3.000 to 3.500" in report
    assert "v50" not in report


def test_a_refused_write_that_was_read_is_shown_with_its_error():
    history = [*WRITES, an_operation(OperationKind.READ, "ghost", 100)]

    (report,) = violations(history, {("x", "ghost"): Conflict("x was changed")})

    assert report.endswith("write ghost failed with Conflict('x was changed')")
