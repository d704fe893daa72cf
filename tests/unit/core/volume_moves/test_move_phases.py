"""Tests the decisions about moves of volumes, from the request or the drain to the switch."""

from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from warren.core.plans import drain_status, volumes
from warren.core.views import events
from warren.core.volume_moves import drains, phases, requests
from warren.model.errors import FailedPrecondition, WarrenError
from warren.model.nodes import Availability, NodeState
from warren.model.rollouts import UpdatePolicy
from warren.model.services import Placement, Service
from warren.model.tasks import DesiredState, TaskState
from warren.model.volume_moves import MovePhase, VolumeLeftover, VolumeMove
from warren.model.volumes import HOLD_LABEL, Volume
from warren.state import commands as c
from warren.state.apply import apply
from warren.testing.builders import GIB, a_mount, a_node, a_ranking, a_service, a_state, a_volume

from tests.unit.core.global_kit import reserving
from tests.unit.core.rollout_kit import NODES, World

DATA = a_volume("data", node="w1")
DB = a_service("db", mounts=(a_mount(),))
SLOTS = {"replicas": 3, "stateful": True, "mounts": (a_mount(per_slot=True),)}
ON_W1 = Placement(constraints=("node.name == w1",))


class Cluster(World):
    """A cluster in which the test plays the part of the leader's loop for transfers."""

    def __init__(self, *objects: Service | Volume, nodes: Any = NODES) -> None:
        services = [each for each in objects if isinstance(each, Service)]
        stored = [each for each in objects if isinstance(each, Volume)]
        super().__init__(a_state(nodes=nodes, services=services, volumes=stored), seconds=100)
        self.settle()

    def settle(self) -> None:
        for _ in range(50):
            if not self.decide() | self.work():
                return
        pytest.fail("the cluster does not become idle")

    def request(self, name: str = "data", node: str = "w2") -> None:
        _, command = requests.plan(self.state, name, node, self.now, self.new_id)
        assert command is not None
        self.apply(command)

    def move(self, name: str = "data") -> VolumeMove:
        return phases.move_of(self.state.volumes[name])

    def enter(self, phase: MovePhase, name: str = "data") -> None:
        self.apply(c.SetVolumeMove(id=self.move(name).id, phase=phase, now=self.now))
        self.settle()

    def verify(self, name: str = "data") -> None:
        checksums = dict.fromkeys(self.state.volumes, "abc")
        self.apply(phases.completion(self.state, self.move(name).id, checksums, self.now))

    def finish(self, name: str = "data") -> None:
        self.enter(MovePhase.WAITING, name)
        self.verify(name)
        self.settle()

    def drain(self, name: str, availability: Availability = Availability.DRAIN) -> None:
        node = self.state.nodes[name]
        put = c.PutNodeSpec(
            node_id=name,
            spec=replace(node.spec, availability=availability),
            expected_version=node.version,
            moves_volumes=availability is Availability.DRAIN,
        )
        self.apply(put)
        self.settle()

    def ready(self) -> dict[str, str]:
        return {task.name: task.node_id for task in self.state.tasks.values() if task.ready}

    def remaining(self, name: str = "w1") -> list[str]:
        departures = drain_status.remaining_tasks(self.state, self.state.nodes[name])
        return [each.reason for each in departures if each.volume]


@pytest.mark.parametrize("ranking", [{"scores": {"w3": 1}}, {"exclude": {"w2": "hot"}}])
def test_a_drain_picks_the_target_by_the_ranking(ranking: dict[str, Any]) -> None:
    cluster = Cluster(
        a_service("db", mounts=(a_mount(),), placement=Placement(ranking="power")), DATA
    )
    cluster.state = replace(cluster.state, rankings={"power": a_ranking(**ranking)})

    cluster.drain("w1")

    assert cluster.move().target_id == "w3"


def test_the_task_runs_during_the_copy_and_is_replaced_on_the_target() -> None:
    cluster = Cluster(DB, DATA)
    seen: list[str] = []

    def observe(step: Any, *arguments: Any) -> dict[str, str]:
        before = cluster.state
        step(*arguments)
        cluster.settle()
        found = events.derive(before, cluster.state, cluster.now)
        seen.extend(each.message for each in found if "volume" in each.message)
        return cluster.ready()

    ready = [
        observe(cluster.request),
        observe(cluster.enter, MovePhase.WAITING),
        observe(cluster.verify),
    ]

    assert ready == [{"db.1": "w1"}, {}, {"db.1": "w2"}]
    assert seen == [
        "volume data is moving from w1 to w2: starting to copy",
        "volume data is moving from w1 to w2: copying the last changes and comparing checksums",
        "db.1 is pending: volume data is being moved to w2",
        "volume data was moved from w1 to w2 (0 B copied, checksum abc)",
    ]
    volume = cluster.state.volumes["data"]
    assert (volume.id, volume.node_id) == (cluster.move().copy_id, "w2")
    assert volume.leftovers == (VolumeLeftover(id="v1", node_id="w1", node_name="w1"),)


