"""The checks that playbooks make before and after they change a node, on a cluster with services.

Nothing is installed here: the suites `playbooks` and `upgrade` run them on real hosts.
"""

import json
import re
import sys
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible_collections.warren.core.plugins.modules import warren_volume_info

from tests.modules.conftest import ROOT, Call, Play, task

MEMBER = {"name": "m3", "node_id": "m3", "roles": ["manager", "worker"]}


@pytest.fixture
def inventory(tmp_path: Path) -> tuple[str, str]:
    """Returns the options for an inventory with the host m3, which is this machine."""
    path = tmp_path / "hosts.json"
    local = {"ansible_connection": "local", "ansible_python_interpreter": sys.executable}
    path.write_text(json.dumps({"warren_managers": {"hosts": {"m3": local}}}))
    return "-i", str(path)


def variables(**values: Any) -> tuple[str, str]:
    return "-e", json.dumps(values)


def service(name: str, image: str = "web:1", **options: Any) -> dict[str, Any]:
    return task("warren_service", {"name": name, "image": image, "wait": False, **options})


def test_an_upgrade_checks_managers_and_converged_services_whatever_tags_are_selected(
    call: Call, playbook: Play, inventory: tuple[str, str]
) -> None:
    call(service("web"), service("broken", "web:hangs"))
    facts = variables(ansible_facts={"warren_host": {"member": MEMBER}}, upgrade_gate_timeout=1)
    only_checks = ("--check", "--tags", "always", "--skip-tags", "preflight")

    played = playbook("upgrade.yml", *inventory, *facts, *only_checks)

    assert played.code == 0, played.output
    assert (
        played.output.count("TASK [Wait until the managers are reachable and have caught up]") == 2
    )
    assert played.output.count("TASK [Wait for the services to converge]") == 1


def test_an_upgrade_names_a_service_that_is_no_longer_converged(call: Call, play: Play) -> None:
    call(service("web"), service("broken", "web:hangs"))
    gate = {
        "ansible.builtin.include_tasks": str(ROOT / "playbooks/tasks/services_healthy.yml"),
        "vars": {"services_before": ["web", "broken", "removed"], "services_timeout": 1},
    }
    report = {"ansible.builtin.debug": {"msg": "{{ ansible_failed_result.msg }}"}}

    played = play(blocks=[{"block": [gate], "rescue": [report]}])

    assert "no longer converged: broken; the remaining nodes were skipped" in played.output


def test_a_rename_names_the_services_that_would_lose_the_node(
    call: Call, playbook: Play, inventory: tuple[str, str]
) -> None:
    constraints = {
        "equal": ["node.name == m3"],
        "excludes-new": ["node.name != edge-3"],
        "like": ["node.name like m*"],
        "no-spaces": ["node.name==m3"],
        "allows-both": ["node.name in m3, edge-3"],
        "excludes-old": ["node.name != m3"],
        "other-node": ["node.name == m1"],
        "unconstrained": [],
    }
    call(*(service(name, placement={"constraints": each}) for name, each in constraints.items()))
    rename = (
        "rename-node.yml",
        "--check",
        *inventory,
        *variables(rename_member=MEMBER, warren_node_name="edge-3"),
    )

    refused = playbook(*rename)
    allowed = playbook(*rename, "-e", "rename_moves_tasks=yes")

    assert (refused.code, allowed.code) == (2, 0), refused.output + allowed.output
    assert '"equal, excludes-new, like, no-spaces would lose the node m3' in refused.output


BAD_TASK_FILES = {
    "missing": None,
    "empty": "---\n",
    "imported playbook": "- ansible.builtin.import_playbook: site.yml\n",
    "playbook": "- {hosts: all, tasks: []}\n",
    "unknown module": "- ansible.builtin.no_such_module: {}\n",
}


