"""The code that playbooks run with the installed agent's Python works before the agent is upgraded.

A cluster must be backed up, checked, recovered and reset from a newer checkout.
"""

import json
import subprocess

import pytest

from tests.unit.released import host_code, managers

HOST_CODE = [
    *(
        f"plugins/modules/warren_{name}.py"
        for name in (
            "backup",
            "cluster",
            "cluster_info",
            "mesh",
            "node",
            "recovery",
            "restore",
            "volume_backup",
            "volume_restore",
        )
    ),
    "playbooks/files/rename_host.py",
    "plugins/module_utils/host/membership.py",
    "plugins/module_utils/host/volume_transfer.py",
    "plugins/module_utils/api/warren.py",
    "roles/reset/files/remove_tasks.py",
]
NOT_REACHED = {
    # The states that use these run on the control node.
    "plugins/modules/warren_node.py": {"node_readiness", "warnings"},
    "plugins/modules/warren_restore.py": {"restore_report", "offsite", "Repository", "take_over"},
    "plugins/modules/warren_cluster.py": {"take_over"},
    # The module asks for a newer agent.
    "plugins/module_utils/host/membership.py": {"StoreEngine", "check_store"},
    "plugins/modules/warren_volume_restore.py": {"commit", "discard"},
    # This is a method of a class whose import is optional.
    "roles/reset/files/remove_tasks.py": {"clear"},
}


@pytest.mark.parametrize("release", ["4087e76", "fde201a"])
def test_code_that_runs_on_hosts_uses_nothing_that_a_released_agent_lacks(release, tmp_path):
    command = [managers.install(release, tmp_path), host_code.__file__, *HOST_CODE]

    lacking = json.loads(subprocess.check_output(command, cwd=managers.ROOT))

    reached = {path: set(names) - NOT_REACHED.get(path, set()) for path, names in lacking.items()}
    assert {path: names for path, names in reached.items() if names} == {}
    assert lacking["plugins/modules/warren_restore.py"], "the release's package was not used"


@pytest.mark.parametrize("release", ["4087e76", "fde201a"])
def test_the_modules_that_run_on_hosts_load_with_a_released_agent(release, tmp_path):
    modules = [
        each.removesuffix(".py").replace("/", ".") for each in HOST_CODE if "/modules/" in each
    ]
    imports = ", ".join(f"ansible_collections.warren.core.{each}" for each in modules)
    problem = "ansible_collections.warren.core.plugins.module_utils.imports.problem()"
    command = [managers.install(release, tmp_path), "-c", f"import {imports}; print({problem})"]

    assert subprocess.check_output(command, cwd=managers.ROOT / "collections", text=True) == "\n"
