"""Executes a user's write to any kind of resource: decides it, commits it once, and responds.

Each resource supplies a pure `decide` function that turns the request and a state into an intent.
It first runs on the local state without a read barrier, because the write that follows serves as
one: it commits only while this manager leads, in which case the state was current. Every other
outcome (a rejection, a dry run, no change) waits for a barrier first.

A write that takes a port or anything else in `core/declarations/claims.py` waits for the previous
such write, and is then decided again. `Store.settle` before that covers the writes of an earlier
leader, and those whose call was canceled or timed out before their entry was committed.

If an earlier attempt of the call already made the change, `decide` gets the state that the change
was applied to. The log returns the first outcome for the call's key, so the response is the same.

The command of every decision is refused if some manager is too old for it, and is evaluated by
admission policies, in dry runs too. A write that needs a webhook gives up its locks, waits for the
verdict, and is then decided again. A write with `fail_on` is exclusive, so that it is judged on the
state that it changes.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, is_dataclass, replace
from typing import Any, Generic, TypeVar, cast

from warren.api import convert
from warren.api.methods import DEPLOYER, OPERATOR
from warren.core.admission import findings, permissions, subjects
from warren.core.admission.findings import Finding, Warnings
from warren.core.declarations import claims
from warren.core.plans import discards
from warren.core.plans.exposure import diff as exposure_diff
from warren.core.specs.merging import SpecEdit
from warren.core.stacks import quotas
from warren.core.stacks import writes as stack_writes
from warren.daemon_log import about_task
from warren.manager import log_entries, outage_planning
from warren.manager.admission import Admission, WebhooksPending
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.time_slices import map_sliced
from warren.model import exposure
from warren.model.errors import Conflict, FailedPrecondition, NotFound, WarrenError
from warren.model.leases import LeaseClaim
from warren.state import audit, leases, versions
from warren.state.apply import apply
from warren.state.apply.admission import POLICIES_CHANGED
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


def with_warnings(response: A, warnings: Warnings) -> A:
    """Returns the response, a message or a dataclass, with these added to its `warnings`.

    A message without that field gets them in its `plan`, if it has one.
    """
    found: Any = response
    lines = [line for each in warnings.values() for line in each]
    if not hasattr(found, "warnings"):
        getattr(found, "plan", []).extend(f"warning  {line}" for line in lines)
    elif is_dataclass(type(found)):
        found = replace(found, warnings=(*found.warnings, *lines))
    else:
        found.warnings.extend(lines)
    return cast(A, found)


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
    """The line for the manager's log, such as `service web created`, or empty for none."""
    verify: Callable[[], Awaitable[None]] = _noop
    """The part of the validation that must wait for a program. It also runs in a dry run."""
    prepare: Callable[[], Awaitable[None]] = _noop
    """The work that must finish before the command is committed."""
    during_commit: Callable[[], Awaitable[object]] = _noop
    """The work for the response that runs while the command is being replicated."""
    add_warnings: Callable[[A, Warnings], A] = with_warnings
    """Adds the warnings of admission policies, or about discarded data, to the response."""
    assumed: ClusterState | None = None
    """The state that the command is meant for, if a dry run assumes objects that do not exist."""
    after: ClusterState | None = None
    """The state that the command leaves, if the decision has already computed it."""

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
    tries_policies: bool = False
    """True for a dry run that does not ask whether the caller could store the rules in it."""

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


@dataclass(slots=True, kw_only=True)
class _Write(Generic[A]):
    """A write in progress."""

    context: ManagerContext
    options: WriteOptions
    decide: Decide[A] | SlicedDecide[A]
    admission: Admission
    attempt: int = 1
    """The number of the attempt, which grows with each version conflict."""
    admitted_at: int = 0
    """The index of the state whose policies admitted the latest decision, or 0 if it is exempt."""
    findings: Sequence[Finding] = ()
    """The denials and warnings for the latest decision."""
    discarded: Warnings = field(default_factory=dict)
    """The warnings about the data that the latest decision discards."""
    state: ClusterState = field(init=False)
    """The state of the latest decision."""

    def respond(self, intent: WriteIntent[A], changed: bool, version: int) -> A:
        response, warnings = intent.respond(changed, version), findings.warnings_of(self.findings)
        for each in filter(None, (warnings, self.discarded)):
            response = intent.add_warnings(response, each)
        return response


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
    exclusive |= options.caller.exposure is not None and options.caller.exposure.refuses
    role = DEPLOYER if options.caller.is_deployer else OPERATOR
    admission = Admission(options.caller.name, role)
    write = _Write(context=context, options=options, decide=decide, admission=admission)
    for remaining in reversed(range(ATTEMPTS + 1)):
        try:
            return await _queued_write(write, exclusive=exclusive)
        except WebhooksPending as pending:
            if remaining:
                with context.write_coalescer.stalled():
                    await _call_webhooks(write, pending)
    raise Conflict("the objects kept changing while admission webhooks evaluated them; try again")


