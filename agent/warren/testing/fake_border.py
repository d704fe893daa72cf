"""Provides an in-memory `drivers.border.protocol.Border` for tests."""

from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import timedelta

from warren.drivers.border import peers
from warren.drivers.border.protocols import BorderConfig
from warren.model.errors import PartlyApplied, WarrenError
from warren.model.links import BorderLink
from warren.testing.builders import a_mesh_key


class FakeBorder:
    """Stores the configuration as the host would. Tests read `configs` and set `round_trips`."""

    def __init__(self) -> None:
        self.key = ""
        """The public key, which is created on first request."""
        self.configs: list[BorderConfig] = []
        """The configurations that were applied, in order."""
        self.failures: deque[WarrenError] = deque()
        """The errors that the next calls to `apply` raise, one per call."""
        self.round_trips: dict[str, timedelta] = {}
        """The round-trip time of each link whose remote border node answers, by block."""
        self.reconnected: list[str] = []
        """The block of each call to `reconnect`."""
        self._config: BorderConfig | None = None
        self._keys_made = 0
        self._watchers: list[Callable[[], None]] = []

    def flush_rules(self) -> None:
        """Removes the rules, as another program would."""
        self._config = None
        for changed in self._watchers:
            changed()

    async def public_key(self) -> str:
        if not self.key:
            self._keys_made += 1
            self.key = a_mesh_key(f"border {self._keys_made}")
        return self.key

    async def open_blocks(self) -> frozenset[str]:
        if self._config is None:
            return frozenset()
        return self._config.open_blocks & {link.block for link in self._config.links}

    async def apply(self, config: BorderConfig) -> None:
        if self.failures:
            raise self.failures.popleft()
        self.configs.append(config)
        self._config = config
        if errors := peers.plan(config.links, ()).errors:
            raise PartlyApplied("; ".join(errors))

    async def ping(self, link: BorderLink, timeout: timedelta) -> timedelta | None:
        links = self._config.links if self._config is not None else ()
        is_configured = any(each.block == link.block for each in links)
        return self.round_trips.get(link.block) if is_configured else None

    async def reconnect(self, link: BorderLink) -> None:
        self.reconnected.append(link.block)

    @contextmanager
    def watch(self, changed: Callable[[], None]) -> Iterator[None]:
        self._watchers.append(changed)
        try:
            yield
        finally:
            self._watchers.remove(changed)

    async def remove(self) -> None:
        self._config, self.key = None, ""
