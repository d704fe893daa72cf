"""Executes a user's write to any kind of resource: decides it, commits it once, and responds.

Each resource supplies a pure `decide` function that turns the request and a state into an intent.
It first runs on the local state without a read barrier, because the write that follows serves as
one: it commits only while this manager leads, in which case the state was current. Every other
outcome (a rejection, a dry run, no change) waits for a barrier first.

A write that takes a port or anything else in `core/claims.py` waits for the previous such write,
and is then decided again. The barrier before that covers the writes of an earlier leader.

If an earlier attempt of the call already made the change, `decide` gets the state that the change
was applied to. The log returns the first outcome for the call's key, so the response is the same.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any, Generic, TypeVar

from warren.api import convert
from warren.api.methods import DEPLOYER
from warren.core import claims, permissions
from warren.core.specs.merging import SpecEdit
from warren.manager import log_entries
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.model.errors import Conflict, NotFound, WarrenError
from warren.model.leases import LeaseClaim
from warren.state import versions
from warren.state.cluster import ClusterState
from warren.state.commands import Applied, Batch, Command, Transaction
from warren.state.rejections import HasVersion

logger = logging.getLogger(__name__)

A = TypeVar("A")

ATTEMPTS = 3
"""The number of attempts after concurrent changes, if the caller gave no expected version."""
_EMPTY_BATCH = Batch(commands=())


async def _noop() -> None:
    return


@dataclass(frozen=True, slots=True, kw_only=True)
class WriteIntent(Generic[A]):
    """The effect that a request would have on a given state."""

    command: Command | None
    """The command that makes the change, or None if nothing needs to change."""
    version: int
    """The version of the stored object, or the index of the state if there is no such object."""
    respond: Callable[[bool, int], A]
    """Builds the response from whether the call changed anything, and the resulting version."""
    summary: str
    """The description of the change for the manager's log, such as `service web created`."""
    prepare: Callable[[], Awaitable[None]] = _noop
    """The work that must finish before the command is committed."""
    during_commit: Callable[[], Awaitable[object]] = _noop
    """The work for the response that runs while the command is being replicated."""

    @property
    def needed(self) -> bool:
        """True if there is something to change."""
        return self.command is not None


@dataclass(frozen=True, slots=True, kw_only=True)
class WriteOptions:
    """The request options that all kinds of resource share."""

    caller: ApiCaller
    expected_version: int = 0
    dry_run: bool = False
    lease: LeaseClaim | None = None
    """The lease that the caller must still hold when the log applies the change."""

    @staticmethod
    def of(request: Any, caller: ApiCaller) -> "WriteOptions":
        """Returns the options of a request that has `expected_version` and `dry_run` fields."""
        return WriteOptions(
            caller=caller, expected_version=request.expected_version, dry_run=request.dry_run
        )

    def require_stored(self, stored: "HasVersion | None", what: str) -> int:
        """Returns the stored version, or 0 if the object does not exist yet.

        Raises NotFound or Conflict if the object does not match the expected version.
        """
        if stored is None and self.expected_version:
            raise NotFound(f"{what} not found")
        version = stored.version if stored is not None else 0
        self.require_version(version, what)
        return version

    def require_version(self, stored: int, what: str) -> None:
        """Raises Conflict unless the stored version is the expected one.

        A retry is checked by the log instead, because its earlier attempt may have changed the
        version.
        """
        expected = self.expected_version
        if expected and stored != expected and (self.dry_run or self.caller.attempt == 1):
            raise Conflict(f"{what} was modified: its version is {stored}, expected {expected}")

    def as_first_attempt(self) -> "WriteOptions":
        """Returns these options as a first attempt, for a call that has had no effect so far."""
        return replace(self, caller=replace(self.caller, attempt=1))


def lease_of(request: Any) -> LeaseClaim | None:
    """Returns the claim in a request's optional `lease` field."""
    return convert.from_message(request.lease, LeaseClaim) if request.HasField("lease") else None


Decide = Callable[[ClusterState, WriteOptions], WriteIntent[A]]
SlicedDecide = Callable[[ClusterState, WriteOptions], Awaitable[WriteIntent[A]]]
"""A decision that takes long enough to yield to the event loop."""


async def execute_write(
    context: ManagerContext,
    options: WriteOptions,
    decide: Decide[A] | SlicedDecide[A],
    *,
    exclusive: bool = False,
) -> A:
    """Executes a write and returns its response. Retries of the call make the change only once.

    With `exclusive`, the writes that arrive in the meantime wait until this one is committed.
    """
    if options.caller.guard is not None:
        decide = options.caller.guard(decide)
    if not options.dry_run:
        async with context.exclusive_write:
            if exclusive:
                return await _claiming_write(context, options, decide, 1)
    return await _attempt_write(context, options, decide)


async def _claiming_write(
    context: ManagerContext,
    options: WriteOptions,
    decide: Decide[A] | SlicedDecide[A],
    attempt: int,
) -> A:
    async with context.claiming_write:
        await context.store.barrier()
        return await _attempt_write(context, options, decide, attempt, may_claim=True)


