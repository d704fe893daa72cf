"""Defines the result of a step, and formats it for a terminal."""

import textwrap
from collections.abc import Mapping
from dataclasses import dataclass, field

CROWDED_TASKS_PER_NODE = 30
CROWDED_SUFFIX = f"-{CROWDED_TASKS_PER_NODE}"
"""The suffix of recorded steps that ran with 30 tasks per node instead of 10."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StepResult:
    """The outcome of one step at one cluster size."""

    nodes: int
    step: str
    failure: str = ""
    """The reason why the step failed. A failed step has no values of its own."""
    values: Mapping[str, float] = field(default_factory=dict)
    """The values that are specific to the step, such as its duration."""
    common: Mapping[str, float] = field(default_factory=dict)
    """The values that every step reports. They are missing if the step could not be run."""

    @property
    def has_caused_damage(self) -> bool:
        return bool(self.common.get("nodes_down") or self.common.get("tasks_lost"))

    def __str__(self) -> str:
        outcome = f"FAILED: {self.failure}" if self.failure else _pairs(self.values)
        details = textwrap.wrap(
            _pairs(self.common), 100, initial_indent="    ", subsequent_indent="    "
        )
        return "\n".join([f"{self.step} ({self.nodes:,} nodes): {outcome}", *details])


def _pairs(values: Mapping[str, float]) -> str:
    return " ".join(f"{name}={value}" for name, value in values.items())
