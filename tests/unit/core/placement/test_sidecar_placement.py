"""Tests that the scheduler considers every container of a task."""

import pytest
from warren.core.placement import scheduler
from warren.model import containers
from warren.model.proxies import ProxySettings
from warren.model.resources import ResourceReservations, Resources
from warren.model.security import Security
from warren.model.services import TaskTemplate
from warren.model.sidecars import Sidecar
from warren.model.units import Bytes
from warren.model.volumes import MountKind, MountSpec
from warren.testing.builders import NOON, a_node, a_service, a_state, a_task


def reserving(memory):
    return Resources(reservations=ResourceReservations(memory=Bytes(memory)))


def a_sidecar(**values):
    return Sidecar(**{"name": "tunnel", "image": "tunnel:1"} | values)


def why_pending(sidecar, **node):
    service = a_service(sidecars=(sidecar,))
    state = a_state(nodes=[a_node("w1", **node)], services=[service], tasks=[a_task(1)])
    (command,) = scheduler.decide(state, NOON).commands
    return command.status.message


def test_an_older_agent_gets_no_task_with_sidecars():
    message = why_pending(a_sidecar(), features=())

    assert message == "every node needs an agent upgrade for sidecars (1 of 1)"


def test_an_agent_that_would_wait_for_an_optional_sidecar_gets_no_such_task():
    message = why_pending(a_sidecar(optional=True), features=("sidecars",))

    assert message == "every node needs an agent upgrade for optional sidecars (1 of 1)"


def test_a_node_without_haproxy_gets_no_task_with_a_proxy():
    service, node = a_service(proxy=ProxySettings()), a_node("w1", features=())
    state = a_state(nodes=[node], services=[service], tasks=[a_task(1)])

    (command,) = scheduler.decide(state, NOON).commands

    assert "needs HAProxy" in command.status.message
    assert "run site.yml with warren_node_proxies: true" in command.status.message


@pytest.mark.parametrize(
    ("values", "reason"),
    [
        ({"security": Security(privileged=True)}, "no node lets tasks run privileged"),
        ({"resources": reserving(2**50)}, " free"),
        ({"architectures": ("s390x",)}, "no node has architecture s390x"),
        ({"mounts": (MountSpec(type=MountKind.BIND, source="/etc", target="/e"),)}, "/etc"),
    ],
)
def test_a_node_must_meet_the_requirements_of_a_sidecar(values, reason):
    assert reason in why_pending(a_sidecar(**values), architecture="x86_64")


@pytest.mark.parametrize(("init", "total"), [(50, 111), (500, 501)])
def test_an_init_container_counts_only_with_the_sidecars_before_it(init, total):
    sidecars = (
        a_sidecar(resources=reserving(1)),
        a_sidecar(resources=reserving(init), once=True),
        a_sidecar(resources=reserving(10)),
    )
    template = TaskTemplate(image="web:1", resources=reserving(100), sidecars=sidecars)

    assert containers.reservations(template).memory == total