async def _queued_write(write: _Write[A], *, exclusive: bool) -> A:
    if not write.options.dry_run:
        async with write.context.exclusive_write:
            if exclusive:
                return await _claiming_write(write)
    return await _attempt_write(write)


async def _claiming_write(write: _Write[A]) -> A:
    async with write.context.claiming_write:
        await write.context.store.settle()
        return await _attempt_write(write, may_claim=True)


async def _attempt_write(write: _Write[A], *, may_claim: bool = False) -> A:
    context, options = write.context, write.options
    while True:
        intent = await _decide(write)
        if denial := findings.denial_message(write.findings):
            await _deny(write, denial)
        if options.dry_run:
            lease = options.lease if intent.needed else None
            if lease is not None and (error := leases.claim_error(context.store.state, lease)):
                raise FailedPrecondition(error)
            response = write.respond(intent, intent.needed, intent.version)
            return await _with_margin(write, intent, response)
        if not may_claim and claims.takes_any(context.store.state, intent.command):
            return await _claiming_write(write)
        try:
            if intent.command is not None:
                return await _execute(write, intent, intent.command)
            if index := await _committed_index(context, options, intent, write.attempt):
                return intent.respond(True, index)
            if options.caller.attempt != 1:
                decided = write.decide(context.store.state, options.as_first_attempt())
                intent = await _intent(decided)
            return intent.respond(False, intent.version)
        except Conflict as error:
            is_final = options.expected_version and error.message != POLICIES_CHANGED
            if is_final or write.attempt == ATTEMPTS:
                raise
            write.attempt += 1


async def _with_margin(write: _Write[A], intent: WriteIntent[A], response: A) -> A:
    """Adds the warnings about the outages that a dry run's change would make worse."""
    if intent.command is None:
        return response
    context, scope = write.context, write.options.caller.scope
    found = await outage_planning.margin_warnings(context, write.state, intent.command, scope)
    return intent.add_warnings(response, found) if found else response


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


async def _decide(write: _Write[A]) -> WriteIntent[A]:
    store = write.context.store
    if write.attempt == 1 and not write.options.dry_run:
        # The local state may be stale, so an error is checked again after the barrier below.
        with suppress(WarrenError):
            intent = await _decide_on(write, store.state)
            if intent.needed and not any(each.denies for each in write.findings):
                return intent
    return await _decide_on(write, await store.barrier())


async def _decide_on(write: _Write[A], state: ClusterState) -> WriteIntent[A]:
    """Decides the request, and evaluates the admission policies for its command."""
    context, options = write.context, write.options
    earlier = _earlier_state(context, options, write.attempt)
    state = write.state = earlier or state
    write.admitted_at, write.findings, write.discarded = 0, (), {}
    intent = await _intent(write.decide(state, options))
    if (command := intent.command) is not None:
        context.store.require_support(_as_committed(context, command))
        log_entries.require_fits(command)
        write.discarded = discards.of_command(state, command)
        if options.caller.scope is not None:
            stack_writes.check(state, command, options.caller.scope)
        if options.caller.is_deployer:
            checked = permissions.without_rules(command) if options.tries_policies else command
            permissions.check_deployer(context.store.state, checked, options.caller.name)
        if earlier is None:
            quotas.check(state, command)
            await intent.verify()
        if subjects.is_evaluated(command):
            found = await write.admission.evaluate(state, command, webhooks=earlier is None)
            # The log already has the outcome of an earlier attempt, so nothing can deny it.
            write.findings = [each for each in found if earlier is None or not each.denies]
            write.admitted_at = state.index
    if (check := options.caller.exposure) is not None:
        check.lines = await _exposure(state, intent, options.caller)
        if check.lines and check.refuses and earlier is None:
            raise exposure.refusal(check.lines)
    return intent if earlier is None else replace(intent, prepare=_noop)


async def _exposure(
    state: ClusterState, intent: WriteIntent[A], caller: ApiCaller
) -> tuple[str, ...]:
    """Returns what the intent makes reachable or readable, as far as the caller may know."""
    if intent.command is None:
        return ()
    before = intent.assumed or state
    after = intent.after or apply(before.fork(), intent.command)[0]
    found = await map_sliced(lambda each: each, exposure_diff.between(before, after))
    return exposure_diff.lines(found, caller.scope)


