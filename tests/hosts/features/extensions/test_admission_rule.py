"""Tests that the leader loads CEL and enforces a rule. The suite `extensions` has the rest."""

import pytest
from warren.model import manifest
from warren.model.errors import FailedPrecondition

from tests.harness.shared import REGISTRY

POLICY = {
    "name": "quick-rule",
    "kinds": "service",
    "when": "service.name == 'quick-ruled'",
    "require": "containers.all(c, c.resources.limits.memory >= quantity('32MiB'))",
    "message": "set a memory limit",
}
SERVICE = {"name": "quick-ruled", "image": f"{REGISTRY}/hello:1", "replicas": 0}


def test_a_rule_denies_a_service_in_a_dry_run_and_in_a_real_one(client):
    client.apply_admission_policy(*manifest.parse_admission_policy(POLICY))
    try:
        for dry_run in (True, False):
            with pytest.raises(
                FailedPrecondition, match="denied service quick-ruled: set a memory"
            ):
                client.apply_service(*manifest.parse_service(SERVICE), dry_run=dry_run)
        limited = {**SERVICE, "resources": {"limits": {"memory": "32MiB"}}}

        assert client.apply_service(*manifest.parse_service(limited)).changed
    finally:
        client.delete_admission_policy("quick-rule")
        client.delete_service("quick-ruled")
