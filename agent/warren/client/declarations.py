"""Reports the per-object results of a declaration, and finishes deferred pruning.

An object that is no longer declared but still in use is removed once its last user has released it.
The CLI and the Ansible modules share this code.
"""

import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import TYPE_CHECKING, Any

from warren.client import objects, stacks, volumes
from warren.client.answers import DeclarationApplied
from warren.model import kinds
from warren.model.declarations import PrunedObject, name_of
from warren.model.errors import Conflict, FailedPrecondition
from warren.model.provenance import ObjectKind, Provenance
from warren.model.records import replace
from warren.reports import change_reports

if TYPE_CHECKING:
    from warren.client import Client

_RETRY_DELAY = 0.2
"""The delay between attempts to remove an object that is in use, in seconds."""
Reapply = Callable[[], DeclarationApplied]
"""Applies the same declaration again, under the same lease."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Outcome:
    """The result for one declared object."""

    kind: ObjectKind
    name: str
    answer: Any
    """The apply result for this kind of object, with `changed`, `before`, `after` and `changes`."""
    provenance: Provenance | None
    """The provenance of the object before the apply."""

    @property
    def rollouts(self) -> list[str]:
        """The services that are rolled out because this secret or config has a new value."""
        is_file = self.kind in (ObjectKind.SECRET, ObjectKind.CONFIG)
        return sorted(self.answer.rollouts) if is_file else []

    def __str__(self) -> str:
        return "cluster" if self.kind is ObjectKind.CLUSTER else f"{self.kind.value} {self.name}"


def outcomes(applied: DeclarationApplied) -> Iterator[Outcome]:
    """Yields the result for each object, services first."""
    answers = [(kind.key, getattr(applied, kind.section)) for kind in kinds.DECLARED]
    answers.append((ObjectKind.CLUSTER, () if applied.cluster is None else (applied.cluster,)))
    for kind, found in answers:
        for answer in found:
            name = name_of(answer.after)
            made = Outcome(kind=kind, name=name, answer=answer, provenance=None)
            yield replace(made, provenance=applied.provenances.get(str(made)))


def followers(applied: DeclarationApplied) -> dict[str, str]:
    """Returns the rollouts that a declared secret or config started in undeclared services.

    The result maps service names to rollout IDs.
    """
    declared = {each.after.name for each in applied.services}
    started = [each.rollouts for each in applied.secrets] + [
        each.rollouts for each in applied.configs
    ]
    return {
        service: rollout
        for rollouts in started
        for service, rollout in rollouts.items()
        if service not in declared
    }


def adopted(applied: DeclarationApplied, owner: str) -> dict[str, str]:
    """Returns the existing objects that `owner` has adopted, each with its previous owner."""
    found = {}
    for each in outcomes(applied):
        before = each.provenance.owner if each.provenance is not None else ""
        is_owned = each.kind not in (ObjectKind.NODE, ObjectKind.CLUSTER)
        if owner and is_owned and each.answer.before is not None and before != owner:
            found[str(each)] = before
    return found


def drift(applied: DeclarationApplied) -> list[dict[str, Any]]:
    """Returns the drift that a dry run found, with who last changed each object, when and how."""
    found: list[dict[str, Any]] = [
        {
            "object": str(each),
            "problem": "is not there" if each.answer.before is None else "differs",
            "changes": change_reports.changes(each.answer.changes),
            **provenance(each.provenance),
        }
        for each in outcomes(applied)
        if each.answer.changed and not _only_follows(each)
    ]
    found += [
        {
            "object": str(each.object),
            "problem": "has keys that are no longer declared",
            "keys": list(each.keys),
            "changes": [],
            **provenance(applied.provenances.get(str(each.object))),
        }
        for each in applied.undeclared_keys
    ]
    return found + [
        {
            "object": str(each.key),
            "problem": "is not declared",
            "changes": [],
            **provenance(applied.provenances.get(str(each.key))),
        }
        for each in applied.pruned
    ]


def _only_follows(outcome: Outcome) -> bool:
    """Returns whether a service matches its manifest, and changes only with a secret or config."""
    answer = outcome.answer
    return outcome.kind is ObjectKind.SERVICE and answer.before is not None and not answer.changes


def provenance(found: Provenance | None) -> dict[str, str]:
    """Returns the provenance as plain data. Unknown values are empty strings."""
    known = found or Provenance()
    at = known.changed_at
    return {
        "owner": known.owner,
        "changed_at": at.isoformat(timespec="seconds") if at is not None else "",
        "changed_by": known.changed_by,
        "origin": known.origin,
    }


def last_change(found: Provenance | None) -> str:
    """Returns `last changed 2026-06-01T12:00:00+00:00 by alice, job 7 of …`, or "" if unknown."""
    known = provenance(found)
    if not known["changed_at"]:
        return ""
    origin = f", {known['origin']}" if known["origin"] else ""
    return f"last changed {known['changed_at']} by {known['changed_by']}{origin}"


def pruned_line(each: PrunedObject, *, dry_run: bool = False, waited: bool = True) -> str:
    """Describes what happens to an object that is no longer declared."""
    if each.stays:
        return f"{each.key}: no longer declared, but kept: {each.stays}"
    if each.removing:
        return f"{each.key}: {deletion_start(dry_run=dry_run)}"
    if dry_run:
        return f"{each.key}: would be removed"
    if each.later:
        return f"{each.key}: will be removed by the next apply, once it is no longer in use"
    return f"{each.key}: {removal_word(each, waited=waited)}"


def removal_word(each: PrunedObject, *, waited: bool) -> str:
    """Returns `removed`, unless the object's tasks or data may still be on a node."""
    is_gradual = each.key.kind in (ObjectKind.SERVICE, ObjectKind.VOLUME)
    return "being removed" if is_gradual and not waited else "removed"


