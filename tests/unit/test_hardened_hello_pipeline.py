"""Runs the targets of examples/hardened-hello as its jobs do, with the stack of its README."""

import os
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest
import yaml
from warren.client import connect
from warren.model.secrets import SecretSpec

from tests.harness.certificate_files import a_bundle, a_pair
from tests.harness.documented import blocks_in
from tests.harness.in_memory.fixtures import config_dir, manager, start_manager
from tests.harness.in_memory.images import an_archive
from tests.harness.sign_in import Cluster, Pipelines, cluster, pipelines

__all__ = ["cluster", "config_dir", "manager", "pipelines", "start_manager"]

EXAMPLE = Path(__file__).parents[2] / "examples/hardened-hello"
NAMES = "-addext subjectAltName=DNS:hello.example,DNS:partners.hello.example"


@pytest.fixture(autouse=True)
def prepared(cluster: Cluster, pipelines: Pipelines) -> None:
    (block,) = (each for each in blocks_in(str(EXAMPLE / "README.md")) if "warren_stacks" in each)
    github = pipelines.providers()[1]
    rules = [{**each, "stacks": ["hello"]} for each in github["rules"]]
    cluster.configure({**github, "rules": rules}, stacks=yaml.safe_load(block)["warren_stacks"])
    with connect(endpoints=[cluster.socket]) as client:
        client.apply_secret(SecretSpec(name="hello-tls"), (), a_bundle(a_pair("a", options=NAMES)))
        client.apply_secret(SecretSpec(name="partners-ca"), (), a_pair("partners").certificate)
        node = replace(client.get_node("m1").node.spec, labels={"site": "home"})
        client.apply_node("m1", node, ("labels",))


def make(job: dict[str, str], *words: str) -> str:
    path = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
    done = subprocess.run(
        ["make", "-C", EXAMPLE, *words],
        env={**os.environ, **job, "PATH": path},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_the_main_branch_deploys_and_a_pull_request_plans_an_image_that_exists_nowhere(
    cluster: Cluster, pipelines: Pipelines, tmp_path: Path
) -> None:
    an_archive(tmp_path).rename(tmp_path / "hello.tar")
    cluster.manager.hosts.image_errors["hello:2"] = "not found"

    make(pipelines.github_job(), "push", "deploy", "VERSION=1", f"OUT={tmp_path}")
    plan = make(pipelines.github_job("refs/pull/7/merge", "pull_request"), "plan", "VERSION=2")

    assert "-> hello:2" in plan
    assert [role for _, role in cluster.sign_ins()] == ["deployer", "planner"]
