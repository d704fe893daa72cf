"""Converts problems to plain data, for the CLI, the modules and REST."""

from collections.abc import Iterable
from typing import Any

from warren.model import units
from warren.model.problems import ProblemView, Severity


def report(problem: ProblemView) -> dict[str, Any]:
    """Returns a problem as plain data."""
    return {
        "severity": problem.severity.value,
        "kind": problem.kind,
        "name": problem.name,
        "message": problem.message,
        "since": units.format_time(problem.since) if problem.since is not None else None,
    }


def failing(problems: Iterable[ProblemView], fail_on: str) -> list[ProblemView]:
    """Returns the problems that reach a severity, or none for `never`."""
    return [p for p in problems if fail_on != "never" and p.severity.reaches(Severity(fail_on))]
