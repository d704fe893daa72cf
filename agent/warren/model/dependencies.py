"""Defines `depends_on`: the services that must be up before a service's tasks start.

The conditions have the same names as in Compose. `core/placement/dependencies.py` evaluates them.
"""

from collections.abc import Mapping
from enum import Enum
from typing import Annotated

from warren.model.constraints import DNS_LABEL
from warren.model.field_docs import FieldDoc
from warren.model.records import dataclass

DEPENDENCIES_MAX = 64


class DependencyCondition(Enum):
    """The state that a dependency must be in."""

    SERVICE_STARTED = "service_started"
    SERVICE_HEALTHY = "service_healthy"
    SERVICE_COMPLETED_SUCCESSFULLY = "service_completed_successfully"


@dataclass(frozen=True, slots=True, kw_only=True)
class Dependency:
    """A service that another one waits for."""

    service: Annotated[str, DNS_LABEL, FieldDoc("name of the service to wait for")]
    condition: Annotated[
        DependencyCondition,
        FieldDoc(
            "state to wait for: service_started (the default), service_healthy or "
            "service_completed_successfully"
        ),
    ] = DependencyCondition.SERVICE_STARTED


def long_form(value: object) -> object:
    """Expands Compose's forms: a list of names, or a mapping from names to settings.

    Anything else is returned unchanged, for the manifest parser to reject.
    """
    if isinstance(value, str):
        return [{"service": value}]
    if isinstance(value, Mapping):
        return [{"service": name, **_settings(each)} for name, each in value.items()]
    if isinstance(value, list | tuple):
        return [{"service": each} if isinstance(each, str) else each for each in value]
    return value


def _settings(value: object) -> Mapping[str, object]:
    return value if isinstance(value, Mapping) else {"condition": value}
