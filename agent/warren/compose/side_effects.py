"""Makes the changes of a `Selection` that are not part of its declaration."""

from warren.client import Client, declarations, stops
from warren.client.answers import DeclarationApplied
from warren.compose.converting.projects import Selection
from warren.model.errors import FailedPrecondition
from warren.model.provenance import ObjectKey, ObjectKind
from warren.model.records import replace
from warren.model.services import ServiceSpec


def check(selection: Selection, planned: DeclarationApplied) -> None:
    """Raises FailedPrecondition if a partial deployment would replace tasks that it must keep."""
    updated = {each.after.name for each in planned.services} - selection.kept
    for each in declarations.outcomes(planned) if selection.is_partial else ():
        if others := ", ".join(sorted(set(each.rollouts) - updated)):
            raise FailedPrecondition(
                f"{each} has changed, which would also replace the tasks of {others}: deploy "
                "these services too"
            )


def apply(
    client: Client, selection: Selection, planned: DeclarationApplied, *, dry_run: bool = False
) -> None:
    """Sets the stop timeouts, and admits the new callers."""
    stops.set_timeouts(client, _ending(selection, planned), selection.stop_timeout, dry_run=dry_run)
    for name, callers in selection.allow_from.items():
        spec = ServiceSpec(name=name, image="", allow_from=callers)
        client.apply_service(spec, ("allow_from",), dry_run=dry_run)


def added_to(applied: DeclarationApplied, selection: Selection) -> DeclarationApplied:
    """Returns the result of the declaration with the changes of `apply`."""
    kept = {ObjectKey(kind=ObjectKind.SERVICE, name=name) for name in selection.kept}
    return replace(
        applied,
        changed=applied.changed or bool(selection.allow_from),
        undeclared_keys=tuple(e for e in applied.undeclared_keys if e.object not in kept),
    )


def _ending(selection: Selection, planned: DeclarationApplied) -> list[str]:
    """Returns the deployed services whose tasks get the stop timeout.

    The tasks that outlast a scale-down keep the timeout, so for these it may only be longer.
    """
    timeout = selection.stop_timeout
    found = [each.key.name for each in planned.pruned if each.key.kind is ObjectKind.SERVICE]
    for each in planned.services:
        if timeout is None or (before := each.before) is None:
            continue
        shrinks = each.after.replicas < before.replicas and timeout > before.stop_grace_period
        if shrinks or (each.changed and each.rollout) or before.name in selection.recreated:
            found.append(before.name)
    return found