def deletion_start(*, dry_run: bool) -> str:
    """Describes the removal of a custom resource that remains until its controller is done."""
    started = "deletion would start" if dry_run else "deletion started"
    return f"{started}; it remains until its controller has finished"


def undeclared_keys_lines(applied: DeclarationApplied, advice: str) -> list[str]:
    """Lists the keys that the owner no longer declares. `advice` is appended to each line."""
    return [
        f"{each.object}: no longer declared but still set: {', '.join(each.keys)}{advice}"
        for each in applied.undeclared_keys
    ]


def remove_late(
    client: "Client",
    pruned: Sequence[PrunedObject],
    timeout: timedelta,
    *,
    reapply: Reapply | None = None,
) -> tuple[PrunedObject, ...]:
    """Removes the objects whose pruning was deferred, as soon as they are no longer in use.

    An object that is still in use at the timeout, or was modified in the meantime, is kept, with
    the reason in `stays`. This also waits until the removed services have stopped and nodes have
    deleted the removed volumes, and raises WaitFailed otherwise.

    Delete requests cannot name a lease, so the holder of one passes `reapply`, which prunes again.
    """
    stacks.wait_gone(client, pruned, timeout=timeout)
    deadline = time.monotonic() + timeout.total_seconds()
    if reapply is None:
        done = [_delete_late(client, each, deadline) for each in pruned]
    else:
        done = _prune_again(pruned, reapply, deadline)
    for each in done:
        if each.key.kind is ObjectKind.VOLUME and not each.stays:
            volumes.wait_gone(client, each.key.name, timeout=timeout)
    return tuple(done)


def _delete_late(client: "Client", pruned: PrunedObject, deadline: float) -> PrunedObject:
    while pruned.later:
        try:
            kind = kinds.BY_KEY[pruned.key.kind]
            objects.delete(client, kind, pruned.key.name, expected_version=pruned.version)
            break
        except (FailedPrecondition, Conflict) as error:
            if isinstance(error, Conflict) or time.monotonic() > deadline:
                return replace(pruned, later=False, stays=str(error))
            time.sleep(_RETRY_DELAY)
    return replace(pruned, later=False)


def _prune_again(
    pruned: Sequence[PrunedObject], reapply: Reapply, deadline: float
) -> list[PrunedObject]:
    left = {each.key: each for each in pruned}
    while any(each.later for each in left.values()):
        left = {each.key: each for each in reapply().pruned if each.later or each.stays}
        if time.monotonic() > deadline:
            break
        time.sleep(_RETRY_DELAY)
    stays = {key: each.stays or f"{key} is still in use" for key, each in left.items()}
    return [replace(each, later=False, stays=stays.get(each.key, "")) for each in pruned]
