"""Tests the events that are derived from two consecutive states."""

from collections.abc import Iterable
from dataclasses import replace
from itertools import pairwise
from typing import Any

import pytest
import yaml
from hypothesis import given
from hypothesis import strategies as st
from warren.core.views import events
from warren.model import manifest
from warren.model.events import Event, EventKind
from warren.model.nodes import Availability, ImagePruning, Node, NodeRole, NodeState
from warren.model.rollouts import RolloutState
from warren.model.services import RegistryAuth, Secret, Service
from warren.model.tasks import DesiredState, Health, Preemption, Task, TaskState
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import SetPreemption
from warren.testing.builders import a_condition, a_node, a_service, a_state, a_task, an_update, at

from tests.unit.strategies import states

NODES = [a_node("w1"), a_node("w2")]
BAD = "GET /healthz on 10.88.0.1:8080: 503"


def events_between(before: ClusterState, after: ClusterState) -> tuple[Event, ...]:
    later = replace(after, index=before.index + 1)
    return events.derive(before, later, at(60))


def of_tasks(old: Iterable[Task], new: Iterable[Task]) -> list[tuple[EventKind, str]]:
    found = events_between(a_state(nodes=NODES, tasks=old), a_state(nodes=NODES, tasks=new))
    return [(event.kind, event.message) for event in found]


def of_services(old: list[Service], new: list[Service]) -> list[tuple[EventKind, str]]:
    found = events_between(a_state(services=old), a_state(services=new))
    return [(event.kind, event.message) for event in found]


def of_nodes(old: list[Node], new: list[Node], **values: Any) -> list[tuple[EventKind, str]]:
    found = events_between(a_state(nodes=old, **values), a_state(nodes=new, **values))
    return [(event.kind, event.message) for event in found]


def with_images(**values: Any) -> list[Node]:
    pruning = ImagePruning(at=at(5), used_percent=79, **values)
    return [replace(NODES[0], image_pruning=pruning), NODES[1]]


def test_a_failing_condition_is_an_event_when_it_begins_and_when_it_ends() -> None:
    steps = [("starting", ""), ("ok", ""), ("failing", "down"), ("failing", "other"), ("ok", "")]
    nodes = [[replace(NODES[0], conditions=(a_condition("mesh", *step),))] for step in steps]

    assert [event for pair in pairwise(nodes) for event in of_nodes(*pair)] == [
        (EventKind.NODE_CONDITION_FAILING, "w1 reports that its mesh is failing: down"),
        (EventKind.NODE_CONDITION_RECOVERED, "w1 reports that its mesh has recovered"),
    ]


def test_pruned_images_and_a_full_disk_are_reported_once() -> None:
    one, many = with_images(removed=1, freed=2048), with_images(removed=7, freed=3 * 2**30)
    full = with_images(trouble="79 % is used")

    assert of_nodes(NODES, one) == [
        (
            EventKind.IMAGES_PRUNED,
            "w1 pruned 1 unused image: 2 KiB freed, 79 % of the disk is used",
        )
    ]
    assert [message for _, message in of_nodes(one, many)] == [
        "w1 pruned 7 unused images: 3 GiB freed, 79 % of the disk is used"
    ]
    assert of_nodes(many, many) == []
    assert of_nodes(many, full) == [(EventKind.DISK_FULL, "w1 has a full disk: 79 % is used")]
    assert of_nodes(full, with_images(trouble="80 % is used")) == []


def test_an_event_has_its_subject_and_time() -> None:
    running = a_task(1, "w1", since=at(5))
    before = a_state(nodes=NODES, tasks=[replace(running, status=a_task(1).status)])

    assert events_between(before, a_state(nodes=NODES, tasks=[running])) == (
        Event(
            index=before.index + 1,
            at=at(5),
            kind=EventKind.TASK_RUNNING,
            message="web.1 on w1 is running at 10.88.0.1",
            service="web",
            task="web.1",
            node="w1",
        ),
    )


