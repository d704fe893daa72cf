"""Applies each step of the plan for a random Swarm to the real manager and scheduler."""

import json
import random
import re
import shlex
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
import yaml
from warren.model.nodes import Availability, NodeRole
from warren.testing.builders import a_node

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import Run
from tests.unit.swarm import answers, pages

MODES = ({"Global": {}}, {"GlobalJob": {}}, {"ReplicatedJob": {"TotalCompletions": 2}})


@pytest.mark.parametrize("seed", range(20))
def test_all_tasks_can_be_placed_after_each_step(
    warren: Run,
    manager: InMemoryManager,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    seed: int,
) -> None:
    swarm = random_swarm(random.Random(seed))
    for name, found in swarm.items():
        (tmp_path / f"{name}.json").write_text(json.dumps(found))
    monkeypatch.chdir(tmp_path)
    imported = json.loads(warren("swarm", "import", "--from", ".", ".", "-o", "json").out)
    assert [stack["undecided"] for stack in imported["stacks"] if stack["undecided"]] == []
    empty_cluster(manager)

    for step in pages.steps(Path("PLAN.md").read_text()):
        join(manager, yaml.safe_load(pages.blocks(step, "yaml")[0]))
        for words in applies(step):
            ran = warren(*words, "--detach")
            assert ran.code == 0, ran.err
        pending = {task.service for task in manager.state.tasks.values() if not task.node_id}
        assert {name: manager.reason(name) for name in pending} == {}

    state = manager.state
    for service in swarm["services"]:
        name, mode = service["Spec"]["Name"].replace("_", "-"), service["Spec"]["Mode"]
        nodes = [task.node_id for task in state.tasks.values() if task.service == name]
        count = len(service["Eligible"]) if "Global" in mode else 0
        assert len(nodes) == mode.get("Replicated", {}).get("Replicas", count), name
        assert set(nodes) <= set(service["Eligible"]), name
        assert state.services[name].spec.is_job == any("Job" in kind for kind in mode), name


def empty_cluster(manager: InMemoryManager) -> None:
    """Prevents scheduling on the manager's initial nodes."""
    state = manager.state
    nodes = {
        key: replace(node, spec=replace(node.spec, availability=Availability.DRAIN))
        for key, node in state.nodes.items()
    }
    manager.state = replace(state, nodes=nodes)


def join(manager: InMemoryManager, inventory: dict[str, Any]) -> None:
    """Updates the nodes as site.yml would after this addition to the inventory."""
    for name, variables in inventory["warren_workers"]["hosts"].items():
        labels = variables.get("warren_node_labels")
        manager.add_node(a_node(name, labels=labels, bind_paths=("/srv",)))
    nodes = dict(manager.state.nodes)
    for name in inventory.get("warren_managers", {}).get("hosts", ()):
        spec = replace(nodes[name].spec, roles=(NodeRole.MANAGER, NodeRole.WORKER))
        nodes[name] = replace(nodes[name], spec=spec)
    manager.state = replace(manager.state, nodes=nodes)


def applies(step: str) -> Iterator[list[str]]:
    """Yields the `warren apply` commands of a step, including those in the sections that it links
    to.
    """
    for volume, command in re.findall(r"\(volumes\.md#(.*?)\)|^warren (apply .*)", step, re.M):
        if volume:
            yield from applies(pages.section(Path("volumes.md").read_text(), volume))
        else:
            yield shlex.split(command)


def random_swarm(rng: random.Random) -> dict[str, Any]:
    """Returns a Swarm in which all tasks run. A service's `Eligible` lists the hosts that it may
    use.
    """
    nodes = [
        answers.node(
            f"h{number}",
            f"10.0.0.{number}",
            role="manager" if number == 11 or rng.random() < 0.3 else "worker",
            leader=number == 11,
            labels={"zone": rng.choice(["north", "North", "south"])},
            engine={"zone": rng.choice(["r1", "r2"])},
        )
        for number in range(11, 11 + rng.randint(2, 5))
    ]
    volumes = {f"v{number}": rng.choice(nodes) for number in range(3)}
    swarm: dict[str, Any] = {"nodes": nodes, "services": [], "tasks": []}
    for number in range(rng.randint(2, 6)):
        add_service(rng, swarm, f"{rng.choice('ab')}_s{number}", volumes)
    return swarm


def add_service(
    rng: random.Random, swarm: dict[str, Any], name: str, volumes: dict[str, Any]
) -> None:
    home = rng.choice(swarm["nodes"])
    constraints = rng.sample(constraints_met_by(rng, home, swarm["nodes"]), rng.randint(0, 2))
    eligible = [node for node in swarm["nodes"] if all(meets(node, *c) for c in constraints)]
    placement: dict[str, Any] = {"Constraints": [" ".join(each) for each in constraints]}
    mounts, hosts, mode = [], [home], rng.choice([*MODES, *[{}] * 6])
    if "Global" in mode:
        hosts = eligible
    elif not mode:
        mounts = [
            {"Source": volume, "Target": f"/{volume}", "ReadOnly": rng.random() < 0.3}
            for volume, node in volumes.items()
            if node is home and rng.random() < 0.7
        ]
        if rng.random() < 0.2:
            mounts.append({"Type": "bind", "Source": f"/srv/{name}", "Target": "/files"})
            eligible = [home]
        if not mounts and rng.random() < 0.5:
            hosts, placement["MaxReplicas"] = eligible[:3], 1
        mode = {"Replicated": {"Replicas": len(hosts)}}
    container = {"Image": "app:1", "Mounts": mounts}
    service = answers.service(
        name, name[0], container, template={"Placement": placement}, Mode=mode
    )
    swarm["services"].append(service | {"Eligible": list(map(hostname, eligible))})
    state = "complete" if any("Job" in kind for kind in mode) else "running"
    swarm["tasks"] += [
        answers.task(name, slot, hostname(node), state) for slot, node in enumerate(hosts, 1)
    ]


def constraints_met_by(
    rng: random.Random, node: dict[str, Any], nodes: list[dict[str, Any]]
) -> list[tuple[str, str, str]]:
    other = properties(rng.choice(nodes))
    found = [(key, "==", value) for key, value in properties(node).items()]
    return found + [(key, "!=", other[key]) for key in other if meets(node, key, "!=", other[key])]


def meets(node: dict[str, Any], key: str, operator: str, value: str) -> bool:
    """Returns True if the node meets the constraint. Values are case-insensitive, as in Swarm."""
    return (properties(node)[key].lower() == value.lower()) == (operator == "==")


def properties(node: dict[str, Any]) -> dict[str, str]:
    return {
        "node.id": node["ID"],
        "node.hostname": hostname(node),
        "node.role": node["Spec"]["Role"],
        "node.labels.zone": node["Spec"]["Labels"]["zone"],
        "engine.labels.zone": node["Description"]["Engine"]["Labels"]["zone"],
    }


def hostname(node: dict[str, Any]) -> str:
    return str(node["Description"]["Hostname"])
