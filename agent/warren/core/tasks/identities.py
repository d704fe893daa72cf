"""Decides when a task's certificate is renewed, and what an expired one means for the task.

All times are those of the worker's clock. The renewal is counted from the moment at which the
certificate arrived, so a clock that differs from the leader's causes neither late nor constant
renewals. `worker/tasks/identities.py` acts on these decisions.
"""

import zlib
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from warren.model.identities import StoredIdentity
from warren.model.identity_ca import BACKDATED, IdentityTrust
from warren.model.tasks import Health, TaskState, TaskStatus
from warren.model.units import format_duration

_RENEWALS_PER_LIFETIME = 7
_SPREAD = 0.25
"""The fraction of the renewal interval by which a renewal may be early."""
_PEM_END = "-----END CERTIFICATE-----"


@dataclass(frozen=True, slots=True, kw_only=True)
class Wanted:
    """The properties that a certificate would have if it were issued now."""

    signer: str
    """The key identifier of the CA, or "" if no manager has named it to this agent."""
    lifetime: timedelta
    aliases: tuple[str, ...] = ()


def renewal_delay(task_id: str, stored: StoredIdentity, wanted: Wanted, now: datetime) -> timedelta:
    """Returns the time until the task's certificate must be renewed, or zero if it is due.

    A certificate is renewed after at most a seventh of its lifetime, or of the cluster's lifetime
    if that has been shortened. The exact time differs for each task and certificate, so that tasks
    that started together do not keep asking together.
    """
    if wanted.signer not in ("", stored.signer) or set(wanted.aliases) != set(stored.aliases):
        return timedelta()
    if now < stored.received_at:  # The clock was set back.
        return timedelta()
    lifetime = min(stored.identity.expires_at - stored.issued_at, wanted.lifetime)
    interval = lifetime / _RENEWALS_PER_LIFETIME
    draw = zlib.crc32(f"{task_id} {stored.issued_at.timestamp()}".encode()) / 2**32
    return max(stored.received_at + interval * (1 - _SPREAD * draw) - now, timedelta())


def with_trust(stored: StoredIdentity, trust: IdentityTrust | None) -> StoredIdentity:
    """Returns the identity with the CAs of `trust`.

    A different order is not a change, because each change costs the task's proxy a reload.
    """
    if trust is None or _blocks(trust.certificates) == _blocks(stored.identity.trusted_cas):
        return stored
    identity = replace(stored.identity, trusted_cas=trust.certificates)
    return replace(stored, identity=identity, needs_signal=True)


def explain_expiry(stored: StoredIdentity, expires_at: datetime, cause: str) -> str:
    """Returns the message for a task whose certificate in use expired at `expires_at`.

    `cause` is the reason why no newer certificate has arrived, if one is known.
    """
    if stored.identity.expires_at <= stored.received_at:
        return "its identity certificate had expired when it arrived: this node's clock is ahead"
    if expires_at < stored.identity.expires_at and not cause:
        cause = "its proxy has not loaded the new one"
    message = f"its identity certificate expired at {expires_at:%Y-%m-%d %H:%M:%S} UTC"
    return f"{message}: {cause}" if cause else message


def explain_clock(stored: StoredIdentity) -> str:
    """Returns a message if new certificates are not valid yet by this node's clock, or ""."""
    behind = stored.issued_at - stored.received_at
    if behind <= BACKDATED:
        return ""
    rounded = format_duration(timedelta(minutes=behind // timedelta(minutes=1)))
    return f"the node's clock was {rounded} behind at the last renewal, so TLS connections may fail"


def status_of(status: TaskStatus, expiry: str) -> TaskStatus:
    """Returns the status to report, given the message of `explain_expiry` or "".

    The task is not restarted, because a restart would not get it a certificate.
    """
    if not expiry or status.state is not TaskState.RUNNING:
        return status
    return replace(status, health=Health.UNHEALTHY, message=f"not ready: {expiry}", last_log="")


def _blocks(bundle: str) -> frozenset[str]:
    return frozenset(block.strip() for block in bundle.split(_PEM_END))
