"""Tests stateful services from the command line, against an in-memory manager."""

from pathlib import Path

import pytest
import yaml
from warren.model.services import SlotOrder

from tests.harness import documented
from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import Run

EXAMPLE = str(documented.DOCS.parent / "examples" / "etcd.yml")
MOUNT = "source=data,target=/data,per_slot=true,uid=999"


@pytest.fixture
def db(warren: Run) -> None:
    options = ("--replicas", "3", "--stateful", "--mount", MOUNT, "--monitor", "0s")
    created = warren("service", "create", "db", "db:1", *options)
    assert created.code == 0, created.err


def nodes_of(manager: InMemoryManager) -> dict[int, str]:
    return {task.slot: task.node_id for task in manager.state.tasks_of("db") if task.wanted}


def volume_lines(output: str) -> list[str]:
    return [line.strip() for line in output.splitlines() if line.strip().startswith("volume ")]


def test_the_guide_shows_the_example() -> None:
    example = yaml.safe_load(Path(EXAMPLE).read_text())["service"]

    assert documented.services_in("storage/stateful-services.md") == [example]


def test_a_dry_run_names_the_volumes_and_creates_none(
    warren: Run, manager: InMemoryManager
) -> None:
    planned = warren("apply", "-f", EXAMPLE, "--dry-run")

    assert volume_lines(planned.out) == [f"volume etcd-data-{n}  create" for n in (1, 2, 3)]
    assert not manager.state.volumes


def test_applying_the_example_again_changes_nothing(warren: Run, manager: InMemoryManager) -> None:
    warren("apply", "-f", EXAMPLE)
    before = manager.state

    again = warren("apply", "-f", EXAMPLE)

    assert "unchanged" in again.out
    assert (manager.state.services, manager.state.volumes) == (before.services, before.volumes)


def test_all_keys_have_options(warren: Run, manager: InMemoryManager) -> None:
    options = ("--stateful", "--placeholders", "--slot-order", "ordered")

    warren("service", "create", "db", "db:1", "--hostname", "db-$(WARREN_SLOT)", *options)

    spec = manager.state.services["db"].spec
    assert (spec.stateful, spec.placeholders, spec.slot_order) == (True, True, SlotOrder.ORDERED)


def test_a_placeholder_that_is_not_turned_on_gets_a_warning(warren: Run) -> None:
    created = warren("service", "create", "db", "db:1", "--env", "ID=$(WARREN_SLOT)")

    assert "db.env.ID: $(WARREN_SLOT) is passed on as literal text" in created.err


@pytest.mark.usefixtures("db")
def test_scaling_down_and_up_again_returns_each_slot_to_its_volume(
    warren: Run, manager: InMemoryManager
) -> None:
    nodes, volumes = nodes_of(manager), manager.state.volumes

    down = warren("service", "update", "db", "--replicas", "1", "--dry-run")
    warren("service", "scale", "db=1")
    up = warren("service", "update", "db", "--replicas", "4", "--dry-run")
    warren("service", "scale", "db=3")

    assert volume_lines(down.out) == [
        f"volume data-{n}  keep with its data on {nodes[n]}" for n in (2, 3)
    ]
    assert volume_lines(up.out) == [
        *(f"volume data-{n}  reuse with its data on {nodes[n]}" for n in (2, 3)),
        "volume data-4  create",
    ]
    assert (nodes_of(manager), manager.state.volumes) == (nodes, volumes)
    assert len(set(nodes.values())) == 3
    assert {volume.spec.uid for volume in volumes.values()} == {999}


@pytest.mark.usefixtures("db")
def test_an_update_is_planned_and_done_in_place(warren: Run, manager: InMemoryManager) -> None:
    nodes = nodes_of(manager)

    planned = warren("service", "update", "db", "--image", "db:2", "--dry-run")
    updated = warren("service", "update", "db", "--image", "db:2")

    for slot, node in nodes.items():
        assert f"slot {slot}  replace on {node} (stop first)  capacity 2/3" in planned.out
    assert (updated.code, nodes_of(manager)) == (0, nodes)


@pytest.mark.usefixtures("db")
def test_a_volume_is_deleted_only_on_request_and_never_from_under_its_slot(
    warren: Run, manager: InMemoryManager
) -> None:
    refused = warren("volume", "rm", "data-3")
    warren("service", "scale", "db=2")
    removed = warren("volume", "rm", "data-3")
    warren("service", "rm", "db")

    assert "volume data-3 is used by service db" in refused.err
    assert removed.code == 0
    assert sorted(manager.state.volumes) == ["data-1", "data-2"]


def test_pruning_keeps_the_volumes_of_slots(
    warren: Run, manager: InMemoryManager, tmp_path: Path
) -> None:
    """The first volume is declared, and then only its slot needs it."""
    file, prune = tmp_path / "db.yml", ("--owner", "db", "--prune", "--prune-volumes")
    mount = {"source": "data", "target": "/data", "per_slot": True}
    db = {"name": "db", "image": "db:1", "replicas": 2, "stateful": True, "mounts": [mount]}
    results = []

    for sections in (
        {"services": [db], "volumes": [{"name": "data-1", "node": "m3"}]},
        {"services": [db]},
    ):
        file.write_text(yaml.safe_dump(sections))
        results.append(warren("apply", "-f", str(file), *prune))

    assert "volume data-1 is used by service db" in results[1].out + results[1].err
    assert nodes_of(manager)[1] == "m3"
    assert sorted(manager.state.volumes) == ["data-1", "data-2"]


@pytest.mark.usefixtures("db")
def test_a_drain_that_would_stop_a_second_member_says_so(
    warren: Run, manager: InMemoryManager
) -> None:
    nodes = nodes_of(manager)

    first = warren("node", "drain", nodes[1])
    second = warren("node", "drain", nodes[2], "--wait-timeout", "0s")

    assert (first.code, second.code) == (0, 1)
    assert f"volume data-1 is on {nodes[1]}" in first.err
    assert "2 of 3 tasks are ready (min_healthy is 2)" in second.err
    assert nodes_of(manager) == nodes | {1: ""}
