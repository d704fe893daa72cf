"""The table of the kinds of objects that users manage by name.

The lists of sections, API methods, REST endpoints, log commands and CLI verbs are derived from it.
Everything about a kind is named after its row. For `admission-policy`, that is the methods
`ApplyAdmissionPolicy` and `ListAdmissionPolicies`, the commands `PutAdmissionPolicy` and
`RemoveAdmissionPolicy`, the state field and section `admission_policies`, the REST collection
`admission-policies`, and `reports/admission_policy_reports.py`.
"""

from collections.abc import Mapping
from operator import attrgetter
from typing import Any

from warren.model.admission import AdmissionPolicySpec, AdmissionPolicyView
from warren.model.custom_resources import (
    CustomResource,
    CustomResourceDefinitionSpec,
    CustomResourceDefinitionView,
    CustomResourceSpec,
)
from warren.model.errors import NotFound
from warren.model.imports import ImportSpec, ImportView
from warren.model.nodes import NodeSpec
from warren.model.peerings import PeeringSpec, PeeringView
from warren.model.provenance import ObjectKind
from warren.model.rankings import RankingSpec, RankingView
from warren.model.records import dataclass
from warren.model.route_views import RouteView
from warren.model.routes import NamedRoute
from warren.model.secrets import ConfigSpec, SecretSpec
from warren.model.services import ServiceSpec
from warren.model.views import ConfigView, NodeView, SecretView, ServiceView, VolumeView
from warren.model.volumes import VolumeSpec

PRUNED_FIRST = 4
"""The last `prune_order` that a declaration removes before it applies its objects, so that those
can take over ports and routes, and what the removed objects used can be pruned too.
"""


@dataclass(frozen=True, slots=True, eq=False)
class Kind:
    """One kind of object."""

    name: str
    spec: type[Any]
    view: type
    """The result of the Get method."""
    spec_in_view: str = "spec"
    deployer: bool = False
    """True if a deployer may change such objects."""
    prune_order: int = 0
    """The position in which a declaration removes this kind, or 0 if it cannot own it."""
    required: tuple[str, ...] = ()
    """The fields that have a default, but that an object cannot do without."""
    has_apply: bool = True

    @property
    def noun(self) -> str:
        """The name in messages, such as `admission policy`."""
        return self.name.replace("-", " ")

    @property
    def field(self) -> str:
        """The name in Python, such as `admission_policy`."""
        return self.name.replace("-", "_")

    @property
    def section(self) -> str:
        """The field of the state and of a declaration, such as `admission_policies`."""
        return f"{self.field[:-1]}ies" if self.name.endswith("y") else f"{self.field}s"

    @property
    def collection(self) -> str:
        """The plural in paths, such as `admission-policies`."""
        return self.section.replace("_", "-")

    @property
    def key(self) -> ObjectKind:
        """The kind in an `ObjectKey`. Only the kinds in `DECLARED` have one."""
        return ObjectKind(self.name)

    def named(self, verb: str) -> str:
        """Returns the name of an API method or of a log command, such as `GetAdmissionPolicy`."""
        return verb + (self.section if verb == "List" else self.field).title().replace("_", "")

    def spec_of(self, view: object) -> Any:
        """Returns the spec in a view."""
        return attrgetter(self.spec_in_view)(view)

    def not_found(self, name: str) -> NotFound:
        """Returns the error for a missing object."""
        return NotFound(f"{self.noun} {name} not found")


SERVICE = Kind("service", ServiceSpec, ServiceView, "service.spec", deployer=True, prune_order=1)
ROUTE = Kind("route", NamedRoute, RouteView, deployer=True, prune_order=2)
IMPORT = Kind("import", ImportSpec, ImportView, deployer=True, prune_order=3, required=("from_",))
SECRET = Kind("secret", SecretSpec, SecretView, deployer=True, prune_order=7)
CONFIG = Kind("config", ConfigSpec, ConfigView, deployer=True, prune_order=8)
VOLUME = Kind("volume", VolumeSpec, VolumeView, "volume.spec", deployer=True, prune_order=9)
ADMISSION_POLICY = Kind(
    "admission-policy",
    AdmissionPolicySpec,
    AdmissionPolicyView,
    "policy.spec",
    prune_order=4,
    required=("kinds", "require", "webhook"),
)
CUSTOM_RESOURCE_DEFINITION = Kind(
    "custom-resource-definition",
    CustomResourceDefinitionSpec,
    CustomResourceDefinitionView,
    prune_order=6,
)
CUSTOM_RESOURCE = Kind(
    "custom-resource", CustomResourceSpec, CustomResource, deployer=True, prune_order=5
)
NODE = Kind("node", NodeSpec, NodeView, "node.spec")
RANKING = Kind("ranking", RankingSpec, RankingView, deployer=True)
PEERING = Kind("peering", PeeringSpec, PeeringView, has_apply=False)

KINDS = tuple(each for each in tuple(globals().values()) if isinstance(each, Kind))
"""All kinds above, in the order in which results are reported."""
DECLARED = tuple(each for each in KINDS if each.name in {key.value for key in ObjectKind})
"""The kinds that are sections of a declaration. The cluster is one too, but has no name."""
OWNED = tuple(sorted((each for each in KINDS if each.prune_order), key=attrgetter("prune_order")))
"""The kinds that a declaration can create and prune, in removal order."""
BY_KEY: Mapping[ObjectKind, Kind] = {each.key: each for each in DECLARED}
