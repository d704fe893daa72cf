"""Tests deploy-service.yml and remove-service.yml, from a file to a running service."""

import json
import re
import sys
from pathlib import Path

import pytest
from warren.model.services import ServiceSpec

from tests.harness.documented import blocks_in
from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import ROOT, Play


def changed(output: str) -> int:
    """Returns the changed count from the play recap."""
    found = re.search(r"changed=(\d+)", output)
    assert found is not None, output
    return int(found[1])


def test_a_service_file_is_deployed_then_found_unchanged(
    playbook: Play, manager: InMemoryManager, tmp_path: Path
) -> None:
    file = tmp_path / "web.yml"
    file.write_text("service:\n  name: web\n  image: 'web:{{ version }}'\n  replicas: 2\n")
    flags = ("-e", f"@{file}", "-e", "version=3")

    checked = playbook("deploy-service.yml", *flags, "--check", "--diff")
    before = dict(manager.state.services)
    first = playbook("deploy-service.yml", *flags)
    second = playbook("deploy-service.yml", *flags)

    assert [p.code for p in (checked, first, second)] == [0, 0, 0], checked.output
    assert [changed(p.output) for p in (checked, first, second)] == [1, 1, 0]
    assert before == {}
    assert "web: would be created" in checked.output
    assert "+image: web:3" in checked.output
    assert "web: changed, 2 of 2 tasks running" in first.output
    assert manager.state.services["web"].spec.image == "web:3"


def test_the_play_of_the_page_on_modules_runs(
    playbook: Play, manager: InMemoryManager, tmp_path: Path
) -> None:
    file = tmp_path / "shop.yml"
    file.write_text(
        blocks_in("reference/modules.md")[0].replace("context: production", "timeout: 10")
    )

    played = playbook(str(file), "-e", "version=1.5")

    assert (played.code, changed(played.output)) == (0, 1), played.output
    assert manager.state.services["web"].spec.image == "registry.example/web:1.5"


def test_the_examples_are_valid(playbook: Play, manager: InMemoryManager) -> None:
    secret = playbook("rotate-secret.yml", "-e", f"@{ROOT}/examples/registry.yml")
    assert secret.code == 0, secret.output
    for example in ("web.yml", "shop.yml", "exporter.yml"):
        path = ROOT / "examples" / example

        played = playbook("deploy-service.yml", "-e", f"@{path}", "--check")

        assert played.code == 0, played.output


def test_an_unknown_key_fails_with_its_path(playbook: Play, tmp_path: Path) -> None:
    file = tmp_path / "web.yml"
    file.write_text("service: {name: web, image: w, ports: [{targt: 1}]}\n")

    played = playbook("deploy-service.yml", "-e", f"@{file}")

    assert played.code != 0
    assert "web.ports[0].targt: unknown key (did you mean target?)" in played.output


def test_a_failed_wait_ends_with_its_reason_instead_of_the_whole_result(playbook: Play) -> None:
    service = '{"service": {"name": "web", "image": "w", "placement": {"constraints": ["%s"]}}}'
    nowhere = service % "node.labels.zone == none"

    played = playbook("deploy-service.yml", "-e", nowhere, "-e", "deploy_wait_timeout=1")

    assert played.code == 2
    assert "0 of 1 tasks are running" in played.output.rpartition("TASK [")[2]
    assert "rollout_plan" not in played.output


def test_a_file_without_services_is_refused(playbook: Play) -> None:
    played = playbook("deploy-service.yml")

    assert played.code != 0
    assert "services: is empty" in played.output


def test_a_service_is_removed_once(playbook: Play, manager: InMemoryManager) -> None:
    manager.put(ServiceSpec(name="web", image="web:1"))

    first = playbook("remove-service.yml", "-e", "service_name=web")
    second = playbook("remove-service.yml", "-e", "service_name=web")

    assert [changed(p.output) for p in (first, second)] == [1, 0]
    assert manager.state.services == {}


@pytest.mark.parametrize(
    ("limit", "code", "sentence"),
    [
        (("--limit", "m1"), 2, "this run excludes m2, m3, but recovery must check every manager"),
        ((), 2, "no reachable manager among m1, m2, m3"),
    ],
)
def test_a_recovery_must_check_every_manager(
    playbook: Play, tmp_path: Path, limit: tuple[str, ...], code: int, sentence: str
) -> None:
    """Guards against creating two clusters, because an excluded manager might be the leader."""
    inventory = tmp_path / "hosts.yml"
    hosts = {
        name: {"ansible_connection": "local", "ansible_python_interpreter": sys.executable}
        for name in ("m1", "m2", "m3")
    }
    inventory.write_text(json.dumps({"warren_managers": {"hosts": hosts}}))

    played = playbook("recover.yml", "-i", str(inventory), *limit)

    assert (played.code, sentence in " ".join(played.output.split())) == (code, True), played.output


def test_nodes_are_removed_only_if_they_are_named(playbook: Play, tmp_path: Path) -> None:
    inventory = tmp_path / "hosts.yml"
    hosts = {"m1": {"ansible_connection": "local"}, "m2": {"ansible_connection": "local"}}
    inventory.write_text(json.dumps({"warren_managers": {"hosts": hosts}}))
    flags = ("-i", str(inventory), "-e", "warren_reset_confirm=yes", "--check")

    played = playbook("remove-node.yml", *flags)

    assert played.code == 2
    assert ("select the hosts to remove, for example with --limit m1") in " ".join(
        played.output.split()
    )