@pytest.mark.parametrize("has_stopped", [False, True])
def test_a_task_and_its_successor_on_the_target_count_once(has_stopped: bool) -> None:
    on_w2 = Placement(constraints=("node.name == w2",))
    cluster = Cluster(
        a_service("db", mounts=(a_mount(),), resources=reserving(GIB)),
        a_service("web", placement=on_w2, resources=reserving(3 * GIB)),
        DATA,
    )
    cluster.request()
    if has_stopped:
        cluster.enter(MovePhase.WAITING)
    (web,) = cluster.state.tasks_of("web")
    cluster.apply(c.SetTaskDesired(task_id=web.id, desired=DesiredState.STOPPED))

    if not has_stopped:
        cluster.enter(MovePhase.WAITING)
    cluster.verify()
    cluster.settle()

    assert cluster.ready() == {"db.1": "w2", "web.1": "w2"}


@pytest.mark.parametrize("has_stopped", [False, True])
@pytest.mark.parametrize("cause", ["cancel", "target down", "target removed"])
def test_an_interrupted_move_leaves_the_old_copy_in_use(cause: str, has_stopped: bool) -> None:
    cluster = Cluster(DB, DATA)
    cluster.request()
    if has_stopped:
        cluster.enter(MovePhase.WAITING)
    down = replace(NODES[1].status, state=NodeState.DOWN)
    cluster.unheard_of = {"w2"} if cause == "target down" else set()

    cluster.apply(
        {
            "cancel": c.CancelVolumeMove(name="data", now=cluster.now),
            "target down": c.SetNodeStatus(node_id="w2", status=down),
            "target removed": c.RemoveNode(node_id="w2", now=cluster.now),
        }[cause]
    )
    cluster.settle()

    volume, move = cluster.state.volumes["data"], cluster.move()
    assert (volume.id, volume.node_id, cluster.ready()) == ("v1", "w1", {"db.1": "w1"})
    assert volume.leftovers == (
        VolumeLeftover(id=move.copy_id, node_id="w2", node_name="w2", is_incoming=True),
    )
    late = c.SetVolumeMove(
        id=move.id, phase=MovePhase.DONE, checksums={"data": "a"}, now=cluster.now
    )
    assert isinstance(apply(cluster.state, late)[1], c.Rejected)


def test_the_log_rejects_every_command_that_could_lose_a_write() -> None:
    cluster = Cluster(DB, DATA)
    cluster.request()
    done = c.SetVolumeMove(id=cluster.move().id, phase=MovePhase.DONE, now=cluster.now)
    early = apply(cluster.state, replace(done, checksums={"data": "a"}))[1]
    cluster.enter(MovePhase.WAITING)
    (pending,) = (t for t in cluster.state.tasks.values() if t.status.state is TaskState.PENDING)

    refused = [
        done,
        c.AssignTask(task_id=pending.id, node_id="w1", now=cluster.now),
        c.RemoveVolume(name="data", now=cluster.now),
        c.ReleaseVolume(name="data", id="v2", now=cluster.now),
    ]

    outcomes = [early, *(apply(cluster.state, each)[1] for each in refused)]
    assert [type(each) for each in outcomes] == [c.Rejected] * 5


def test_a_release_withdraws_the_deletion_of_the_old_copy() -> None:
    cluster = Cluster(DATA)
    cluster.request()
    cluster.finish()

    cluster.apply(c.ReleaseVolume(name="data", id="v3", now=cluster.now))

    assert cluster.state.volumes["data"].leftovers == ()


def test_the_volumes_of_one_task_move_together() -> None:
    db = a_service("db", mounts=(a_mount(), a_mount("wal", "/wal")))
    reader = a_service("reader", mounts=(a_mount("wal", read_only=True),))
    cluster = Cluster(db, reader, DATA, a_volume("wal", node="w1"), a_volume("other", node="w1"))

    cluster.request()
    cluster.finish()

    places = {name: volume.node_id for name, volume in cluster.state.volumes.items()}
    assert places == {"data": "w2", "wal": "w2", "other": "w1"}
    assert cluster.ready() == {"db.1": "w2", "reader.1": "w2"}


def test_a_target_that_is_drained_meanwhile_fails_the_move_before_a_task_stops() -> None:
    cluster = Cluster(DB, DATA)
    before = set(cluster.state.tasks)
    cluster.request()

    cluster.drain("w2")
    cluster.enter(MovePhase.WAITING)

    assert cluster.move().summary == "was not moved to w2 and stays on w1: w2 is draining"
    assert set(cluster.state.tasks) == before


