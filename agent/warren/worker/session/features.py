"""Tracks the features that this node reports. Proxies need HAProxy, which may come at any time."""

from collections.abc import Callable

from warren.drivers.host import polling
from warren.model.features import ALL_FEATURES, Feature
from warren.worker.notify import LatestValue

INTERVAL_SECONDS = 5.0
_WITHOUT_PROXIES = tuple(each for each in ALL_FEATURES if each != Feature.PROXIES.value)


class FeatureMonitor:
    """Polls the host for the programs that features depend on."""

    def __init__(self, can_run_proxies: Callable[[], bool]) -> None:
        self._can_run_proxies = can_run_proxies
        self._last: tuple[str, ...] | None = None
        self.updates = LatestValue[tuple[str, ...]]()
        """The changes after the first `read`, whose result is sent in Hello."""

    async def run(self) -> None:
        """Polls until canceled."""
        while True:
            self.read()
            await polling.wait_tick(INTERVAL_SECONDS)

    def read(self) -> tuple[str, ...]:
        """Returns the current features, and queues them for the manager if they have changed."""
        found = ALL_FEATURES if self._can_run_proxies() else _WITHOUT_PROXIES
        if self._last not in (None, found):
            self.updates.put(found)
        self._last = found
        return found
