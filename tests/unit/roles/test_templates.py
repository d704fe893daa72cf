"""Tests that role templates render user values into files that their programs can parse."""

import tomllib
from pathlib import Path
from typing import Any

import pytest
from ansible.parsing.dataloader import DataLoader
from ansible.template import Templar, trust_as_template
from ansible_collections.warren.core.plugins.module_utils.host import runtimes

ROLES = Path(__file__).resolve().parents[3] / "roles"
ODD = "/srv/k\"ö'l\\n 𝄞 $HOME %i #1 {x}"


def rendered(template: str, **variables: Any) -> dict[str, Any]:
    """Renders a template as the `template` lookup does, and parses the result."""
    text = trust_as_template((ROLES / template).read_text())
    templar = Templar(DataLoader(), variables={**variables, "ansible_managed": "Ansible"})
    return tomllib.loads(templar.template(text, escape_backslashes=False))


def test_the_agent_configuration_escapes_any_text() -> None:
    found = rendered(
        "agent/templates/warren.toml.j2",
        __agent_config={"advertise_address": "10.0.0.1", "dns": True},
        __agent_is_portable=False,
        __agent_answered=["bind_paths"],
        __agent_answers={
            "warren_bind_paths": [ODD],
            "warren_allow_node_ports": [],
            "warren_agent_config": {"state_dir": f"{ODD}\x7f\n"},
        },
        warren_public_address="",
    )

    assert found == {
        "advertise_address": "10.0.0.1",
        "bind_paths": [ODD],
        "dns": True,
        "state_dir": f"{ODD}\x7f\n",
    }


def test_the_containerd_configuration_escapes_any_text() -> None:
    found = rendered(
        "containerd/templates/config.toml.j2",
        __containerd_host={"cgroup": "v2", "cap_sys_resource": True, "containerd": {"root": ODD}},
        __containerd_runtime=runtimes.TABLE["system"],
        __containerd_crun=True,
        __containerd_sandbox_image=ODD,
        __containerd_cni_dir="/etc/cni/warren",
        __containerd_ulimits="/opt/warren/runc-with-ulimits",
        __containerd_crun_wrapper="/opt/warren/crun-with-oom-score",
    )

    assert found["root"] == ODD
    assert found["plugins"]["io.containerd.grpc.v1.cri"]["sandbox_image"] == ODD


@pytest.mark.parametrize(
    ("groups", "is_deleted"),
    [
        ({"warren_managers": ["m1"]}, True),
        ({"warren_managers": ["m1", "m2"]}, False),
        ({"warren_managers": []}, False),
        ({}, False),
    ],
)
def test_reset_deletes_the_context_only_after_it_has_reset_every_manager(
    groups: dict[str, list[str]], is_deleted: bool
) -> None:
    loader = DataLoader()
    tasks = loader.load_from_file(str(ROLES / "reset/tasks/main.yml"), trusted_as_template=True)
    variables = loader.load_from_file(str(ROLES / "reset/vars/main.yml"), trusted_as_template=True)
    (task,) = (task for task in tasks if "warren.core.warren_context" in task)
    templar = Templar(loader, {**variables, "groups": groups, "ansible_play_hosts": ["m1", "w1"]})

    assert templar.evaluate_conditional(task["when"]) is is_deleted
