"""Merges and validates admission policies at apply time. Each error includes the field's path.

The expressions are checked when they are compiled, in `core/admission/`.
"""

from collections.abc import Iterable
from dataclasses import replace

from warren.core.specs import merging
from warren.model import manifest, webhooks
from warren.model.admission import PARAMS_MAX, POLICIES_MAX, AdmissionPolicySpec
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.state.cluster import ClusterState

SECTION = "admission_policies"


def merge(
    before: AdmissionPolicySpec | None, given: AdmissionPolicySpec, fields: Iterable[str]
) -> AdmissionPolicySpec:
    """Returns the complete spec, taking the given `fields` from `given`, the rest from `before`.

    `require` replaces a stored `webhook`, and the other way around.
    """
    named, path = {"name", *fields}, (SECTION, given.name)
    merged = merging.merge(before, given, named, path=manifest.format_path(path))
    if "require" in named and merged.require and "webhook" not in named:
        merged = replace(merged, webhook=None)
    if "webhook" in named and merged.webhook is not None and "require" not in named:
        merged = replace(merged, require="")
    manifest.check(merged, named, path)
    return merged


def check(spec: AdmissionPolicySpec, state: ClusterState) -> None:
    """Raises InvalidInput for an invalid spec, or FailedPrecondition if there are too many."""
    path = f"{SECTION}.{spec.name}"
    if not spec.kinds:
        raise InvalidInput("must name at least one kind, such as service", path=f"{path}.kinds")
    if len(set(spec.kinds)) < len(spec.kinds):
        raise InvalidInput("names a kind more than once", path=f"{path}.kinds")
    if len(spec.params) > PARAMS_MAX:
        raise InvalidInput(f"has more than {PARAMS_MAX} items", path=f"{path}.params")
    if spec.require and spec.webhook is not None:
        message = "cannot be combined with webhook; use when to select the webhook's objects"
        raise InvalidInput(message, path=f"{path}.require")
    if spec.webhook is not None:
        webhooks.validate(spec.webhook, f"{path}.webhook")
    elif not spec.require:
        raise InvalidInput("is required unless webhook is set", path=f"{path}.require")
    policies = state.admission_policies
    if spec.name not in policies and len(policies) >= POLICIES_MAX:
        raise FailedPrecondition(f"{path}: a cluster has at most {POLICIES_MAX} admission policies")
