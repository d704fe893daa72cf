"""Defines the commands of the autoscaler."""

from dataclasses import dataclass

from warren.model.autoscaling import ScalingStep
from warren.state.commands.versioning import since


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class ScaleService:
    """Changes the replica count, if the service is still as the autoscaler saw it.

    The service's version stays the same, so a step never conflicts with a user's change.
    """

    name: str
    expected_version: int
    step: ScalingStep


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class SetAutoscaleProblem:
    """Records why a metric is missing, or clears the record. Proposed by the autoscaler."""

    name: str
    problem: str
