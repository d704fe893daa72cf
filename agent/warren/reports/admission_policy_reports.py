"""Converts admission policies to the plain data that the CLI, the modules and REST share."""

from typing import Any

from warren.model import manifest, units
from warren.model.admission import AdmissionPolicySpec, AdmissionPolicyView, Violation


def report(view: AdmissionPolicyView) -> dict[str, Any]:
    """Returns a policy with its owner, and with its violations if they were requested."""
    policy = view.policy
    return {
        **manifest.to_dict(policy.spec),
        "webhook_problem": policy.webhook_problem,
        "violations": _objects(view.violations),
        "changed_verdicts": _objects(view.changed_verdicts),
        "owner": policy.provenance.owner if policy.provenance else "",
        "created_at": units.format_time(policy.created_at),
        "expected_version": policy.version,
    }


def check_of(spec: AdmissionPolicySpec) -> str:
    """Describes what a policy checks, on one line."""
    if spec.webhook is None:
        return spec.message or " ".join(spec.require.split())
    return f"webhook {spec.webhook.url or f'{spec.webhook.service}:{spec.webhook.port}'}"


def _objects(found: tuple[Violation, ...]) -> list[dict[str, str]]:
    return [{"kind": each.kind, "name": each.name, "reason": each.reason} for each in found]
