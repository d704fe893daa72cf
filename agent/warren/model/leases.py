"""Defines leases, which prevent two plays from taking hosts down at the same time."""

import re
from datetime import datetime, timedelta
from typing import Annotated

from warren.model.constraints import DNS_LABEL
from warren.model.records import dataclass

MAINTENANCE = "maintenance"
"""The lease that playbooks take before they take a host down."""
_CLAIM = re.compile(r"([a-z0-9-]+):([0-9]+)")


@dataclass(frozen=True, slots=True, kw_only=True)
class LeaseClaim:
    """The proof of holding a lease, which the holder sends with each node change.

    The cluster rejects the claim if someone else has taken the lease since.
    """

    name: str
    token: int

    def __str__(self) -> str:
        return f"{self.name}:{self.token}"


def parse_claim(text: str) -> LeaseClaim:
    """Parses a claim in the form `NAME:TOKEN`, or raises ValueError."""
    found = _CLAIM.fullmatch(text)
    if found is None:
        raise ValueError("must be NAME:TOKEN, as returned when the lease was taken")
    return LeaseClaim(name=found[1], token=int(found[2]))


@dataclass(frozen=True, slots=True, kw_only=True)
class Lease:
    """A granted lease. It may have expired; `state/leases.py` determines when it is free again."""

    name: Annotated[str, DNS_LABEL]
    token: int = 0
    """The fencing token. It is the log index of the grant, so it increases with each grant."""
    holder: str
    """The user and host that hold the lease, such as `anna@ci-7`."""
    reason: str = ""
    job: str = ""
    """The URL of the automation job that took the lease."""
    valid: timedelta
    """The lease duration, counted from each renewal."""
    taken_at: datetime
    expires_at: datetime
    nodes: tuple[str, ...] = ()
    """The IDs of the nodes that were drained under the lease."""
    broke: str = ""
    """The reason for breaking the previous holder's lease, or empty if the lease was free."""

    @property
    def claim(self) -> LeaseClaim:
        """The claim that the holder presents."""
        return LeaseClaim(name=self.name, token=self.token)


@dataclass(frozen=True, slots=True, kw_only=True)
class LeaseView:
    """The status of a lease at a point in time."""

    lease: Lease
    expired: bool = False
    unfinished: tuple[str, ...] = ()
    """The nodes that the holder has not brought back, such as `w2 is drained`.

    An expired lease is not free while there are any.
    """
