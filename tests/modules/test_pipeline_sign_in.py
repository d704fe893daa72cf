"""Tests that the modules and plugins of a pipeline's job share its one sign-in."""

import subprocess
import sys
from pathlib import Path

import pytest
import yaml
from warren.client import contexts
from warren.pki import certificates

from tests.harness.in_memory.fixtures import config_dir
from tests.harness.sign_in import Cluster, Pipelines, cluster, pipelines
from tests.modules.conftest import Call, task

__all__ = ["cluster", "config_dir", "pipelines"]

SERVICE = {"name": "shop-{{ inventory_hostname }}", "image": "web:1", "wait": False}


@pytest.fixture
def environment(settings: dict[str, str], cluster: Cluster) -> dict[str, str]:
    return {**settings, "WARREN_CONFIG_DIR": str(cluster.directory)}


def test_the_forks_and_lookups_of_a_playbook_exchange_the_only_token_once(
    cluster: Cluster, pipelines: Pipelines, environment: dict[str, str], tmp_path: Path
) -> None:
    lookup = "{{ lookup('warren.core.cluster').name }}"
    play = {
        "hosts": "all",
        "connection": "local",
        "gather_facts": False,
        "vars": {"ansible_python_interpreter": "{{ ansible_playbook_python }}"},
        "tasks": [task("warren_service", SERVICE), {"ansible.builtin.debug": {"msg": lookup}}],
    }
    (tmp_path / "play.yml").write_text(yaml.safe_dump([play]))
    job = pipelines.gitlab_job()

    done = subprocess.run(
        [Path(sys.executable).with_name("ansible-playbook"), "-vvv", "-i", "a,b,c,", "play.yml"],
        cwd=tmp_path,
        env={**environment, **job},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )

    assert done.returncode == 0, done.stdout + done.stderr
    assert sorted(cluster.manager.state.services) == ["shop-a", "shop-b", "shop-c"]
    assert cluster.sign_ins() == [("gitlab:acme/shop", "deployer")]
    assert job["WARREN_ID_TOKEN"] not in done.stdout + done.stderr


def test_a_pull_request_can_only_use_check_mode(
    cluster: Cluster, pipelines: Pipelines, environment: dict[str, str], call: Call
) -> None:
    environment |= pipelines.github_job("refs/pull/7/merge", "pull_request")
    web = {**SERVICE, "name": "shop-web"}

    checked, real = call(
        task("warren_service", web, check=True), task("warren_service", web)
    ).results

    assert (checked["changed"], real["error"]) == (True, "PermissionDenied")
    assert cluster.manager.state.services == {}


def test_an_installation_replaces_a_context_without_a_key_only_if_its_ca_is_another(
    cluster: Cluster, call: Call
) -> None:
    digest = certificates.digest(cluster.context.ca_cert).hex()
    request = {"name": "production", "state": "requested"}

    same, present, other = call(
        task("warren_context", {**request, "ca_digest": digest}),
        task("warren_context", {"name": "production", "endpoints": [*cluster.context.endpoints]}),
        task("warren_context", {**request, "ca_digest": "0" * 64}),
    ).results

    assert (same["needed"], present["changed"], other["needed"]) == (False, False, True)
    assert contexts.load("production") == cluster.context
