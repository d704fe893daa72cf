"""Tracks the features that this node reports. Some need a program, which may come at any time."""

from collections.abc import Callable, Mapping

from warren.drivers.host import polling
from warren.model.features import ALL_FEATURES, Feature
from warren.worker.notify import LatestValue

INTERVAL_SECONDS = 5.0


class FeatureMonitor:
    """Polls the host for the programs that features depend on."""

    def __init__(self, conditions: Mapping[Feature, Callable[[], bool]]) -> None:
        self._conditions = conditions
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
        absent = {feature.value for feature, is_met in self._conditions.items() if not is_met()}
        found = tuple(each for each in ALL_FEATURES if each not in absent)
        if self._last not in (None, found):
            self.updates.put(found)
        self._last = found
        return found
