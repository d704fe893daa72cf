"""Defines the host runtime: the programs that the agent runs on, and where they come from."""

from datetime import datetime, timedelta
from enum import Enum

from warren.model.records import dataclass

AGE_MAX = timedelta(days=60)
"""The age after which a portable runtime should be refreshed. The alert rule and the dashboard use
the same value.
"""


class RuntimeName(Enum):
    """SYSTEM is the distribution's packages. PORTABLE is Warren's own copy under /opt/warren."""

    SYSTEM = "system"
    PORTABLE = "portable"


@dataclass(frozen=True, slots=True, kw_only=True)
class HostRuntime:
    """The runtime of one host. It is only informational, and never affects the node's health.

    Agents of older releases report none, and always have the system runtime.
    """

    name: RuntimeName = RuntimeName.SYSTEM
    id: str = ""
    """The ID of a portable runtime."""
    updated: datetime | None = None
    """The date of Debian's security archive when the portable runtime was built from it."""
    message: str = ""
    """The reason why the ID and the age of a portable runtime are unknown."""

    @property
    def is_portable(self) -> bool:
        """True if the runtime gets its security updates from Warren instead of the host."""
        return self.name is RuntimeName.PORTABLE

    def is_outdated(self, now: datetime) -> bool:
        """Returns True if the runtime is known to be older than `AGE_MAX`."""
        return self.updated is not None and now - self.updated > AGE_MAX
