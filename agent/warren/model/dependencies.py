"""Defines `depends_on`: the services that must be up before a service's tasks start.

The conditions have the same names as in Compose. `core/dependencies.py` evaluates them.
"""

from dataclasses import dataclass
from enum import Enum
from typing import Annotated

from warren.model.constraints import DNS_LABEL
from warren.model.field_docs import FieldDoc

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
        FieldDoc("what to wait for: a running task, a healthy task, or a successful run of a job"),
    ] = DependencyCondition.SERVICE_STARTED
