"""Defines the Raft configuration and the membership changes that are allowed.

Invariants: changes happen one at a time and affect one member each, so that any quorums before and
after a change overlap. A new member starts as a learner and becomes a voter once it has caught up.
A change that would leave no quorum in contact is rejected. A removed member never returns under the
same ID.

This module does no I/O. `node.py` appends the configuration that `change` returns to the log.
"""

from collections.abc import Collection
from dataclasses import dataclass, replace
from enum import Enum
from functools import cached_property

from warren.store.raft import raft_pb2

REMOVED_RETAINED = 1000
"""The number of removed IDs retained. IDs are never reused, so only a very old host can rejoin."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Member:
    """A manager in a Raft configuration."""

    node_id: str
    address: str
    """The mesh `address:port`."""
    voter: bool = False
    """True for a voter, False for a learner."""


@dataclass(frozen=True, kw_only=True)
class Configuration:
    """The members at one log index. It has no slots, so that its properties can be cached."""

    members: tuple[Member, ...] = ()
    """The members, sorted by node ID."""
    removed: tuple[str, ...] = ()
    """The IDs of removed members, oldest first."""

    @cached_property
    def voters(self) -> frozenset[str]:
        """The node IDs of the voters."""
        return frozenset(member.node_id for member in self.members if member.voter)

    @cached_property
    def ids(self) -> frozenset[str]:
        """The node IDs of all members."""
        return frozenset(member.node_id for member in self.members)

    @cached_property
    def quorum(self) -> int:
        """The number of voters that form a quorum."""
        return len(self.voters) // 2 + 1

    def member(self, node_id: str) -> Member | None:
        """Returns the member with this ID, or None."""
        return next((m for m in self.members if m.node_id == node_id), None)

    def has_quorum(self, present: Collection[str]) -> bool:
        """Returns True if `present` contains a quorum of the voters."""
        return sum(voter in present for voter in self.voters) >= self.quorum


class ChangeType(Enum):
    """The kinds of membership change."""

    ADD = "add"
    """Adds a learner."""
    PROMOTE = "promote"
    """Promotes a learner to a voter."""
    DEMOTE = "demote"
    """Demotes a voter to a learner."""
    DISMISS = "dismiss"
    """Removes a learner, which may be added again."""
    REMOVE = "remove"
    """Removes a member permanently."""


@dataclass(frozen=True, slots=True, kw_only=True)
class MemberChange:
    """A requested membership change. `address` is used only for ADD."""

    type: ChangeType
    node_id: str
    address: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class ChangeRejected:
    """The user-facing reason why a change was rejected."""

    reason: str
    transient: bool = False
    """True if the cause may clear soon, so the caller should retry."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Readiness:
    """The leader's state that decides whether a change is safe."""

    settled: bool
    """True if the leader's no-op entry and the last membership change are committed."""
    present: frozenset[str]
    """The connected members that responded recently, including the leader."""
    caught_up: frozenset[str]
    """The members whose log is within `CAUGHT_UP` entries of the leader's."""
    needs_majority: bool = True
    """False if one voter can commit entries alone."""


CAUGHT_UP = 100
"""The largest lag, in entries, at which a learner may be promoted."""


def change(
    before: Configuration, request: MemberChange, ready: Readiness
) -> Configuration | ChangeRejected:
    """Returns the configuration after the change, or the same object if there is nothing to do."""
    member = before.member(request.node_id)
    if _is_done(member, request):
        return before
    if not ready.settled:
        reason = "another membership change is in progress; only one is allowed at a time"
        return ChangeRejected(reason=reason, transient=True)
    if request.type is ChangeType.ADD:
        if request.node_id in before.removed:
            return ChangeRejected(
                reason=f"{request.node_id} was removed; its host must join as a new node"
            )
        known = member or Member(node_id=request.node_id, address=request.address)
        return _with(before, replace(known, address=request.address))
    if member is None:
        return ChangeRejected(reason=f"{request.node_id} is not a member")
    match request.type:
        case ChangeType.PROMOTE:
            if request.node_id not in ready.caught_up or request.node_id not in ready.present:
                return ChangeRejected(
                    reason=f"{request.node_id} has not caught up with the log yet"
                )
            after = _with(before, replace(member, voter=True))
        case ChangeType.DEMOTE:
            after = _with(before, replace(member, voter=False))
        case ChangeType.DISMISS:
            if member.voter:
                return ChangeRejected(reason=f"{request.node_id} is a voter: demote it first")
            after = replace(before, members=_others(before, request.node_id))
        case ChangeType.REMOVE:
            after = _without(before, request.node_id)
    return _checked(after, ready)


def to_message(configuration: Configuration) -> raft_pb2.Configuration:
    """Converts a configuration to protobuf, for entries and snapshots."""
    return raft_pb2.Configuration(
        members=[
            raft_pb2.Member(node_id=m.node_id, address=m.address, voter=m.voter)
            for m in configuration.members
        ],
        removed=configuration.removed,
    )


def from_message(message: raft_pb2.Configuration) -> Configuration:
    """Converts the protobuf form back to a configuration."""
    return Configuration(
        members=tuple(
            Member(node_id=m.node_id, address=m.address, voter=m.voter) for m in message.members
        ),
        removed=tuple(message.removed),
    )


def to_bytes(configuration: Configuration) -> bytes:
    """Returns the data of a configuration entry."""
    return to_message(configuration).SerializeToString(deterministic=True)


def from_bytes(data: bytes) -> Configuration:
    """Parses the data of a configuration entry."""
    return from_message(raft_pb2.Configuration.FromString(data))


def _is_done(member: Member | None, request: MemberChange) -> bool:
    match request.type:
        case ChangeType.ADD:
            return member is not None and (member.address == request.address or not request.address)
        case ChangeType.PROMOTE:
            return member is not None and member.voter
        case ChangeType.DEMOTE:  # A node that never joined needs no demotion.
            return member is None or not member.voter
        case ChangeType.DISMISS | ChangeType.REMOVE:
            return member is None


def _with(before: Configuration, member: Member) -> Configuration:
    after = sorted((*_others(before, member.node_id), member), key=lambda m: m.node_id)
    return replace(before, members=tuple(after))


def _without(before: Configuration, node_id: str) -> Configuration:
    removed = (*before.removed, node_id)[-REMOVED_RETAINED:]
    return Configuration(members=_others(before, node_id), removed=removed)


def _others(before: Configuration, node_id: str) -> tuple[Member, ...]:
    return tuple(m for m in before.members if m.node_id != node_id)


def _checked(after: Configuration, ready: Readiness) -> Configuration | ChangeRejected:
    if not after.voters:
        return ChangeRejected(reason="it is the last voting manager")
    here = len(after.voters & ready.present)
    if not ready.needs_majority:
        return after if here else ChangeRejected(reason="no other manager is running")
    if after.has_quorum(ready.present):
        return after
    return ChangeRejected(
        reason=f"quorum would be lost: {here} of the {len(after.voters)} remaining managers are "
        f"reachable, and {after.quorum} are needed",
        transient=True,  # A member may be reconnecting.
    )
