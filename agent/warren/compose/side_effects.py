"""Makes the changes of a `Selection` that its manifests do not have."""

from warren.client import Client, declarations, stops
from warren.client.answers import DeclarationApplied
from warren.compose.converting.projects import Selection
from warren.model.declarations import Declaration, Declared, Ownership
from warren.model.errors import FailedPrecondition
from warren.model.provenance import ObjectKey, ObjectKind
from warren.model.records import replace
from warren.model.services import ServiceSpec


def check(client: Client, selection: Selection, planned: DeclarationApplied) -> None:
    """Raises an error if a change is refused, or if it would replace tasks that must be kept."""
    updated = {each.after.name for each in planned.services} - selection.kept
    for each in declarations.outcomes(planned) if selection.is_partial else ():
        if others := ", ".join(sorted(set(each.rollouts) - updated)):
            raise FailedPrecondition(
                f"{each} has changed, which would also replace the tasks of {others}: deploy "
                "these services too"
            )
    stops.check_timeouts(client, ending(selection, planned), selection.stop_timeout)
    for name, callers in selection.allow_from.items():
        spec = ServiceSpec(name=name, image="", allow_from=callers)
        client.apply_service(spec, ("allow_from",), dry_run=True)


def apply(
    client: Client,
    selection: Selection,
    declaration: Declaration,
    ownership: Ownership,
) -> DeclarationApplied:
    """Applies the declaration with the new callers in one transaction.

    The result has only the declaration's own services, so that no other is started or awaited.
    """
    services = {each.spec.name: each for each in declaration.services}
    others = selection.allow_from.keys() - services
    for name, callers in selection.allow_from.items():
        own = services.get(name, Declared(spec=ServiceSpec(name=name, image=""), fields=("name",)))
        spec = replace(own.spec, allow_from=callers)
        services[name] = replace(own, spec=spec, fields=(*own.fields, "allow_from"))
    declaration = replace(declaration, services=tuple(services.values()))
    applied = client.apply_declaration(declaration, ownership)
    own_results = (each for each in applied.services if each.after.name not in others)
    return replace(applied, services=tuple(own_results))


def added_to(applied: DeclarationApplied, selection: Selection) -> DeclarationApplied:
    """Returns the result of the declaration with the changes of `apply`."""
    names = selection.kept.union(selection.allow_from)
    kept = {ObjectKey(kind=ObjectKind.SERVICE, name=name) for name in names}
    return replace(
        applied,
        changed=applied.changed or bool(selection.allow_from),
        undeclared_keys=tuple(e for e in applied.undeclared_keys if e.object not in kept),
    )


def ending(selection: Selection, planned: DeclarationApplied) -> list[str]:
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
