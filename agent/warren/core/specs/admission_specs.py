"""Merges and validates admission policies at apply time. Each error includes the field's path.

The expressions are checked when they are compiled, in `core/admission/`.
"""

from collections.abc import Iterable
from dataclasses import replace

from warren.core.specs import merging
from warren.model import manifest, webhooks
from warren.model.admission import BUILT_IN_KINDS, PARAMS_MAX, POLICIES_MAX, AdmissionPolicySpec
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.provenance import ObjectKind
from warren.state.cluster import ClusterState

SECTION = "admission_policies"
KINDS_MAX = 10


def merge(
    before: AdmissionPolicySpec | None, given: AdmissionPolicySpec, fields: Iterable[str]
) -> AdmissionPolicySpec:
    """Returns the complete spec, taking the given `fields` from `given`, the rest from `before`.

    `require` replaces a stored `webhook`, and the other way around. A `webhook` that has only
    `failure_policy` keeps the other keys of the stored one.
    """
    named, path = {"name", *fields}, (SECTION, given.name)
    merged = merging.merge(before, given, named, path=manifest.format_path(path))
    stored, hook = before and before.webhook, merged.webhook
    if stored and hook and hook == webhooks.Webhook(failure_policy=hook.failure_policy):
        merged = replace(merged, webhook=replace(stored, failure_policy=hook.failure_policy))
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
    for key, limit in (("kinds", KINDS_MAX), ("params", PARAMS_MAX)):
        if len(getattr(spec, key)) > limit:
            raise InvalidInput(f"has more than {limit} items", path=f"{path}.{key}")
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


def check_references(
    before: AdmissionPolicySpec | None,
    spec: AdmissionPolicySpec,
    state: ClusterState,
    *,
    foresee: bool,
) -> tuple[str, ...]:
    """Returns warnings about what the policy refers to, or raises an error for an unknown kind.

    A misspelled kind would silently admit everything. With `foresee`, an earlier task of the
    playbook may define the kind.
    """
    path, warnings = f"{SECTION}.{spec.name}", []
    known = (*BUILT_IN_KINDS, *sorted(state.custom_resource_definitions))
    for kind in spec.kinds:
        if kind in known or (before is not None and kind in before.kinds):
            continue
        problem = f"{kind} is not one of {', '.join(known)}"
        # Neither a plural nor a kind that cannot be defined is a custom kind that comes later.
        if not foresee or kind.removesuffix("s") in {each.value for each in ObjectKind}:
            raise InvalidInput(problem, path=f"{path}.kinds")
        warnings.append(f"{path}.kinds: {problem}; define it first")
    webhook = spec.webhook or webhooks.Webhook()
    if webhook.service and webhook.service not in state.services:
        warnings.append(f"{path}.webhook.service: there is no service {webhook.service} yet")
    if webhook.ca_config and webhook.ca_config not in state.configs:
        warnings.append(f"{path}.webhook.ca_config: there is no config {webhook.ca_config} yet")
    return tuple(warnings)
