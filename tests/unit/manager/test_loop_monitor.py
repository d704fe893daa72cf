"""Tests the measurement of event loop lag."""

import pytest
from warren.manager.loop_monitor import BUSY_INTERVAL, IDLE_INTERVAL, EventLoopMonitor
from warren.telemetry import exposition

from tests.unit.manager.manager_kit import Stopwatch


class Process:
    def __init__(self) -> None:
        self.wall, self.cpu = Stopwatch(), Stopwatch()
        self.lags: list[float] = []
        self.monitor = EventLoopMonitor(self.lags.append, self.wall.read, self.cpu.read)
        self.interval = IDLE_INTERVAL

    def tick(self, *, lag: float = 0.0, cpu: float = 0.0) -> float:
        self.wall.seconds += self.interval + lag
        self.cpu.seconds += cpu
        self.interval = self.monitor.sample()
        return self.interval


def test_the_histogram_counts_each_lag() -> None:
    process = Process()

    for lag in (0.0, 0.0625, 0.125, 16.0):
        process.tick(lag=lag)

    lines = exposition.render([process.monitor.metric()]).splitlines()
    assert process.lags == pytest.approx([0.0, 0.0625, 0.125, 16.0])
    assert {
        'warren_manager_event_loop_lag_seconds_bucket{le="0.01"} 1.0',
        'warren_manager_event_loop_lag_seconds_bucket{le="0.1"} 2.0',
        'warren_manager_event_loop_lag_seconds_bucket{le="10.0"} 3.0',
        "warren_manager_event_loop_lag_seconds_count 4.0",
    } <= set(lines)


def test_the_timer_is_frequent_only_while_the_loop_is_busy() -> None:
    process = Process()

    idle, busy = process.tick(cpu=0.001), process.tick(cpu=0.2)
    afterwards = [process.tick() for _ in range(25)]

    assert (idle, busy, afterwards[-1]) == (IDLE_INTERVAL, BUSY_INTERVAL, IDLE_INTERVAL)


def test_long_holds_are_logged_without_flooding_the_log(caplog: pytest.LogCaptureFixture) -> None:
    process = Process()

    for lag in (0.2, 1.5, 1.5):
        process.tick(lag=lag, cpu=lag)

    assert caplog.messages == [
        "this manager stalled for 1.5 s; its event loop used 1.5 s of CPU time"
    ]
