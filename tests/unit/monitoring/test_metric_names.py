"""Tests that the daemons' metrics follow the Prometheus conventions."""

import subprocess
from collections.abc import Callable, Iterable

import pytest
from warren.telemetry import exposition
from warren.telemetry.exposition import Metric

from tests.unit.monitoring import every_metric
from tests.unit.monitoring.promtool import PROMTOOL, needs_promtool


@needs_promtool
@pytest.mark.parametrize(
    "daemon", [every_metric.all_manager_metrics, every_metric.all_worker_metrics]
)
def test_promtool_finds_no_problems(daemon: Callable[[], Iterable[Metric]]) -> None:
    text = exposition.render(daemon())

    checked = subprocess.run(
        [PROMTOOL, "check", "metrics"], input=text, text=True, capture_output=True, check=False
    )

    assert (checked.returncode, checked.stdout + checked.stderr) == (0, "")