async def _call_webhooks(write: _Write[A], pending: WebhooksPending) -> None:
    """Waits for the webhooks' verdicts. The caller must not hold a lock."""
    context, state, command = write.context, pending.state, pending.command
    if any(call.webhook.ca_config for call in pending.calls):
        state = apply(state.fork(), command)[0]  # The same declaration may store the config.
    write.admission.verdicts = await context.webhooks.evaluate(
        context.store,
        state,
        pending.calls,
        user=write.admission.user,
        role=write.admission.role,
        owner=pending.owner,
        dry_run=write.options.dry_run,
    )
    write.admission.calls = pending.calls


async def _deny(write: _Write[A], message: str) -> None:
    """Raises FailedPrecondition, unless an earlier attempt of the call has made the change."""
    if not write.options.dry_run:
        if write.options.caller.attempt != 1 and await _was_committed(write):
            return
        write.context.admission_counts.denials.update(
            {f.policy for f in write.findings if f.denies}
        )
    raise FailedPrecondition(message)


async def _was_committed(write: _Write[A]) -> bool:
    """Returns whether the log has applied one of the call's attempts.

    The log returns the first outcome for a key. For a new key, it rejects the probe as older than
    the policies, so that no later retry can mistake the probe for the change.
    """
    store, caller = write.context.store, write.options.caller
    if not store.state.admission_policies:
        return False
    probe, index = transaction(write.context, caller, (), admitted_at=1), store.state.index
    for attempt in range(write.attempt, ATTEMPTS + 1):
        outcome = await store.propose(probe, key=caller.key(attempt))
        if outcome.index > index:
            break
        if isinstance(outcome, Applied):
            return True
    return False


async def _intent(decided: WriteIntent[A] | Awaitable[WriteIntent[A]]) -> WriteIntent[A]:
    return decided if isinstance(decided, WriteIntent) else await decided


async def _execute(write: _Write[A], intent: WriteIntent[A], command: Command) -> A:
    context, caller = write.context, write.options.caller
    await intent.prepare()
    conditions: dict[str, Any] = {"lease": write.options.lease} if write.options.lease else {}
    if write.admitted_at and context.store.knows(versions.FIELDS_SINCE[Transaction, "admitted_at"]):
        warnings = findings.audited(findings.warnings_of(write.findings))
        conditions |= {"admitted_at": write.admitted_at, "warnings": warnings}
    if conditions and isinstance(command, Transaction):
        command = replace(command, **conditions)
    elif conditions:
        command = transaction(context, caller, (command,), **conditions)
    meanwhile = asyncio.ensure_future(intent.during_commit())
    try:
        applied = await _commit(context, caller, command, write.attempt)
        await meanwhile
    finally:
        meanwhile.cancel()
    if intent.summary:
        logger.info("%s by %s", intent.summary, caller.name, extra=_subject(command))
    context.admission_counts.warnings.update({f.policy for f in write.findings if not f.denies})
    return write.respond(intent, True, applied.index)


def _subject(command: Command) -> dict[str, str]:
    """Returns the log fields for the service and the task, if the command changes only one."""
    found = [
        about_task(name) if kind == "task" else {"service": name}
        for kind, name in audit.objects_of(command)
        if kind in ("service", "job", "task")
    ]
    values = {key: {each.get(key, "") for each in found} for key in ("service", "task")}
    return {key: each.pop() for key, each in values.items() if len(each) == 1}


async def _commit(
    context: ManagerContext, caller: ApiCaller, command: Command, attempt: int
) -> Applied:
    """Commits the command as one transaction that records its caller, if the managers can."""
    key, members = caller.key(attempt), _as_committed(context, command)
    if not isinstance(members, tuple):
        return await commit(context, caller, command, key=key)
    assert isinstance(command, Transaction)
    applied = Applied(index=command.based_on)
    for position, member in enumerate(members):
        applied = await context.store.commit(member, key=f"{key}/{position}" if key else "")
    return applied


def _as_committed(context: ManagerContext, command: Command) -> Command | tuple[Command, ...]:
    """Returns the command, or a transaction's members while some managers lack transactions.

    The members are then committed one by one, without the caller. An owner must not be lost that
    way, so such a transaction stays whole and is refused.
    """
    if not isinstance(command, Transaction) or context.store.knows(versions.SINCE[Transaction]):
        return command
    return command if command.owner else command.commands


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