RUNNING = a_task(1, "w1", health=Health.HEALTHY)
VERDICT = f"unhealthy: {BAD} (3 times)"


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        (
            None,
            a_task(1, message="no node has 512 MiB of memory free (2 of 2)"),
            [
                (
                    EventKind.TASK_PENDING,
                    "web.1 is pending: no node has 512 MiB of memory free (2 of 2)",
                )
            ],
        ),
        (
            a_task(1),
            a_task(1, "w1", state=TaskState.ASSIGNED),
            [(EventKind.TASK_ASSIGNED, "web.1 on w1 was assigned")],
        ),
        (
            a_task(1, "w1", health=Health.STARTING),
            RUNNING,
            [(EventKind.TASK_HEALTHY, "web.1 on w1 is healthy")],
        ),
        (
            RUNNING,
            a_task(1, "w1", health=Health.UNHEALTHY, health_output=BAD, message=VERDICT),
            [(EventKind.TASK_UNHEALTHY, f"web.1 on w1 is {VERDICT}")],
        ),
        (
            RUNNING,
            a_task(
                1,
                "w1",
                state=TaskState.RESTARTING,
                message="exit code 1; restarting in 1s",
                last_log="KeyError: X",
            ),
            [
                (
                    EventKind.TASK_RESTARTING,
                    "web.1 on w1 is restarting: exit code 1; restarting in 1s; last log line: "
                    "KeyError: X",
                )
            ],
        ),
        (
            RUNNING,
            a_task(1, "w1", desired=DesiredState.DRAINING, health=Health.HEALTHY),
            [(EventKind.TASK_DRAINING, "web.1 on w1 is draining")],
        ),
        (
            RUNNING,
            a_task(1, "w1", state=TaskState.FAILED, message=VERDICT),
            [(EventKind.TASK_FAILED, f"web.1 on w1 failed: {VERDICT}")],
        ),
        (
            RUNNING,
            a_task(1, "w1", state=TaskState.STOPPED),
            [(EventKind.TASK_STOPPED, "web.1 on w1 stopped")],
        ),
        (
            RUNNING,
            a_task(1, "w1", state=TaskState.LOST, message="node w1 is down"),
            [(EventKind.TASK_LOST, "web.1 on w1 was lost: node w1 is down")],
        ),
        (RUNNING, a_task(1, "w1", health=Health.HEALTHY, health_output=BAD), []),
    ],
)
def test_task_lifecycle_events(
    old: Task | None, new: Task, expected: list[tuple[EventKind, str]]
) -> None:
    assert of_tasks([old] if old else [], [new]) == expected


def test_a_preemption_event_names_the_preemptor() -> None:
    pending, victim = a_task(3, service="shop"), a_task(1, "w1")
    record = Preemption(at=at(9), node_id="w1", victims=(victim.id,))
    services = [a_service(), a_service("shop")]
    before = a_state(nodes=[a_node("w1")], services=services, tasks=[pending, victim])

    after, _ = apply(before, SetPreemption(task_id=pending.id, preemption=record))

    assert events.derive(before, after, at(9)) == (
        Event(
            index=after.index,
            at=at(9),
            kind=EventKind.TASK_PREEMPTED,
            message="web.1 on w1 was preempted by shop.3, which has a higher priority",
            service="web",
            task="web.1",
            node="w1",
        ),
    )


def test_trimming_the_history_causes_no_event() -> None:
    assert of_tasks([a_task(1, "w1", state=TaskState.STOPPED)], []) == []


@pytest.mark.parametrize(
    ("fields", "path"),
    [
        ("env: {PASSWORD: %s}", "env.PASSWORD"),
        ("env: {db.password: %s}", "env['db.password']"),
        ("args: [--password, %s]", "args"),
        ("command: [run, %s]", "command"),
        ("labels: {users: %s}", "labels.users"),
        ("health: {exec: {command: [ping, %s]}}", "health.exec.command"),
        ("health: {http: {port: 80, headers: {Token: %s}}}", "health.http.headers.Token"),
        ("health: {http: {port: 80, path: '/?token=%s'}}", "health.http.path"),
        ("routes: [{host: a.example, request_headers: {A: %s}}]", "routes[0].request_headers.A"),
    ],
)
def test_an_event_names_a_field_that_may_hold_a_password_without_its_values(
    fields: str, path: str
) -> None:
    old, new = (
        replace(
            a_service(),
            spec=manifest.parse_service(
                {"name": "web", "image": "web:1", **yaml.safe_load(fields % password)}
            )[0],
        )
        for password in ("hunter2", "hunter3")
    )

    assert of_services([old], [new]) == [
        (EventKind.SERVICE_CHANGED, f"web was updated: {path} (hidden) (revision 1)")
    ]


