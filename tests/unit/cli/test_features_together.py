"""Tests rollouts, placement, drains and autoscaling in combination, through the real manager.

Each of the three nodes has 4 GiB. `tests/simulation/leader/` tries many more combinations.
"""

import re
from collections.abc import Callable
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest
import yaml
from warren.manager.leader import prepuller
from warren.model.autoscaling import ScalingStep
from warren.model.nodes import NodeState, NodeStatus
from warren.model.rollouts import RolloutState
from warren.model.tasks import Health
from warren.model.volumes import VolumeHold
from warren.state.commands import HoldVolume, ScaleService, SetNodeStatus
from warren.testing.builders import a_node

from tests.harness.in_memory.manager import InMemoryManager
from tests.harness.waiting import wait_until
from tests.unit.cli.command import CliResult, Run

Apply = Callable[..., CliResult]

QUICK = {"monitor": "0s"}
STOP_FIRST = {**QUICK, "order": "stop_first"}
DB = {"image": "db:1", "mounts": [{"source": "db", "target": "/data"}], "update": QUICK}
MEMBERS = {
    "image": "etcd:1",
    "replicas": 3,
    "stateful": True,
    "mounts": [{"source": "etcd", "target": "/data", "per_slot": True}],
    "placement": {"max_per_node": 1},
    "update": {**QUICK, "min_healthy": 2},
}


def memory(amount: str) -> dict[str, Any]:
    return {"resources": {"reservations": {"memory": amount}}}


@pytest.fixture
def apply(warren: Run, tmp_path: Path) -> Apply:
    """Returns a function that applies services by name, and does not wait for them."""

    def run(*flags: str, **services: dict[str, Any]) -> CliResult:
        file = tmp_path / "services.yml"
        file.write_text(yaml.safe_dump({"services": services, "volumes": {"db": {}}}))
        return warren("apply", "-f", str(file), *(flags or ("-d",)))

    return run


def ready(manager: InMemoryManager, name: str) -> list[tuple[int, int]]:
    """Returns the slot and revision of each ready task."""
    return sorted(
        (t.slot, t.revision) for t in manager.state.tasks_of(name) if t.wanted and t.ready
    )


def wait_for_rollout(manager: InMemoryManager, name: str, state: RolloutState) -> str:
    """Waits until the service's rollout is in this state, and returns its reason."""
    manager.wait_until(lambda found: found.services[name].rollouts[-1].state is state)
    return manager.state.services[name].rollouts[-1].reason


def lose(manager: InMemoryManager, node: str) -> None:
    manager.crash(node)
    down = NodeStatus(state=NodeState.DOWN, since=datetime.now(UTC))
    manager.commit(SetNodeStatus(node_id=node, status=down))


@pytest.mark.parametrize("mode", [{"replicas": 3}, {"mode": "global"}], ids=["replicas", "global"])
@pytest.mark.parametrize(
    "mistake",
    [{"placement": {"constraints": ["node.labels.tier == frnt"]}}, memory("9GiB")],
    ids=["constraint", "reservation"],
)
def test_a_revision_that_no_node_can_run_stops_no_task(apply, manager, mode, mistake):
    web = {"image": "web:1", **mode, "update": {**STOP_FIRST, "progress_deadline": "1s"}}
    apply(web=web)
    before = set(manager.state.tasks)

    plan = apply("--dry-run", web=web | mistake)
    apply(web=web | mistake)
    reason = wait_for_rollout(manager, "web", RolloutState.ROLLED_BACK)

    assert {task.id for task in manager.state.tasks.values() if task.wanted} == before
    assert reason.startswith("no progress for 1s: ")
    assert "blocked  " in plan.out
    assert "-task" not in plan.out


def test_an_update_during_a_move_is_not_complete_before_its_task_has_run(apply, warren, manager):
    apply(db=DB)
    manager.hosts.transfers.finishes = False
    warren("volume", "move", "db", "m2", "-d")
    manager.wait_until(lambda state: not any(task.ready for task in state.tasks_of("db")))

    apply(db={**DB, "image": "fails:1"})
    warren("volume", "move", "db", "--cancel")
    wait_for_rollout(manager, "db", RolloutState.ROLLED_BACK)

    assert ready(manager, "db") == [(1, 1)]


@pytest.mark.parametrize("priority", ["normal", "high"])
def test_a_database_keeps_its_room_while_it_is_replaced_or_backed_up(
    apply, warren, manager, priority
):
    apply(db=DB | memory("1GiB"))
    apply(web={"image": "web:1", "replicas": 14, "priority": priority, **memory("1GiB")})

    warren("service", "update", "db", "-e", "X=1", "-d")
    wait_for_rollout(manager, "db", RolloutState.COMPLETE)
    manager.commit(HoldVolume(name="db", hold=VolumeHold(since=datetime.now(UTC))))
    held = ready(manager, "db")
    warren("volume", "resume", "db")

    assert (held, ready(manager, "db"), len(ready(manager, "web"))) == ([], [(1, 2)], 11)


