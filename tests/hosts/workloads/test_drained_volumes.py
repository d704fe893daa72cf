"""Tests that the drain in docs/storage/moving-volumes.md moves a slot's volume of a stateful
service.
"""

import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
import yaml
from warren.client import drains, volumes
from warren.client.client import Client
from warren.client.waits import wait_service
from warren.model import manifest
from warren.model.nodes import Availability

from tests.harness import documented
from tests.harness.commands import changed_hosts
from tests.hosts.support.volume_moves import COUNTER, copies_on
from tests.hosts.support.volumes import IMAGE, MINUTE, remove_service

SERVICE = {
    "name": "counters",
    "image": IMAGE,
    "replicas": 3,
    "stateful": True,
    "command": list(COUNTER),
    "mounts": [{"source": "counts", "target": "/data", "per_slot": True, "mode": "0777"}],
    "update": {"min_healthy": 2},
}


@pytest.fixture
def before(client: Client) -> Iterator[dict[int, tuple[str, str]]]:
    """Deploys the service, and yields the task and the node of each slot."""
    client.apply_service(*manifest.parse_service(SERVICE))
    found = tasks_of(client)
    yield found
    drains.set_availability(client, found[2][1], Availability.ACTIVE)
    remove_service(client, "counters")
    for slot in found:
        volumes.remove(client, f"counts-{slot}", timeout=MINUTE)


def test_a_drain_moves_one_slot_with_its_data_and_leaves_the_others_running(
    client: Client,
    before: dict[int, tuple[str, str]],
    playbook: Callable[..., subprocess.CompletedProcess[str]],
    tmp_path: Path,
) -> None:
    drained = before[2][1]
    task = documented.tasks_in("storage/moving-volumes.md")[1]
    task["warren.core.warren_node"] |= {"name": drained, "wait_timeout": 120}
    play = tmp_path / "drain.yml"
    play.write_text(
        yaml.safe_dump([{"hosts": "localhost", "gather_facts": False, "tasks": [task] * 2}])
    )

    played = playbook(str(play))

    assert played.returncode == 0, played.stdout
    assert changed_hosts(played.stdout) == {"localhost": 1}
    after = tasks_of(client)
    assert (after[1], after[3]) == (before[1], before[3])
    assert after[2][1] not in {node for _, node in before.values()}
    log = client.execute("counters.2", ("busybox", "cat", "/data/log"), timeout=MINUTE).stdout
    assert [line.split()[0] for line in log.decode().splitlines()] == ["begin", "end", "begin"]
    assert copies_on(drained, "counts-2") == []


def tasks_of(client: Client) -> dict[int, tuple[str, str]]:
    view = wait_service(client, "counters", timeout=MINUTE)
    found = zip(view.tasks, view.node_names, strict=True)
    return {task.slot: (task.id, node) for task, node in found if task.wanted}
