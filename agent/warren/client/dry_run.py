"""Runs dry runs of related changes, so that each one accounts for those before it."""

from collections.abc import Callable, Iterable, Sequence

from warren.model.services import ServiceSpec
from warren.model.views import ServiceApplied

_WARNING = "warning  "


def dry_runs(
    apply: Callable[..., ServiceApplied],
    services: Iterable[tuple[ServiceSpec, Sequence[str]]],
    *,
    foresee: bool = False,
) -> list[ServiceApplied]:
    """Dry-runs each service as if the earlier ones had been applied.

    `apply` is the client's `apply_service` method.
    """
    planned: list[ServiceApplied] = []
    for spec, fields in services:
        seen = planned_services(planned)
        planned.append(apply(spec, fields, dry_run=True, foresee=foresee, foreseen=seen))
    return planned


def planned_services(applied: Iterable[ServiceApplied]) -> tuple[ServiceSpec, ...]:
    """Returns the specs of services that are new, or whose change concerns other services.

    Later dry runs need them, because ports, routes and names can move from one service to another,
    and because a strict service requires its callers to have proxies.
    """
    return tuple(
        each.after
        for each in applied
        if each.before is None or _movable(each.before) != _movable(each.after)
    )


def plan_warnings(plan: Iterable[str]) -> list[str]:
    """Returns the warnings in the plan of an action, which a real run reports too."""
    return [line.removeprefix(_WARNING) for line in plan if line.startswith(_WARNING)]


def _movable(spec: ServiceSpec) -> tuple[object, ...]:
    return spec.ports, spec.routes, spec.stack, spec.aliases, spec.allow_from, spec.proxy, spec.mtls


# These names were released and remain as aliases.
foreseen = planned_services
