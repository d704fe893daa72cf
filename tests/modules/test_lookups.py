"""Tests lookups in a play whose inventory has also queried the cluster."""

import json
from pathlib import Path

from warren.client import connect
from warren.model.secrets import ConfigSpec
from warren.model.services import Port, ServiceSpec

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Play, task


def test_lookups_answer_in_a_play_over_the_nodes(
    play: Play, manager: InMemoryManager, environment: dict[str, str], tmp_path: Path
) -> None:
    manager.put(
        ServiceSpec(name="web", image="web:1", ports=(Port(name="http", target=80, published=81),))
    )
    with connect(endpoints=[environment["WARREN_ENDPOINTS"]]) as client:
        client.apply_config(ConfigSpec(name="proxy"), (), b"workers = 2\n")
        client.apply_config(ConfigSpec(name="name"), (), b"web")
    inventory = tmp_path / "lab.warren.yml"
    inventory.write_text(json.dumps({"plugin": "warren.core.cluster"}))
    asked = {
        "leader": "{{ lookup('warren.core.cluster').leader }}",
        "endpoints": "{{ query('warren.core.endpoints', 'web') }}",
        "config": "{{ lookup('warren.core.config', 'proxy') }}",
        "hosts": "{{ groups.warren_managers }}",
    }

    found, read, missing = play(
        {"ansible.builtin.debug": {"msg": asked}},
        task("warren_service_info", {"name": "{{ lookup('warren.core.config', 'name') }}"}),
        {"ansible.builtin.debug": {"msg": "{{ lookup('warren.core.config', 'none') }}"}},
        flags=("-i", str(inventory)),
    ).results

    assert found["msg"] == {
        "leader": "m1",
        "endpoints": ["192.0.2.1:81", "192.0.2.2:81", "192.0.2.3:81"],
        "config": "workers = 2\n",
        "hosts": ["m1", "m2", "m3"],
    }
    assert read["services"][0]["service"]["name"] == "web"  # The same process queried the name.
    assert "config none not found" in missing["msg"]


def test_variables_say_which_cluster_a_lookup_asks(play: Play) -> None:
    ask = {"ansible.builtin.debug": {"msg": "{{ lookup('warren.core.cluster').leader }}"}}

    result = play({**ask, "vars": {"warren_context": "lab"}}).result

    assert "context lab not found" in result["msg"]