def test_a_smaller_revision_leaves_the_room_for_its_rollback(apply, manager):
    apply(db=DB | memory("2GiB"))
    apply(web={"image": "web:1", "replicas": 14, **memory("1GiB")})

    apply(db={**DB, "image": "fails:1", **memory("1GiB")})
    wait_for_rollout(manager, "db", RolloutState.ROLLED_BACK)

    assert ready(manager, "db") == [(1, 1)]


def test_two_updates_do_not_count_on_the_same_room(apply, manager):
    one = {
        "image": "app:1",
        "placement": {"constraints": ["node.name == m1"]},
        "update": STOP_FIRST,
    }
    apply(first=one | memory("1536MiB"), second=one | memory("1536MiB"))

    apply(first=one | memory("2560MiB"), second=one | memory("2560MiB"))

    assert (ready(manager, "first"), ready(manager, "second")) == ([(1, 2)], [(1, 1)])


def test_added_slots_do_not_take_the_nodes_of_members_with_data(apply, manager):
    apply(etcd=MEMBERS)

    apply(etcd={**MEMBERS, "image": "etcd:2", "replicas": 5})
    wait_for_rollout(manager, "etcd", RolloutState.COMPLETE)

    assert ready(manager, "etcd") == [(1, 2), (2, 2), (3, 2)]


@pytest.mark.parametrize("flags", [(), ("--move-volumes",)], ids=["plain", "moving"])
def test_a_drain_stops_a_member_that_no_node_can_take_until_it_ends(apply, warren, manager, flags):
    apply(etcd=MEMBERS)
    warren("service", "scale", "etcd=4", "-d")

    drained = warren("node", "drain", "m2", *flags, "--wait-timeout", "10s")
    warren("node", "update", "m2", "--availability", "active")

    assert drained.code == 0, drained.err
    assert ready(manager, "etcd") == [(1, 1), (2, 1), (3, 1)]


def test_a_move_refuses_a_node_that_has_the_volume_of_an_idle_slot(apply, warren, manager):
    manager.add_node(a_node("w4"))
    apply(etcd={**MEMBERS, "replicas": 4})
    warren("service", "scale", "etcd=3", "-d")
    idle = manager.state.volumes["etcd-4"].node_name

    moved = warren("volume", "move", "etcd-1", idle)

    assert f"{idle} has the volume of another slot of etcd" in moved.err


def test_a_drain_keeps_a_member_whose_image_no_other_node_can_pull(
    apply, warren, manager, monkeypatch
):
    monkeypatch.setattr(prepuller, "ATTEMPTS", 1)
    apply(queue={"image": "queue:1", "stateful": True})
    (task,) = manager.state.tasks_of("queue")
    manager.hosts.image_errors["queue:1"] = "the registry is down"

    drain = ("node", "drain", task.node_id, "--wait-timeout", "1s")

    wait_until(lambda: "the registry is down" in warren(*drain).err, seconds=15)
    assert "the pull of image queue:1 failed" in warren(*drain).err
    assert manager.state.tasks[task.id].wanted


def test_a_restart_that_waits_for_an_image_shows_why_its_pull_fails(
    apply, warren, manager, monkeypatch
):
    monkeypatch.setattr(prepuller, "ATTEMPTS", 1)
    apply(queue={"image": "queue:1", "stateful": True, "pull": "always"})
    manager.hosts.image_errors["queue:1"] = "the registry is down"

    restart = ("service", "restart", "queue", "--wait-timeout", "1s")

    wait_until(lambda: "the registry is down" in warren(*restart).err, seconds=15)
    assert "queue.1 cannot be replaced yet: the pull of image queue:1" in warren(*restart).err
    assert ready(manager, "queue") == [(1, 1)]


def test_members_with_a_failing_sidecar_are_updated_one_at_a_time(apply, manager):
    etcd = {**MEMBERS, "sidecars": [{"name": "exporter", "image": "exporter:1"}]}
    apply(etcd=etcd)
    for slot in (1, 2, 3):
        manager.change_task(f"etcd.{slot}", health=Health.UNHEALTHY, failures=1)
    manager.hosts.stop_tasks = False

    apply(etcd={**etcd, "sidecars": [{"name": "exporter", "image": "exporter:2"}]})
    manager.wait_until(lambda state: not all(task.wanted for task in state.tasks.values()))

    assert sorted(task.slot for task in manager.state.tasks_of("etcd") if task.wanted) == [2, 3]