def test_service_lifecycle_events() -> None:
    one, five = a_service(replicas=1, image="web:1"), a_service(replicas=5, image="web:1")

    assert of_services([], [one]) == [
        (EventKind.SERVICE_CREATED, "web was created with image web:1")
    ]
    assert of_services([one], [five]) == [
        (EventKind.SERVICE_CHANGED, "web was updated: replicas 1 -> 5 (revision 1)")
    ]
    assert of_services([one], [replace(one, removing=True)]) == [
        (EventKind.SERVICE_REMOVING, "web is being removed")
    ]
    assert of_services([one], []) == [(EventKind.SERVICE_REMOVED, "web was removed")]
    assert of_services([one], [replace(one, vip="10.96.0.1")]) == []


def test_no_event_contains_a_password() -> None:
    old, new = (
        a_service(registry_auth=RegistryAuth(username="me", password=Secret(text)))
        for text in ("hunter2", "hunter3")
    )

    assert "hunter" not in repr(of_services([old], [new]))


def test_node_lifecycle_events() -> None:
    ready = a_node("w1")
    down = a_node("w1", state=NodeState.DOWN, message="no heartbeat for 5s")

    assert of_nodes([], [ready]) == [
        (EventKind.NODE_JOINED, "w1 joined as worker"),
        (EventKind.NODE_READY, "w1 is ready"),
    ]
    assert of_nodes([ready], [down]) == [(EventKind.NODE_DOWN, "w1 is down: no heartbeat for 5s")]
    assert of_nodes([down], [ready]) == [(EventKind.NODE_READY, "w1 is ready")]
    assert of_nodes([ready], []) == [(EventKind.NODE_REMOVED, "w1 was removed from the cluster")]
    manager = a_node("w1", roles=(NodeRole.MANAGER, NodeRole.WORKER))
    assert of_nodes([], [manager])[0][1] == "w1 joined as manager and worker"


def test_a_node_is_drained_when_its_last_task_has_ended() -> None:
    drains = [a_node("w1", availability=Availability.DRAIN)]
    task = a_task(1, "w1", desired=DesiredState.STOPPED)
    ended = a_task(1, "w1", desired=DesiredState.STOPPED, state=TaskState.STOPPED)

    assert of_nodes([a_node("w1")], drains, tasks=[task]) == []
    assert of_nodes([a_node("w1")], drains) == [(EventKind.NODE_DRAINED, "w1 is drained")]
    found = events_between(
        a_state(nodes=drains, tasks=[task]), a_state(nodes=drains, tasks=[ended])
    )
    assert [event.message for event in found] == ["w1 is drained", "web.1 on w1 stopped"]


def test_a_new_leader_is_reported_by_name() -> None:
    event = events.leader_changed(a_state(), "m2", at(1))

    assert (event.kind, event.message) == (EventKind.LEADER_CHANGED, "m2 is now the leader")


@given(states(), states())
def test_any_change_can_be_reported_and_no_change_has_no_events(
    before: ClusterState, after: ClusterState
) -> None:
    found = events_between(before, after)

    assert all(event.message and "\n" not in event.message for event in found)
    assert events_between(before, before) == ()


@given(st.data())
def test_a_state_is_reported_once(data: st.DataObject) -> None:
    state = data.draw(states())

    assert events.derive(state, state, at(1)) == ()


def test_a_rollout_is_reported_from_start_to_end() -> None:
    web = an_update(replicas=2)
    states = [
        a_state(services=[a_service()]),
        a_state(services=[web]),
        a_state(services=[_with_rollout(web, state=RolloutState.PAUSED, reason="it was bad")]),
        a_state(services=[_with_rollout(web, state=RolloutState.COMPLETE)]),
    ]
    states = [replace(state, index=100 + number) for number, state in enumerate(states)]

    told = [
        (event.kind, event.message)
        for before, after in pairwise(states)
        for event in events.derive(before, after, at(1))
        if event.kind.value.startswith("rollout")
    ]

    assert told == [
        (EventKind.ROLLOUT_STARTED, "web: rollout web-r2 started (rolling, revision 1 -> 2)"),
        (EventKind.ROLLOUT_CHANGED, "web: rollout web-r2 is paused: it was bad"),
        (EventKind.ROLLOUT_ENDED, "web: rollout web-r2 is complete"),
    ]


def _with_rollout(service: Service, **values: Any) -> Service:
    return replace(service, rollouts=(replace(service.rollouts[0], **values),))
