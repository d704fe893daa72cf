"""Builds the usage samples that a simulated worker reports."""

import math
from array import array
from collections.abc import Sequence
from datetime import timedelta

from warren.model.usage_history import NodeSamples


def some_samples(
    *,
    age: timedelta = timedelta(),
    uptime: timedelta = timedelta(days=1),
    **series: Sequence[float | None],
) -> NodeSamples:
    """Returns samples that end with the given values of each metric. None is a gap."""
    packed = {
        metric: array("f", (math.nan if each is None else each for each in values)).tobytes()
        for metric, values in series.items()
    }
    return NodeSamples(age=age, uptime=uptime, series=packed)
