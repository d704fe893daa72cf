"""Tests that the provider uses the sign-in of a pipeline's job."""

import sys
from pathlib import Path

import pytest

from tests.harness.sign_in import Cluster, Pipelines, cluster, pipelines
from tests.terraform.tofu import Tofu

__all__ = ["cluster", "pipelines"]

SHOP = """
resource "warren_secret" "key" {
  name     = "shop-key"
  value_wo = "hunter2"
}

resource "warren_service" "web" {
  name     = "shop-web"
  manifest = {
    image   = "web:1"
    ports   = [{ target = 8080 }]
    secrets = [{ name = warren_secret.key.name }]
  }
}

resource "warren_route" "web" {
  name          = "shop-route"
  manifest_yaml = "{host: shop.example, service: ${warren_service.web.name}}"
}
"""


@pytest.fixture
def tofu(cluster: Cluster, cli_config: Path, tmp_path: Path) -> Tofu:
    path = str(Path(sys.executable).parent)
    variables = {"WARREN_CONFIG_DIR": str(cluster.directory), "WARREN_OWNER": "shop", "PATH": path}
    return Tofu(tmp_path / "work", cli_config, variables)


def test_a_plan_and_its_apply_share_the_only_token_of_a_gitlab_job(
    tofu: Tofu, cluster: Cluster, pipelines: Pipelines
) -> None:
    tofu.environment |= pipelines.gitlab_job()

    tofu.plan(SHOP)
    tofu.succeed("apply", "plan")

    assert list(cluster.manager.state.services) == ["shop-web"]
    assert cluster.sign_ins() == [("gitlab:acme/shop", "deployer")]


def test_a_pull_request_plans_every_action_and_can_apply_none(
    tofu: Tofu, cluster: Cluster, pipelines: Pipelines
) -> None:
    pull_request = pipelines.github_job("refs/pull/7/merge", "pull_request")
    tofu.environment |= pull_request
    created = tofu.plan(SHOP)
    tofu.environment |= pipelines.github_job()
    tofu.apply()
    tofu.environment |= pull_request
    services = cluster.manager.state.services

    changed = tofu.plan(SHOP.replace("web:1", "web:2").partition('resource "warren_route"')[0])
    refused = tofu.fail("apply", "plan")

    assert list(created.actions.values()) == ["create"] * 3
    assert changed.actions == {"warren_service.web": "update", "warren_route.web": "delete"}
    assert "+task on m1" in created.output
    assert "planner" in refused
    assert cluster.manager.state.services == services


def test_a_missing_sign_in_and_a_missing_cli_are_named(tofu: Tofu) -> None:
    tofu.write(SHOP)

    signed_out = tofu.fail("plan")
    tofu.environment["PATH"] = ""

    assert "run warren login --context production" in signed_out
    assert "the provider needs the warren CLI to sign in" in tofu.fail("plan")
