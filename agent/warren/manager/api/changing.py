"""How a user's change is carried out, whatever its noun: decided, made once, answered.

`decide` is the noun's own and pure: what the request comes to at one state. It is asked about the
state that is here, without a question to the other managers, because the write that follows is one:
it is committed only while this manager leads, and then it was decided on the newest state. Every
other answer, a refusal, a dry run, nothing to do, waits for a barrier first.

If an earlier attempt of the call has made the change, `decide` gets the state that the change was
applied to. The log returns the first outcome for the call's key, so the answer is the same.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any, Generic, TypeVar

from warren.api import convert
from warren.core.specs.merging import Edit
from warren.manager.authorization import Caller
from warren.manager.cluster import ManagerContext
from warren.model.errors import Conflict, NotFound, WarrenError
from warren.state import versions
from warren.state.cluster import ClusterState
from warren.state.commands import Applied, Batch, Command, Transaction
from warren.state.refusals import Stored

logger = logging.getLogger(__name__)

A = TypeVar("A")

ATTEMPTS = 3
"""When the caller named no version, a change that came in between is no reason to refuse."""
_NOTHING = Batch(commands=())


async def _nothing_to_do() -> None:
    return


@dataclass(frozen=True, slots=True, kw_only=True)
class Intent(Generic[A]):
    """What a request comes to at one state."""

    command: Command | None
    """Makes the change; None: all is as it should be."""
    version: int
    """Of what is stored; of the whole state, where nothing is."""
    answer: Callable[[bool, int], A]
    """From whether the call changed something, and the version that is stored now."""
    summary: str
    """Of the change, for the log of the manager: `service web created`."""
    prepare: Callable[[], Awaitable[None]] = _nothing_to_do
    """What must come before the command."""
    meanwhile: Callable[[], Awaitable[object]] = _nothing_to_do
    """Work for the answer, done while the other managers store the command."""

    @property
    def needed(self) -> bool:
        """There is something to change."""
        return self.command is not None


@dataclass(frozen=True, slots=True, kw_only=True)
class WriteOptions:
    """The part of a request that is the same for every noun."""

    caller: Caller
    expected_version: int = 0
    dry_run: bool = False

    @staticmethod
    def of(request: Any, caller: Caller) -> "WriteOptions":
        """Of a request that has both fields."""
        return WriteOptions(
            caller=caller, expected_version=request.expected_version, dry_run=request.dry_run
        )

    def require_stored(self, stored: "Stored | None", what: str) -> int:
        """The version that is stored; 0: it is not there yet. NotFound, Conflict: it is not what
        the caller means to change."""
        if stored is None and self.expected_version:
            raise NotFound(f"there is no {what}")
        version = stored.version if stored is not None else 0
        self.require_version(version, what)
        return version

    def require_version(self, stored: int, what: str) -> None:
        """Conflict unless the version is the one that the caller expects.

        Of a repeated call only the log can say: the attempt before may have made a new version.
        """
        expected = self.expected_version
        if expected and stored != expected and (self.dry_run or self.caller.attempt == 1):
            raise Conflict(f"{what} was changed: version {stored}, not {expected}")

    def as_first(self) -> "WriteOptions":
        """The same of a call of which nothing came so far."""
        return replace(self, caller=replace(self.caller, attempt=1))


Decide = Callable[[ClusterState, WriteOptions], Intent[A]]


async def carry_out(context: ManagerContext, options: WriteOptions, decide: Decide[A]) -> A:
    """The answer to the request. Repeated by the caller, the change is made once."""
    for attempt in range(1, ATTEMPTS + 1):
        intent = await _decided(context, options, decide, attempt)
        if options.dry_run:
            return intent.answer(intent.needed, intent.version)
        try:
            if intent.command is not None:
                return await _make(context, options, intent, intent.command, attempt)
            if index := await _made_at(context, options, intent, attempt):
                return intent.answer(True, index)
            intent = decide(context.store.state, options.as_first())
            return intent.answer(False, intent.version)
        except Conflict:
            if options.expected_version or attempt == ATTEMPTS:
                raise
    raise AssertionError("the last attempt answers or raises")


async def state_for(context: ManagerContext, options: WriteOptions) -> ClusterState:
    """Return the state to decide a call on: the newest, or the one that it has already changed."""
    newest = await context.store.barrier()
    return _earlier_state(context, options, 1) or newest


def _earlier_state(
    context: ManagerContext, options: WriteOptions, attempt: int
) -> ClusterState | None:
    if options.dry_run or options.caller.attempt == 1:
        return None
    return context.store.state_before(options.caller.key(attempt))


async def _decided(
    context: ManagerContext, options: WriteOptions, decide: Decide[A], attempt: int
) -> Intent[A]:
    def decide_on(state: ClusterState) -> Intent[A]:
        earlier = _earlier_state(context, options, attempt)
        if earlier is None:
            return decide(state, options)
        return replace(decide(earlier, options), prepare=_nothing_to_do)

    if attempt == 1 and not options.dry_run:
        with suppress(WarrenError):  # of an old state, perhaps: the newest is asked below
            intent = decide_on(context.store.state)
            if intent.needed:
                return intent
    return decide_on(await context.store.barrier())


async def _make(
    context: ManagerContext,
    options: WriteOptions,
    intent: Intent[A],
    command: Command,
    attempt: int,
) -> A:
    await intent.prepare()
    applied, _ = await asyncio.gather(
        _commit(context, options.caller, command, attempt), intent.meanwhile()
    )
    logger.info("%s by %s", intent.summary, options.caller.name)
    return intent.answer(True, applied.index)


async def _commit(
    context: ManagerContext, caller: Caller, command: Command, attempt: int
) -> Applied:
    """As one transaction, with who made it. While managers of an older release are members, its
    commands come one after another, and the cluster keeps nothing of their caller."""
    key = caller.key(attempt)
    if context.store.knows(versions.SINCE[Transaction]) or not isinstance(command, Transaction):
        return await commit(context, caller, command, key=key)
    applied = Applied(index=command.based_on)
    for place, member in enumerate(command.commands):
        applied = await context.store.commit(member, key=f"{key}/{place}" if key else "")
    return applied


async def commit(
    context: ManagerContext, caller: Caller, command: Command, *, key: str | None = None
) -> Applied:
    """Commit a command of a user, with who it is: for the audit trail, and for what it declares.
    `key`: of the change, if it is not the call's only one."""
    knows = context.store.knows(versions.SINCE[Transaction])
    if knows and not isinstance(command, Transaction):
        command = transaction(context, caller, (command,))
    return await context.store.commit(command, key=caller.key() if key is None else key)


