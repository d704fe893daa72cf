"""Tests what site.yml reports if all managers of a new cluster have failed to install."""

import yaml

from tests.harness import commands

INVENTORY = {
    "all": {"vars": {"ansible_connection": "local"}},
    "warren_managers": {"hosts": {"m1": None}},
    "warren_workers": {"hosts": {"w1": None}},
}
AFTER_PREFLIGHT = {"__cluster_asked": {"results": []}, "__cluster_live": {}}
TASKS = [
    {"ansible.builtin.set_fact": AFTER_PREFLIGHT},
    {"ansible.builtin.fail": None, "when": "inventory_hostname == 'm1'"},
    {"ansible.builtin.include_role": {"name": "warren.core.cluster", "tasks_from": "create"}},
]


def test_the_workers_fail_with_the_cause(tmp_path):
    inventory, playbook = tmp_path / "hosts.yml", tmp_path / "play.yml"
    inventory.write_text(yaml.safe_dump(INVENTORY))
    playbook.write_text(yaml.safe_dump([{"hosts": "all", "gather_facts": False, "tasks": TASKS}]))

    done = commands.attempt("ansible-playbook", "-i", inventory, "--check", playbook)

    assert "no manager has completed the installation" in " ".join(done.stdout.split())
