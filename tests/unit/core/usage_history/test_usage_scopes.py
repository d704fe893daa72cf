"""Tests what a usage history covers, and what it says about missing samples."""

from dataclasses import replace
from datetime import timedelta

import pytest
from warren.core.usage_history import scopes
from warren.core.usage_history.merging import Received
from warren.model import manifest
from warren.model.errors import NotFound
from warren.model.services import template_of
from warren.model.tasks import TaskState
from warren.model.usage_history import UsageBounds
from warren.testing.builders import NOON, a_node, a_service, a_state, a_task

from tests.modules.samples import some_samples

RESOURCES = {"reservations": {"cpus": 0.5}, "limits": {"memory": "8MiB"}}
SPECS = {
    name: manifest.parse_service({"name": name, "image": "shop:1", **keys})[0]
    for name, keys in {
        "web": {"stack": "shop", "proxy": True, "ports": [{"target": 80}]}
        | {"routes": [{"host": "www.example"}]},
        "api": {"stack": "shop", "proxy": True, "allow_from": ["web"]},
        "db": {"resources": RESOURCES},
    }.items()
}
EDGE = a_node("edge")
STATE = a_state(
    nodes=[
        replace(EDGE, spec=replace(EDGE.spec, edge=True)),
        *(a_node(f"w{n}") for n in "1234567"),
    ],
    services=[replace(a_service(name), spec=spec) for name, spec in SPECS.items()],
    tasks=[
        replace(a_task(slot, node, service=name, state=state), template=template_of(SPECS[name]))
        for name, slot, node, state in (
            ("web", 1, "w1", TaskState.RUNNING),
            ("api", 1, "w2", TaskState.RUNNING),
            ("db", 1, "w3", TaskState.RUNNING),
            ("db", 2, "w3", TaskState.RUNNING),
            ("db", 3, "w4", TaskState.LOST),
        )
    ],
)


def test_requests_are_counted_on_ingress_nodes_and_on_the_nodes_of_callers() -> None:
    assert scopes.of_service(STATE, "web").node_ids == {"edge", "w1"}
    assert scopes.of_service(STATE, "api").node_ids == {"w1", "w2"}
    assert scopes.of_route(STATE, "web.routes[0]").node_ids == {"edge"}
    assert scopes.of_stack(STATE, "shop").keys == ("service/api", "service/web")


def test_a_lost_task_has_samples_but_no_reservation() -> None:
    scope = scopes.of_service(STATE, "db")

    assert scope.node_ids == {"w3", "w4"}
    assert (scope.cpus, scope.memory_bytes) == (UsageBounds(reserved=1), UsageBounds(limit=2**24))


@pytest.mark.parametrize("kind", ["node", "service", "stack", "route"])
def test_an_unknown_subject_is_not_found(kind: str) -> None:
    with pytest.raises(NotFound, match="nothing"):
        getattr(scopes, f"of_{kind}")(STATE, "nothing")


def test_failures_are_grouped_and_limited_to_the_nodes_concerned() -> None:
    failures = dict.fromkeys(STATE.nodes, "it is down")

    assert scopes.problems(STATE, scopes.of_cluster(STATE), {}, failures) == (
        "No samples from edge, w1, w2, w3, w4 and 3 more: it is down.",
    )
    assert scopes.problems(STATE, scopes.of_service(STATE, "db"), {}, failures) == (
        "No samples from w3, w4: it is down.",
    )


def test_a_restart_is_a_problem_only_if_it_lost_samples() -> None:
    def problems(since_join: int, uptime: int) -> tuple[str, ...]:
        samples = some_samples(uptime=timedelta(minutes=uptime, seconds=1))
        received = {"w1": Received(samples=samples, at=NOON + timedelta(minutes=since_join))}
        return scopes.problems(STATE, scopes.of_node(STATE, "w1"), received, {})

    assert problems(since_join=10, uptime=9) == problems(since_join=500, uptime=61) == ()
    assert problems(since_join=500, uptime=9) == (
        "Earlier samples from w1 are missing: the agent restarted within the last 10m.",
    )