async def _attempt_write(
    context: ManagerContext,
    options: WriteOptions,
    decide: Decide[A] | SlicedDecide[A],
    first_attempt: int = 1,
    *,
    may_claim: bool = False,
) -> A:
    for attempt in range(first_attempt, ATTEMPTS + 1):
        intent = await _decide(context, options, decide, attempt)
        if intent.command is not None:
            log_entries.require_fits(intent.command)
            if DEPLOYER in options.caller.roles:
                permissions.check_deployer(context.store.state, intent.command, options.caller.name)
        if options.dry_run:
            return intent.respond(intent.needed, intent.version)
        if not may_claim and claims.takes_any(context.store.state, intent.command):
            return await _claiming_write(context, options, decide, attempt)
        try:
            if intent.command is not None:
                return await _execute(context, options, intent, intent.command, attempt)
            if index := await _committed_index(context, options, intent, attempt):
                return intent.respond(True, index)
            if options.caller.attempt != 1:
                intent = await _intent(decide(context.store.state, options.as_first_attempt()))
            return intent.respond(False, intent.version)
        except Conflict:
            if options.expected_version or attempt == ATTEMPTS:
                raise
    raise AssertionError("the last attempt returns or raises")


async def state_for(context: ManagerContext, options: WriteOptions) -> ClusterState:
    """Returns the state to decide on: the latest, or the one that an earlier attempt changed."""
    newest = await context.store.barrier()
    return _earlier_state(context, options, 1) or newest


def _earlier_state(
    context: ManagerContext, options: WriteOptions, attempt: int
) -> ClusterState | None:
    if options.dry_run or options.caller.attempt == 1:
        return None
    return context.store.state_before(options.caller.key(attempt))


async def _decide(
    context: ManagerContext,
    options: WriteOptions,
    decide: Decide[A] | SlicedDecide[A],
    attempt: int,
) -> WriteIntent[A]:
    async def decide_on(state: ClusterState) -> WriteIntent[A]:
        earlier = _earlier_state(context, options, attempt)
        if earlier is None:
            return await _intent(decide(state, options))
        return replace(await _intent(decide(earlier, options)), prepare=_noop)

    if attempt == 1 and not options.dry_run:
        # The local state may be stale, so an error is checked again after the barrier below.
        with suppress(WarrenError):
            intent = await decide_on(context.store.state)
            if intent.needed:
                return intent
    return await decide_on(await context.store.barrier())


async def _intent(decided: WriteIntent[A] | Awaitable[WriteIntent[A]]) -> WriteIntent[A]:
    return decided if isinstance(decided, WriteIntent) else await decided


async def _execute(
    context: ManagerContext,
    options: WriteOptions,
    intent: WriteIntent[A],
    command: Command,
    attempt: int,
) -> A:
    await intent.prepare()
    if options.lease is not None:
        if not isinstance(command, Transaction):
            command = transaction(context, options.caller, (command,))
        command = replace(command, lease=options.lease)
    applied, _ = await asyncio.gather(
        _commit(context, options.caller, command, attempt), intent.during_commit()
    )
    logger.info("%s by %s", intent.summary, options.caller.name)
    return intent.respond(True, applied.index)


async def _commit(
    context: ManagerContext, caller: ApiCaller, command: Command, attempt: int
) -> Applied:
    """Commits the command as one transaction that records its caller.

    While some managers are too old for transactions, commits the commands one by one, without the
    caller.
    """
    key = caller.key(attempt)
    if context.store.knows(versions.SINCE[Transaction]) or not isinstance(command, Transaction):
        return await commit(context, caller, command, key=key)
    applied = Applied(index=command.based_on)
    for position, member in enumerate(command.commands):
        applied = await context.store.commit(member, key=f"{key}/{position}" if key else "")
    return applied


async def commit(
    context: ManagerContext, caller: ApiCaller, command: Command, *, key: str | None = None
) -> Applied:
    """Commits a user's command with the caller's identity, for the audit trail and provenance.

    `key` overrides the idempotency key when the call makes more than one change.
    """
    is_supported = context.store.knows(versions.SINCE[Transaction])
    if is_supported and not isinstance(command, Transaction):
        command = transaction(context, caller, (command,))
    return await context.store.commit(command, key=caller.key() if key is None else key)


def transaction(
    context: ManagerContext, caller: ApiCaller, commands: tuple[Command, ...], **more: Any
) -> Transaction:
    """Wraps the commands in a transaction that is attributed to the caller."""
    return Transaction(
        commands=commands, by=caller.name, origin=caller.origin, now=context.now(), **more
    )


async def _committed_index(
    context: ManagerContext, options: WriteOptions, intent: WriteIntent[A], attempt: int
) -> int:
    """Returns the log index at which an earlier attempt of this call made the change, or 0.

    The log remembers the outcome of a key for much longer than the store retains the earlier state.
    """
    if options.caller.attempt == 1:
        return 0
    try:
        applied = await context.store.commit(_EMPTY_BATCH, key=options.caller.key(attempt))
    except NotFound:
        return 0
    return applied.index if applied.index <= intent.version else 0


def apply_intent(
    edit: SpecEdit[Any], command: Command, noun: str, respond: Callable[..., A]
) -> WriteIntent[A]:
    """Returns the intent of an Apply call whose response holds only the edit and the new
    version.
    """
    verb = "created" if edit.before is None else "changed"
    return WriteIntent(
        command=command if edit.needed else None,
        version=edit.version,
        respond=lambda changed, version: respond(
            version=version, **edit_fields(edit, changed=changed)
        ),
        summary=f"{noun} {edit.after.name} {verb}",
    )


def edit_fields(edit: SpecEdit[Any], *, changed: bool) -> dict[str, Any]:
    """Returns the response fields that most Apply calls share."""
    return {
        "changed": changed,
        "before": convert.to_message(edit.before) if edit.before is not None else None,
        "after": convert.to_message(edit.after),
        "changes": [convert.to_message(change) for change in edit.changes()],
    }
