"""Provides an in-memory `drivers.ports.Resolver` for tests."""

from collections import deque
from collections.abc import Mapping

from warren.drivers.dns.protocols import ResolverConfig
from warren.model.errors import WarrenError

NXDOMAIN = None


class FakeResolver:
    """Answers queries from the applied records, like the real DNS server."""

    def __init__(self) -> None:
        self.failures: deque[WarrenError] = deque()
        """The errors that the next calls to `apply` raise, one per call."""
        self.config: ResolverConfig | None = None
        """The config that was applied last."""
        self._records: dict[str, list[tuple[str, str]]] = {}
        self._domain = ""

    async def apply(self, config: ResolverConfig, names: Mapping[str, tuple[str, ...]]) -> None:
        if self.failures:
            raise self.failures.popleft()
        self.config = config
        self._domain = config.domain
        self._records = {}
        for record in (record for records in names.values() for record in records):
            name, _, _, kind, value = record.split(" ", 4)
            if kind != "ZONE":
                self._records.setdefault(name, []).append((kind, value))

    def ask(self, name: str, kind: str = "A") -> tuple[str, ...] | None:
        """Returns the sorted values of an FQDN's records of this type, or NXDOMAIN if unknown."""
        known = f"{name}." in self._records or any(n.endswith(f".{name}.") for n in self._records)
        if not f".{name}".endswith((f".{self._domain}", ".in-addr.arpa")) or not known:
            return NXDOMAIN
        return tuple(sorted(v for k, v in self._records.get(f"{name}.", ()) if k == kind))

    async def close(self) -> None:
        """Does nothing."""
