"""Runs the playbooks and commands of a pipeline with a deployer's credential."""

import json
import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from warren.client.client import Client, connect

from tests.harness import ROOT
from tests.harness.in_memory.images import an_archive
from tests.harness.shared import FLEET, INVENTORY, REGISTRY
from tests.harness.waiting import wait_until
from tests.hosts.support.tasks import run_in_task

USER, WEB, JOB, PROJECT = "pipeline", "deployed", "deployed-job", "deployed-site"
Run = Callable[..., subprocess.CompletedProcess[str]]


@pytest.fixture(scope="module")
def as_deployer(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Run]:
    """Yields a function that runs a command that has no other credential."""
    directory = tmp_path_factory.mktemp("deployer")
    warren, file = (sys.executable, "-m", "warren.cli.main"), str(directory / "issued.yml")
    issue = ("--context", FLEET, "access", "issue", USER, "--role", "deployer", "--file", file)
    subprocess.run((*warren, *issue), check=True)
    env = os.environ | {"WARREN_CONFIG_DIR": str(directory / "config"), "WARREN_CONTEXT": USER}

    def call(program: str, *words: str, code: int = 0) -> subprocess.CompletedProcess[str]:
        play = ("ansible-playbook", "-i", str(INVENTORY), program)
        command = (*(warren if program == "warren" else play), *words)
        done = subprocess.run(
            command, cwd=ROOT, env=env, stdin=subprocess.DEVNULL, capture_output=True, text=True
        )
        assert done.returncode == code, done.stdout + done.stderr
        return done

    call("warren", "context", "add", USER, file)
    yield call
    with connect(context=FLEET) as client:
        client.revoke_access(USER)
        for name in WEB, JOB:
            client.delete_service(name)


def test_the_playbooks_of_a_pipeline_work(as_deployer: Run, client: Client) -> None:
    def play(name: str, **variables: object) -> None:
        as_deployer(f"{name}.yml", "-e", json.dumps(variables))

    def image() -> str:
        return client.get_service(WEB).service.spec.image.partition("@")[0]

    update = {"strategy": "blue_green", "monitor": "0s", "auto_promote": False}
    web = {"name": WEB, "image": f"{REGISTRY}/hello:1", "stop_grace_period": "1s"}
    job = {**web, "name": JOB, "mode": "job", "command": ["busybox", "echo", "done"]}

    play("deploy-service", services=[web, job])
    play("run-job", job_name=JOB)
    play("deploy-service", service={**web, "image": f"{REGISTRY}/hello:2", "update": update})
    play("promote", service_name=WEB)
    promoted = image()
    play("rollback", service_name=WEB)
    rolled_back = image()
    changed_by = client.get_service(WEB).service.provenance
    play("remove-service", service_name=WEB)

    assert (promoted, rolled_back) == (f"{REGISTRY}/hello:2", f"{REGISTRY}/hello:1")
    assert changed_by is not None
    assert changed_by.changed_by == USER
    assert WEB not in {each.service.spec.name for each in client.list_services()}


def test_a_declaration_is_applied_and_pruned_but_cannot_change_a_node(
    as_deployer: Run, client: Client, tmp_path: Path
) -> None:
    service = {"image": f"{REGISTRY}/hello:1", "secrets": [{"name": WEB}]}
    declared = {"secrets": {WEB: {"value": "1234"}}, "services": {WEB: service}}
    file, owned = tmp_path / "shop.yml", ("--owner", USER, "--prune", "--allow-empty")

    file.write_text(json.dumps(declared))
    as_deployer("warren", "apply", "-f", str(file), *owned)
    file.write_text(json.dumps({**declared, "nodes": {"w1": {"labels": {"mine": "yes"}}}}))
    denied = as_deployer("warren", "apply", "-f", str(file), *owned, code=1)
    executed = as_deployer("warren", "exec", f"{WEB}.1", "--", "true", code=1)
    as_deployer("warren", "logs", WEB)
    file.write_text("services: {}")
    as_deployer("warren", "apply", "-f", str(file), *owned)

    assert f"{USER} is a deployer, and cannot change node w1" in denied.stderr
    assert f"but {USER} is deployer" in executed.stderr
    assert WEB not in {each.spec.name for each in client.list_secrets()}


def test_compose_populates_a_volume_from_a_folder(
    as_deployer: Run, client: Client, tmp_path: Path
) -> None:
    (tmp_path / "data").mkdir()
    (tmp_path / "data" / "page").write_text("welcome")
    site = {"image": f"{REGISTRY}/hello:1", "volumes": ["./data:/data"]}
    file = tmp_path / "compose.yml"
    file.write_text(json.dumps({"name": PROJECT, "services": {"web": site}}))
    compose = ("warren", "compose", "-f", str(file))

    try:
        as_deployer(*compose, "up")
        as_deployer(*compose, "up")
        page = run_in_task(client, f"{PROJECT}-web", "busybox cat /data/page")
        copy = (f"{PROJECT}-web.1:/data/page", str(tmp_path / "page"))
        copied = as_deployer("warren", "cp", *copy, code=1)
    finally:
        as_deployer(*compose, "down", "--volumes")

    assert page == "welcome"
    assert f"but {USER} is deployer" in copied.stderr


def test_an_image_is_pushed_and_removed(as_deployer: Run, client: Client, tmp_path: Path) -> None:
    before = len(client.list_pushed_images())

    as_deployer("warren", "image", "push", "--name", f"{WEB}:1", str(an_archive(tmp_path)))
    pushed = len(client.list_pushed_images())
    as_deployer("warren", "image", "rm", f"{WEB}:1")

    assert pushed == before + 1
    wait_until(lambda: len(client.list_pushed_images()) == before, seconds=30)
