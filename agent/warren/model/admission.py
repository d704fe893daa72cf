"""Defines admission policies: rules and validating webhooks that users' changes must pass.

The log stores only their text. The leader evaluates them before it proposes a change, so replicas
never need to agree on the result.
"""

import re
from collections.abc import Mapping
from datetime import datetime
from enum import Enum
from typing import Annotated

from warren.model.constraints import DNS_LABEL, ONE_LINE, ONE_OR_MORE, MaxSize
from warren.model.custom_resources import CustomResourceSpec
from warren.model.provenance import Provenance
from warren.model.records import dataclass
from warren.model.routes import NamedRoute
from warren.model.services import ServiceSpec
from warren.model.views import Change
from warren.model.volumes import VolumeSpec
from warren.model.webhooks import Webhook

POLICIES_MAX = 200
"""The maximum number of admission policies in a cluster."""
EXPRESSION_BYTES_MAX = 4096
PARAMS_MAX = 200
ADMISSION_PREFIX = "admission policy "
"""The start of every denial and warning. Clients rely on it."""

Expression = Annotated[str, MaxSize(EXPRESSION_BYTES_MAX)]
Spec = ServiceSpec | NamedRoute | VolumeSpec | CustomResourceSpec
"""An object that policies apply to."""
BUILT_IN_KINDS: Mapping[str, type] = {
    "service": ServiceSpec,
    "route": NamedRoute,
    "volume": VolumeSpec,
}
_EXEMPTION = re.compile(
    r"(?:^|&&)\s*!\s*\(\s*(?:service|object)\.name\s+in\s+params\s*\)\s*(?:&&|$)"
)


class AdmissionAction(Enum):
    """What happens to a change that violates a policy."""

    DENY = "deny"
    WARN = "warn"


@dataclass(frozen=True, slots=True, kw_only=True)
class AdmissionPolicySpec:
    """The settings of an admission policy. Written by operators only."""

    name: Annotated[str, DNS_LABEL]
    kinds: Annotated[tuple[Annotated[str, DNS_LABEL], ...], ONE_OR_MORE] = ()
    """The kinds of objects that the policy applies to: service, route, volume or custom kinds."""
    when: Expression = ""
    """A CEL expression that selects the objects. If empty, all objects of `kinds` are selected."""
    require: Expression = ""
    """A CEL expression that must be true. A policy has either this or `webhook`."""
    params: Annotated[tuple[Annotated[str, ONE_LINE, MaxSize(256)], ...], ONE_OR_MORE] = ()
    """Values that the expressions read as `params`, such as a list of registries."""
    message: Annotated[str, ONE_LINE, MaxSize(500)] = ""
    """The reason that users get if `require` is false. The default is the expression."""
    action: AdmissionAction = AdmissionAction.DENY
    webhook: Webhook | None = None

    @property
    def exempt_services(self) -> tuple[str, ...]:
        """The `params`, if `when` requires `!(service.name in params)`."""
        denies_services = self.action is AdmissionAction.DENY and "service" in self.kinds
        return self.params if denies_services and _EXEMPTION.search(self.when) else ()


@dataclass(frozen=True, slots=True, kw_only=True)
class AdmissionPolicy:
    """An admission policy as it is stored, and as users see it."""

    spec: AdmissionPolicySpec
    version: int = 0
    """The log index of the last change to `spec`."""
    created_at: datetime
    updated_at: datetime
    provenance: Provenance | None = None
    webhook_problem: str = ""
    """The reason why the last call of the webhook failed, if it did. Written by the leader."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AdmissionPolicyApplied:
    """The result of applying an admission policy, or of a dry run."""

    changed: bool
    before: AdmissionPolicySpec | None
    after: AdmissionPolicySpec
    changes: tuple[Change, ...] = ()
    version: int = 0
    plan: tuple[str, ...] = ()
    """The existing objects that violate the new or changed policy, one line each."""
    warnings: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Violation:
    """An object that does not satisfy a policy."""

    policy: str
    kind: str
    name: str
    reason: str


@dataclass(frozen=True, slots=True, kw_only=True)
class AdmissionPolicyView:
    """An admission policy with the existing objects that violate it."""

    policy: AdmissionPolicy
    violations: tuple[Violation, ...] = ()
    """The violations, if they were requested. Webhooks are not asked about existing objects."""
    changed_verdicts: tuple[Violation, ...] = ()
    """The objects for which the rule had the opposite result while it saw specs as written."""