@pytest.mark.parametrize("is_paused", [False, True], ids=["waiting", "paused"])
def test_a_lost_task_gets_the_old_revision_until_a_migration_succeeds(
    apply, warren, manager, is_paused
):
    migrate = {"mode": "job", "image": "shop:1"}
    shop = {"image": "shop:1", "depends_on": {"migrate": "service_completed_successfully"}}
    apply(migrate=migrate, shop=shop)
    apply(migrate={**migrate, "image": "stays:2"}, shop={**shop, "image": "shop:2"})
    if is_paused:
        warren("rollout", "pause", "shop")

    lose(manager, manager.state.tasks_of("shop")[0].node_id)

    assert ready(manager, "shop") == [(1, 1)]


def test_a_rollout_that_waits_for_itself_fails_and_names_the_cycle(apply, manager):
    def stack(version):
        return {
            "prepare": {
                "mode": "job",
                "image": "tool:1",
                "depends_on": {"worker": "service_healthy"},
            },
            "api": {"image": f"api:{version}", "update": {**QUICK, "before": {"job": "prepare"}}},
            "worker": {"image": f"worker:{version}", "depends_on": {"api": "service_healthy"}},
        }

    apply(**stack(1))

    apply(**stack(2))
    reason = wait_for_rollout(manager, "api", RolloutState.ROLLED_BACK)
    manager.wait_until(lambda state: not state.rolling())

    assert reason.startswith("api waits for prepare waits for worker waits for api: ")


def test_a_hook_that_no_node_can_run_fails_by_the_deadline(apply, manager):
    update = {**QUICK, "before": {"job": "prepare"}, "progress_deadline": "1s"}
    prepare = {"mode": "job", "image": "tool:1", **memory("9GiB")}
    apply(prepare=prepare, api={"image": "api:1", "update": update})

    apply(api={"image": "api:2", "update": update})
    reason = wait_for_rollout(manager, "api", RolloutState.ROLLED_BACK)

    assert reason.endswith("prepare.1.1 is pending: no node has 9 GiB of memory free (3 of 3)")


def test_a_blue_green_rollout_is_promoted_after_the_autoscaler_has_filled_the_cluster(
    apply, warren, manager
):
    web = {
        "image": "web:1",
        "ports": [{"target": 80}],
        "autoscale": {"min": 4, "max": 12, "memory_percent": 50},
        "update": {**QUICK, "strategy": "blue_green", "auto_promote": False},
        **memory("1GiB"),
    }
    apply(web=web)
    apply(web={**web, "image": "web:2"})
    step = ScalingStep(at=datetime.now(UTC), from_replicas=4, to_replicas=10, reason="load")
    version = manager.state.services["web"].version
    manager.commit(ScaleService(name="web", expected_version=version, step=step))
    serving = sum(revision == 1 for _, revision in ready(manager, "web"))

    promoted = warren("rollout", "promote", "web", "-d")
    wait_for_rollout(manager, "web", RolloutState.COMPLETE)

    assert (serving, promoted.code) == (8, 0)
    assert ready(manager, "web") == [(slot, 2) for slot in range(1, 11)]


def planned_and_real(apply, manager, *flags, **services):
    """Returns where a dry run places the new tasks, and where the real run does. Three fit."""
    out, planned = apply("--dry-run", *flags, **services).out, set()
    for line in out.splitlines():
        if header := re.match(r"\W*service (\w+)", line):
            name = header[1]
        elif move := re.search(r"slot (\d+)  (?:\+task on (\w+)|stays pending)", line):
            planned.add((name, int(move[1]), move[2] or ""))
    before = set(manager.state.tasks)
    apply("-d", *flags, **services)

    def new(state):
        return [task for task in state.tasks.values() if task.id not in before]

    manager.wait_until(lambda state: sum(task.ready for task in new(state)) == 3)
    return planned, {(task.service, task.slot, task.node_id) for task in new(manager.state)}


@pytest.mark.parametrize("priority", ["normal", "high"])
def test_the_plans_of_one_file_do_not_count_on_the_same_room(apply, manager, priority):
    big = {"image": "big:1", "replicas": 2, **memory("3GiB")}

    planned, real = planned_and_real(apply, manager, web={**big, "priority": priority}, api=big)

    assert len(real) == 4
    assert planned == real


@pytest.mark.parametrize("rest", [{"web": {"image": "web:1", "replicas": 0}}, {}])
def test_a_plan_uses_the_room_that_another_service_of_its_file_gives_up(apply, manager, rest):
    owned = "--owner", "shop", "--prune"
    apply("-d", *owned, web={"image": "web:1", "replicas": 3, **memory("3GiB")})
    rest = {name: spec | memory("3GiB") for name, spec in rest.items()}

    planned, real = planned_and_real(
        apply, manager, *owned, api={"image": "api:1", "replicas": 3, **memory("3GiB")}, **rest
    )

    assert all(node for _, _, node in planned)
    assert {node for _, _, node in planned} == {node for _, _, node in real}