def transaction(
    context: ManagerContext, caller: Caller, commands: tuple[Command, ...], **more: Any
) -> Transaction:
    """The commands as the caller's."""
    return Transaction(
        commands=commands, by=caller.name, origin=caller.origin, now=context.now(), **more
    )


async def _made_at(
    context: ManagerContext, options: WriteOptions, intent: Intent[A], attempt: int
) -> int:
    """Return the log index at which an earlier attempt of this call made the change, or 0.

    The log remembers the outcome of a key for much longer than the store keeps the earlier state.
    """
    if options.caller.attempt == 1:
        return 0
    try:
        applied = await context.store.commit(_NOTHING, key=options.caller.key(attempt))
    except NotFound:
        return 0
    return applied.index if applied.index <= intent.version else 0


def storing(edit: Edit[Any], command: Command, noun: str, answer: Callable[..., A]) -> Intent[A]:
    """Of an Apply that has nothing to say but what is stored now, and its version."""
    did = "created" if edit.before is None else "changed"
    return Intent(
        command=command if edit.needed else None,
        version=edit.version,
        answer=lambda changed, version: answer(
            version=version, **edit_fields(edit, changed=changed)
        ),
        summary=f"{noun} {edit.after.name} {did}",
    )


def edit_fields(edit: Edit[Any], *, changed: bool) -> dict[str, Any]:
    """Of the answer to an Apply, as most nouns give it."""
    return {
        "changed": changed,
        "before": convert.to_message(edit.before) if edit.before is not None else None,
        "after": convert.to_message(edit.after),
        "changes": [convert.to_message(change) for change in edit.changes()],
    }
