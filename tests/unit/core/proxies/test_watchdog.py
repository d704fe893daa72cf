"""Tests when a silent proxy counts as frozen."""

from collections.abc import Iterable
from itertools import count, repeat

import pytest
from warren.core.proxies import watchdog


@pytest.mark.parametrize(
    ("cpu_seconds", "samples"),
    [
        pytest.param(repeat(3.0), 5, id="stopped"),
        pytest.param(count(3.0, 0.0001), 5, id="only its master runs"),
        pytest.param(count(3.0, 0.0006), 60, id="starved"),
        pytest.param(count(3.0, 0.9), 60, id="busy"),
        pytest.param(repeat(None), 60, id="unknown"),
    ],
)
def test_only_a_proxy_that_uses_no_cpu_time_is_restarted_early(
    cpu_seconds: Iterable[float | None], samples: int
) -> None:
    silence, readings = watchdog.Silence(), iter(cpu_seconds)

    while not silence.is_frozen:
        silence = watchdog.record(silence, next(readings))

    assert silence.samples == samples
