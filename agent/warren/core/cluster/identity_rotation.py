"""Decides how the identity CA is created and replaced.

A rotation has three phases, so that every task accepts every other task's certificate at all times.
Tasks first trust both CAs, then get certificates from the new one, and finally stop trusting the
old one. A phase ends when every node that has a task with an identity has acknowledged it. Other
nodes need not: a node receives the current CAs before any certificate.
"""

from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime, timedelta

from warren.core.cluster import identity_names
from warren.model.identity_ca import IdentityCa, IdentityCaPhase, IdentityReport
from warren.model.pem import certificates_in
from warren.model.services import Secret
from warren.state.cluster import ClusterState
from warren.state.commands import SetIdentityCa

RELOAD_TIME_MAX = timedelta(minutes=1)

Reports = Mapping[str, IdentityReport]
"""The latest report of each connected node, by node ID."""


def ca_of(state: ClusterState) -> IdentityCa | None:
    """Returns the identity CA, or None if no task has needed it yet."""
    return state.cluster.identity_ca if state.cluster is not None else None


def is_rotating(state: ClusterState) -> bool:
    ca = ca_of(state)
    return ca is not None and ca.phase is not IdentityCaPhase.STABLE


def create(certificate: str, key: Secret, now: datetime) -> SetIdentityCa:
    """Stores the first identity CA."""
    return SetIdentityCa(ca=IdentityCa(certificates=certificate, key=key, since=now, step=1))


def start(
    ca: IdentityCa, certificate: str, key: Secret, *, now: datetime, overlap: timedelta
) -> SetIdentityCa:
    """Starts a rotation to a new CA. The `trust` phase lasts for at least `overlap`."""
    assert ca.phase is IdentityCaPhase.STABLE
    both = replace(
        ca,
        certificates=ca.certificates + certificate,
        next_key=key,
        overlap_until=now + overlap if overlap else None,
    )
    return _enter(IdentityCaPhase.TRUST, both, now)


def shorten_overlap(ca: IdentityCa, until: datetime) -> SetIdentityCa | None:
    """Shortens the `trust` phase. Returns None if that would not end it earlier."""
    if ca.overlap_until is None or until >= ca.overlap_until:
        return None
    return _enter(ca.phase, replace(ca, overlap_until=until), ca.since)


def advance(state: ClusterState, applied_at: datetime, now: datetime) -> SetIdentityCa | None:
    """Returns the next step of the rotation, or None if it is not due.

    `applied_at` is the time since which no node has been pending.
    """
    ca = ca_of(state)
    if ca is None or (ca.overlap_until is not None and now < ca.overlap_until):
        return None
    if now < applied_at + _reload_time(state, ca):
        return None
    match ca.phase:
        case IdentityCaPhase.STABLE:
            return None
        case IdentityCaPhase.TRUST:
            old, new = certificates_in(ca.certificates)
            signing = replace(
                ca, certificates=new + old, key=ca.next_key, next_key=Secret(""), overlap_until=None
            )
            return _enter(IdentityCaPhase.REISSUE, signing, now)
        case IdentityCaPhase.REISSUE:
            new, _ = certificates_in(ca.certificates)
            return _enter(IdentityCaPhase.RETIRE, replace(ca, certificates=new), now)
        case IdentityCaPhase.RETIRE:
            return _enter(IdentityCaPhase.STABLE, ca, now)


def pending_nodes(state: ClusterState, reports: Reports) -> tuple[str, ...]:
    """Returns the names of the nodes that a rotation is waiting for.

    A node that is not connected counts until its tasks are lost, because they may still be serving.
    """
    ca = ca_of(state)
    if ca is None or ca.phase is IdentityCaPhase.STABLE:
        return ()
    return tuple(
        sorted(
            node.spec.name
            for node in state.nodes.values()
            if node.id not in reports or reports[node.id].step != ca.step
            if any(map(identity_names.needs_identity, state.tasks_on(node.id)))
        )
    )


def _reload_time(state: ClusterState, ca: IdentityCa) -> timedelta:
    """Returns the time that programs get to read their new files.

    A node's acknowledgment covers its proxies, but it cannot tell when a program has reloaded.
    """
    assert state.cluster is not None
    is_read_by_programs = ca.phase is not IdentityCaPhase.RETIRE and any(
        task.template.identity is not None and identity_names.needs_identity(task)
        for task in state.tasks.values()
    )
    lifetime = state.cluster.spec.effective_identity_lifetime
    return min(RELOAD_TIME_MAX, lifetime / 10) if is_read_by_programs else timedelta()


def _enter(phase: IdentityCaPhase, ca: IdentityCa, now: datetime) -> SetIdentityCa:
    return SetIdentityCa(ca=replace(ca, phase=phase, since=now, step=ca.step + 1))
