"""Tests that incrementally updated node loads equal those of a full recount."""

from dataclasses import replace

from hypothesis import given
from warren.core.placement import loads
from warren.core.placement.loads import Load
from warren.model.port_spans import PortSpan
from warren.model.secrets import SecretSpec
from warren.model.services import Bytes, Port, PortMode, Protocol, ResourceReservations, Resources
from warren.model.tasks import DesiredState, TaskState
from warren.state import maps
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import PutSecret, SetTaskDesired
from warren.testing.builders import (
    NOON,
    a_mount,
    a_node,
    a_secret_version,
    a_service,
    a_state,
    a_task,
)

from tests.unit.strategies import states

SOME = Resources(reservations=ResourceReservations(memory=Bytes(100), cpus=0.1))
HTTP = Port(name="http", target=80, published=80, mode=PortMode.HOST)


def a_loaded_state(*ports: Port) -> ClusterState:
    web = a_service(replicas=3, resources=SOME, ports=ports)
    tasks = [a_task(1, "w1"), a_task(2, "w1"), a_task(3)]
    return a_state(nodes=[a_node("w1")], services=[web], tasks=tasks)


@given(states(), states())
def test_incremental_loads_equal_a_full_recount(one: ClusterState, other: ClusterState) -> None:
    assert loads.advance(loads.build(one), other) == loads.build(other)
    assert loads.for_state(other) == loads.build(other)


def test_counts_live_desired_and_pending_tasks() -> None:
    state = a_loaded_state(HTTP)
    stopping = SetTaskDesired(task_id="web-2-r1", desired=DesiredState.STOPPED)

    found = loads.advance(loads.build(state), apply(state, stopping)[0])

    assert found.live == {"w1": Load(2, 200, 200, {PortSpan(80, 80, Protocol.TCP): 2})}
    assert found.wanted == {"w1": Load(1, 100, 100, {PortSpan(80, 80, Protocol.TCP): 1})}
    assert list(found.pending) == ["web-3-r1"]


def test_changed_published_ports_apply_to_existing_tasks() -> None:
    before, after = a_loaded_state(HTTP), a_loaded_state(replace(HTTP, published=81))
    after = replace(after, tasks=before.tasks)

    found = loads.advance(loads.build(before), after)

    assert found.live == {"w1": Load(2, 200, 200, {PortSpan(81, 81, Protocol.TCP): 2})}


def test_a_node_without_tasks_has_no_load() -> None:
    state = a_loaded_state()
    ended = [
        replace(task, status=replace(task.status, state=TaskState.LOST))
        for task in state.tasks.values()
    ]
    after = replace(state, tasks=maps.bucketed({task.id: task for task in ended}))

    found = loads.advance(loads.build(state), after)

    assert (found.live, found.wanted, found.pending) == ({}, {}, {})


def test_tracks_live_and_desired_volume_writers() -> None:
    pg = a_service(replicas=3, mounts=(a_mount(), a_mount("logs", "/logs", read_only=True)))
    tasks = [a_task(1, "w1"), a_task(2, "w2"), a_task(3)]
    state = a_state(nodes=[a_node("w1"), a_node("w2")], services=[pg], tasks=tasks)
    stopping = apply(state, SetTaskDesired(task_id="web-2-r1", desired=DesiredState.STOPPED))[0]
    ended = replace(stopping, tasks={})

    first = loads.advance(loads.build(state), stopping)
    last = loads.advance(first, ended)

    assert first.writers == {"data": {"web-1-r1": True, "web-2-r1": False}}
    assert (last.writers, last) == ({}, loads.build(ended))


def test_counts_where_the_tasks_of_a_service_are_by_revision() -> None:
    state = a_loaded_state()
    stopping = SetTaskDesired(task_id="web-2-r1", desired=DesiredState.STOPPED)

    found = loads.advance(loads.build(state), apply(state, stopping)[0])

    assert found.spread == {"web": {("w1", 1, True): 1, ("w1", 1, False): 1}}


def test_a_forked_state_does_not_affect_the_original_cache() -> None:
    state = a_loaded_state()
    followed = loads.for_state(state)
    aside = state.fork()

    stopping = SetTaskDesired(task_id="web-1-r1", desired=DesiredState.STOPPED)
    imagined = loads.for_state(apply(aside, stopping)[0])

    assert imagined.wanted != followed.wanted
    assert loads.for_state(state) is followed


def test_a_derived_state_inherits_the_cache() -> None:
    state = a_loaded_state()
    put = PutSecret(
        spec=SecretSpec(name="db"), value=a_secret_version(), expected_version=0, now=NOON
    )

    after, _ = apply(state, put)

    assert after.cache is state.cache
