"""Refuses the REST requests of which an older leader would apply only a part.

An older leader rejects unknown methods and unknown keys of a manifest, but it ignores other fields
of a request. `client/` makes the same checks for the CLI and the modules.
"""

from typing import Any

from warren.api import warren_pb2
from warren.client.declaration_calls import NEWER_SECTIONS, OPTIONS_VERSION
from warren.model.errors import FailedPrecondition
from warren.store.store import Store


def require_support(store: Store, message: Any) -> None:
    """Raises FailedPrecondition if the request uses something that some manager lacks."""
    if not store.knows(OPTIONS_VERSION) and (features := _newer_features(message)):
        raise FailedPrecondition(f"{features} require that all managers are upgraded")


def _newer_features(message: Any) -> str:
    """Returns the first such thing in the request, as a plural, or an empty string."""
    match message:
        case warren_pb2.ApplyDeclarationRequest():
            if message.prune_keys or message.forget_keys:
                return "prune_keys and forget_keys"
            sections = (name.replace("_", " ") for name in NEWER_SECTIONS if getattr(message, name))
            return next(filter(None, (*sections, *map(_newer_features, message.services))), "")
        case warren_pb2.ApplyServiceRequest() if message.spec.placement.ranking:
            return "rankings"
        case warren_pb2.ApplyServiceRequest() if message.update_override:
            return "update overrides"
        case warren_pb2.RolloutActRequest() | warren_pb2.RunJobRequest() if (
            message.expected_version
        ):
            return "actions with expected_version"
        case warren_pb2.CreateTokenRequest() if message.role == warren_pb2.ACCESS_ROLE_DEPLOYER:
            return "deployers"
        case warren_pb2.CreateTokenRequest() if message.controls:
            return "credentials that control a kind"
    return ""