@pytest.mark.parametrize(
    ("objects", "nodes", "message"),
    [
        (
            (DATA,),
            (a_node("w1"), a_node("w2", state=NodeState.DOWN)),
            "cannot move volume data to w2: w2 is down",
        ),
        (
            (DATA,),
            (a_node("w1", state=NodeState.DOWN), a_node("w2")),
            "volume data is on w1, which is down",
        ),
        (
            (DATA,),
            (a_node("w1"), a_node("w2", features=())),
            "cannot move volume data to w2: w2 runs an agent that is too old to move volumes: run "
            "upgrade.yml",
        ),
        (
            (DATA, a_service("db", mounts=(a_mount(),), placement=ON_W1)),
            NODES,
            "cannot move volume data to w2: service db could not run there: w2 does not meet "
            "node.name == w1",
        ),
        (
            (a_volume(driver="nfs"),),
            NODES,
            "volume data uses driver nfs, so it is not on a node: only local volumes can be moved",
        ),
        (
            (a_volume(node="w1", labels={f"{HOLD_LABEL}db": "1"}),),
            NODES,
            "volume data is held for a backup or restore: wait for it, or if it was interrupted, "
            "run warren volume resume data",
        ),
        (
            (DATA, a_service("db", mounts=(a_mount(),), update=UpdatePolicy(min_healthy="1"))),
            NODES,
            "moving volume data stops 1 of the 1 tasks of service db, whose min_healthy is 1",
        ),
        ((DATA,), (a_node("w1"),), "node: node w2 not found"),
        ((), NODES, "volume data not found"),
    ],
)
def test_an_impossible_move_is_refused_in_one_line(objects: Any, nodes: Any, message: str) -> None:
    cluster = Cluster(*objects)
    cluster.state = replace(cluster.state, nodes={node.id: node for node in nodes})

    with pytest.raises(WarrenError) as refusal:
        cluster.request()

    assert str(refusal.value) == message


def test_a_moving_volume_is_not_removed_or_sent_elsewhere() -> None:
    cluster = Cluster(DATA)
    cluster.request()

    with pytest.raises(FailedPrecondition, match="volume data is being moved to w2: wait"):
        volumes.check_unused(cluster.state, "data")
    with pytest.raises(FailedPrecondition, match="volume data is being moved to w2: wait"):
        cluster.request(node="w3")
    assert requests.plan(cluster.state, "data", "w2", cluster.now, cluster.new_id)[1] is None


def test_a_drain_moves_one_volume_at_a_time_and_leaves_those_that_cannot_move() -> None:
    tied = a_service("tied", mounts=(a_mount("tied"),), placement=ON_W1)
    cluster = Cluster(DB, tied, DATA, a_volume("idle", node="w1"), a_volume("tied", node="w1"))

    cluster.drain("w1")
    during = cluster.ready(), cluster.remaining()
    cluster.finish("data")
    cluster.finish("idle")

    assert during == (
        {"db.1": "w1"},
        [
            "volume data is moving from w1 to w2: starting to copy",
            "volume idle is waiting for its turn to move",
        ],
    )
    places = {name: volume.node_id for name, volume in cluster.state.volumes.items()}
    assert places == {"data": "w2", "idle": "w3", "tied": "w1"}
    assert drain_status.remaining_tasks(cluster.state, cluster.state.nodes["w1"]) == ()


def test_two_drains_never_stop_two_slots_of_a_service() -> None:
    cluster = Cluster(a_service("db", **SLOTS), nodes=[a_node(f"w{n}") for n in range(1, 6)])
    cluster.drain("w1")
    cluster.drain("w2")
    assert cluster.remaining("w2") == ["volume data-2 is waiting for the move of data-1"]

    cluster.is_bad = lambda task: task.slot == 1
    cluster.finish("data-1")
    cluster.enter(MovePhase.WAITING, "data-2")

    assert cluster.ready() == {"db.2": "w2", "db.3": "w3"}
    assert cluster.move("data-2").summary == (
        "is moving from w2 to w5: waiting for db: min_healthy needs 2 other ready tasks, and it "
        "has 1"
    )


@pytest.mark.parametrize("stateful", [False, True])
def test_a_drain_restarts_the_task_after_each_failure_and_then_gives_up(stateful: bool) -> None:
    cluster = Cluster(a_service("db", mounts=(a_mount(),), stateful=stateful), DATA)
    cluster.drain("w1")
    targets = []

    while cluster.move().live:
        targets.append(cluster.move().target)
        cluster.enter(MovePhase.WAITING)
        assert cluster.ready() == {}
        cluster.enter(MovePhase.FAILED)
        assert cluster.ready() == {"db.1": "w1"}
        cluster.now += drains.RETRY_AFTER
        cluster.settle()

    assert targets == ["w2", "w3", "w2"]
    assert cluster.remaining()[0].endswith("; run warren volume move data NODE")


def test_the_end_of_a_drain_cancels_its_move() -> None:
    cluster = Cluster(DB, DATA)
    cluster.drain("w1")

    cluster.drain("w1", Availability.ACTIVE)
    cluster.now += timedelta(minutes=1)
    cluster.settle()

    assert (cluster.move().phase, cluster.ready()) == (MovePhase.CANCELED, {"db.1": "w1"})