@pytest.mark.parametrize("kind", BAD_TASK_FILES)
def test_bad_maintenance_tasks_are_refused_before_a_node_is_drained(
    call: Call, playbook: Play, inventory: tuple[str, str], tmp_path: Path, kind: str
) -> None:
    path = tmp_path / "work.yml"
    if (text := BAD_TASK_FILES[kind]) is not None:
        path.write_text(text)
    read_node = task("warren_node_info", {"name": "m3"})
    before = call(read_node).result["nodes"]

    played = playbook(
        "maintain.yml", *inventory, *variables(maintain_nodes="m3", maintain_tasks=str(path))
    )

    assert played.code != 0
    assert call(read_node).result["nodes"] == before
    assert str(path) in played.output


def test_maintenance_does_not_go_on_until_the_agent_has_reconnected(
    manager, playbook: Play, inventory: tuple[str, str], tmp_path: Path
) -> None:
    """Covers a quick reboot, after which the node is still listed as ready although its agent is
    not.
    """
    path = tmp_path / "work.yml"
    path.write_text("- ansible.builtin.debug: {msg: work}\n")
    timeouts = variables(maintain_ready_timeout=1, maintain_drain_timeout=1)
    manager.disconnect("m3")

    played = playbook(
        "maintain.yml",
        *inventory,
        *timeouts,
        *variables(maintain_nodes="m3", maintain_tasks=str(path)),
    )

    assert played.code != 0
    assert "node m3: not ready after 1 s" in played.output


@pytest.mark.parametrize(
    ("name", "variable"),
    [("canary-service.yml", "canary_analysis"), ("blue-green-service.yml", "blue_green_checks")],
)
def test_bad_rollout_checks_are_refused_before_the_service_changes(
    call: Call, playbook: Play, name: str, variable: str
) -> None:
    call(service("web"))
    manifest = {"name": "web", "image": "web:2"}

    played = playbook(name, *variables(service=manifest, **{variable: "upgrade.yml"}))

    assert played.code != 0
    assert call(task("warren_rollout_info", {"service": "web"})).result["rollouts"] == []
    assert f"{variable}: {ROOT}/upgrade.yml is not a list of tasks" in played.output


def test_the_documented_maintenance_tasks_pass_the_check(
    playbook: Play, inventory: tuple[str, str]
) -> None:
    text = "".join(
        (ROOT / n).read_text() for n in ("docs/operate/maintenance.md", "playbooks/maintain.yml")
    )
    (path,) = set(re.findall(r"-e maintain_tasks=(\S+)", text))

    played = playbook(
        "maintain.yml", "--check", *inventory, *variables(maintain_nodes="m3", maintain_tasks=path)
    )

    assert played.code == 0, played.output


def test_the_example_of_volume_info_reads_the_result(call: Call, play: Play) -> None:
    call(task("warren_volume", {"name": "pg-data", "node": "m2"}))

    played = play(blocks=yaml.safe_load(warren_volume_info.EXAMPLES))

    assert "pg-data is on m2" in played.output


def test_the_cluster_role_can_be_checked_one_host_at_a_time(playbook: Play, tmp_path: Path) -> None:
    local = {"ansible_connection": "local", "ansible_python_interpreter": sys.executable}
    hosts, own = tmp_path / "hosts.json", tmp_path / "own.yml"
    hosts.write_text(json.dumps({"warren_managers": {"hosts": {"m1": local, "m2": local}}}))
    ready = {"ansible.builtin.import_role": {"name": "warren.core.cluster", "tasks_from": "ready"}}
    play = {"hosts": "warren_managers", "gather_facts": False, "serial": 1, "tasks": [ready]}
    own.write_text(json.dumps([play]))
    bare = variables(ansible_facts={"warren_host": {"member": {}}}, warren_node_border=True)

    played = playbook(str(own), "-i", str(hosts), "--check", *bare)

    assert played.code == 0, played.output
    assert played.output.count("whether check mode has left a former border node on]") == 2
