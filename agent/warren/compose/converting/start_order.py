"""Writes `depends_on` into the manifests, so that the order also holds outside of `up`."""

from collections.abc import Mapping, Sequence

from warren.compose.converting import modes
from warren.compose.converting.scopes import Manifest
from warren.compose.converting.waves import Conditions
from warren.model.dependencies import DependencyCondition


def with_depends_on(
    services: Sequence[Manifest], dependencies: Mapping[str, Conditions]
) -> list[Manifest]:
    """Returns the manifests with their dependencies, unless `x-warren` has set some.

    A job is listed only if it must complete, because it has no other state to wait for.
    """
    is_job = {each["name"]: modes.is_job(each) for each in services}
    result = []
    for service in services:
        listed = [
            {"service": name, "condition": condition.value}
            for name, condition in dependencies.get(service["name"], {}).items()
            if name in is_job
            and (
                not is_job[name] or condition is DependencyCondition.SERVICE_COMPLETED_SUCCESSFULLY
            )
        ]
        is_set = "depends_on" in service
        result.append({**service, "depends_on": listed} if listed and not is_set else service)
    return result
