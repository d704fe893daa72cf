"""Measures the lag of the manager's event loop, which is the time by which a timer fires late.

Lag comes from a call that holds the loop, from a queue of short calls, or from a host that does not
run the process. The timer is frequent only while the loop is busy, so that an idle manager stays
idle.
"""

import asyncio
import logging
import time
from bisect import bisect_left
from collections.abc import Callable

from warren.telemetry import exposition

logger = logging.getLogger(__name__)

IDLE_INTERVAL = 0.5
BUSY_INTERVAL = 0.05
BUCKETS = (0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0)
_BUSY_SHARE = 0.05
"""The share of a core from which the event loop counts as busy."""
_BUSY_PERIOD = 1.0
"""The seconds for which the timer stays frequent after the loop was busy."""
_WARNING_LAG = 0.5
_WARNING_INTERVAL = 10.0


class EventLoopMonitor:
    """Samples the lag for the metrics and the log, and passes each sample to `on_sample`."""

    def __init__(
        self,
        on_sample: Callable[[float], None],
        monotonic: Callable[[], float] = time.monotonic,
        cpu_time: Callable[[], float] = time.thread_time,
    ) -> None:
        self._on_sample = on_sample
        self._monotonic = monotonic
        self._cpu_time = cpu_time
        self._counts = [0] * (len(BUCKETS) + 1)
        self._total = 0.0
        self._interval = IDLE_INTERVAL
        self._sampled_at, self._cpu_used = monotonic(), cpu_time()
        self._busy_at = self._warned_at = float("-inf")

    async def run(self) -> None:
        """Runs until canceled."""
        self._sampled_at, self._cpu_used = self._monotonic(), self._cpu_time()
        self._on_sample(0.0)
        while True:
            await asyncio.sleep(self._interval)
            self.sample()

    def sample(self) -> float:
        """Records the lag of the timer that has just fired, and returns the next interval."""
        now, cpu_used = self._monotonic(), self._cpu_time()
        elapsed, working = now - self._sampled_at, cpu_used - self._cpu_used
        lag = max(0.0, elapsed - self._interval)
        self._counts[bisect_left(BUCKETS, lag)] += 1
        self._total += lag
        self._on_sample(lag)
        if lag >= _WARNING_LAG and now - self._warned_at >= _WARNING_INTERVAL:
            self._warned_at = now
            logger.warning(
                "this manager stalled for %.1f s; its event loop used %.1f s of CPU time",
                lag,
                working,
            )
        if working > elapsed * _BUSY_SHARE or lag > BUSY_INTERVAL:
            self._busy_at = now
        self._interval = BUSY_INTERVAL if now - self._busy_at < _BUSY_PERIOD else IDLE_INTERVAL
        self._sampled_at, self._cpu_used = now, cpu_used
        return self._interval

    def metric(self) -> exposition.Metric:
        """Returns the histogram of all samples."""
        return exposition.histogram(
            "manager_event_loop_lag_seconds",
            "Seconds by which a timer in the manager's event loop fired late.",
            BUCKETS,
            self._counts,
            self._total,
        )
