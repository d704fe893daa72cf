"""What came of a declaration, object by object, for the CLI and the modules; and its late ends.

What somebody still uses when it is declared no longer goes once that one has let go of it.
"""

import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import TYPE_CHECKING, Any

from warren.client import reports, volumes
from warren.client.answers import DeclarationApplied
from warren.model.declarations import PrunedObject
from warren.model.errors import Conflict, FailedPrecondition, WarrenError
from warren.model.provenance import ObjectKind, Provenance
from warren.model.records import replace

if TYPE_CHECKING:
    from warren.client import Client

_PAUSE = 0.2
"""Seconds between two attempts to remove what was in use."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Outcome:
    """Of one object that is declared."""

    kind: ObjectKind
    name: str
    answer: Any
    """As its kind's own method answers: `changed`, `before`, `after`, `changes`, …"""
    provenance: Provenance | None
    """Of what was there before."""

    def __str__(self) -> str:
        return "cluster" if self.kind is ObjectKind.CLUSTER else f"{self.kind.value} {self.name}"


def outcomes(applied: DeclarationApplied) -> Iterator[Outcome]:
    """Of all objects, services first."""
    answers: tuple[tuple[ObjectKind, Sequence[Any]], ...] = (
        (ObjectKind.SERVICE, applied.services),
        (ObjectKind.ROUTE, applied.routes),
        (ObjectKind.SECRET, applied.secrets),
        (ObjectKind.CONFIG, applied.configs),
        (ObjectKind.VOLUME, applied.volumes),
        (ObjectKind.NODE, applied.nodes),
        (ObjectKind.CLUSTER, () if applied.cluster is None else (applied.cluster,)),
    )
    for kind, found in answers:
        for answer in found:
            name = answer.after.name
            made = Outcome(kind=kind, name=name, answer=answer, provenance=None)
            yield replace(made, provenance=applied.provenances.get(str(made)))


def followers(applied: DeclarationApplied) -> dict[str, str]:
    """Rollouts of services that are not declared, but follow a secret or config that is: by
    service."""
    declared = {each.after.name for each in applied.services}
    begun = [each.rollouts for each in applied.secrets] + [
        each.rollouts for each in applied.configs
    ]
    return {
        service: rollout
        for rollouts in begun
        for service, rollout in rollouts.items()
        if service not in declared
    }


def adopted(applied: DeclarationApplied, owner: str) -> dict[str, str]:
    """Objects that were there and belong to `owner` from now on, with the owner before."""
    found = {}
    for each in outcomes(applied):
        before = each.provenance.owner if each.provenance is not None else ""
        is_owned = each.kind not in (ObjectKind.NODE, ObjectKind.CLUSTER)
        if owner and is_owned and each.answer.before is not None and before != owner:
            found[str(each)] = before
    return found


def drift(applied: DeclarationApplied) -> list[dict[str, Any]]:
    """What differs from the declaration, and who last changed it, when, and by which job. Of a dry
    run."""
    found: list[dict[str, Any]] = [
        {
            "object": str(each),
            "problem": "is not there" if each.answer.before is None else "differs",
            "changes": reports.changes(each.answer.changes),
            **provenance(each.provenance),
        }
        for each in outcomes(applied)
        if each.answer.changed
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


def provenance(found: Provenance | None) -> dict[str, str]:
    """As plain data. What is not known is empty."""
    known = found or Provenance()
    at = known.changed_at
    return {
        "owner": known.owner,
        "changed_at": at.isoformat(timespec="seconds") if at is not None else "",
        "changed_by": known.changed_by,
        "origin": known.origin,
    }


def last_change(found: Provenance | None) -> str:
    """`last changed 2026-06-01T12:00:00+00:00 by alice, job 7 of …`; empty: nobody knows."""
    known = provenance(found)
    if not known["changed_at"]:
        return ""
    origin = f", {known['origin']}" if known["origin"] else ""
    return f"last changed {known['changed_at']} by {known['changed_by']}{origin}"


def pruned_line(each: PrunedObject, *, dry_run: bool = False) -> str:
    """What becomes of an object that is declared no longer."""
    if each.stays:
        return f"{each.key}: is not declared, and stays: {each.stays}"
    if dry_run:
        return f"{each.key}: is removed"
    if each.later:
        return f"{each.key}: is removed by the next apply, once nobody uses it"
    return f"{each.key}: removed"


def undeclared_keys_lines(applied: DeclarationApplied, advice: str) -> list[str]:
    """Name the keys that the owner has dropped. `advice` is appended to each line."""
    return [
        f"{each.object}: no longer declared but still set: {', '.join(each.keys)}{advice}"
        for each in applied.undeclared_keys
    ]


def remove_late(
    client: "Client", pruned: Sequence[PrunedObject], timeout: timedelta
) -> tuple[PrunedObject, ...]:
    """Remove what is to go later, as soon as nobody uses it. What then still is in use, or was
    changed meanwhile, stays, and says why.

    This also waits until nodes have deleted the removed volumes, and raises WaitFailed otherwise.
    """
    deadline = time.monotonic() + timeout.total_seconds()
    removals: dict[ObjectKind, Callable[..., bool]] = {
        ObjectKind.SECRET: client.delete_secret,
        ObjectKind.CONFIG: client.delete_config,
        ObjectKind.VOLUME: client.delete_volume,
    }
    done = []
    for each in pruned:
        why: WarrenError | None = None
        while each.later:
            try:
                removals[each.key.kind](each.key.name, expected_version=each.version)
                each = replace(each, later=False)
            except FailedPrecondition as error:
                why = error
                if time.monotonic() > deadline:
                    break
                time.sleep(_PAUSE)
            except Conflict as error:
                why = error
                break
        done.append(replace(each, later=False, stays=str(why)) if each.later else each)
    for each in done:
        if each.key.kind is ObjectKind.VOLUME and not each.stays:
            volumes.wait_gone(client, each.key.name, timeout=timeout)
    return tuple(done)
