"""Tests that older agents get no task that they cannot run."""

from warren.core.placement import scheduler
from warren.model.features import Feature, required_features
from warren.model.secrets import SecretReference
from warren.model.security import Device, Security
from warren.testing.builders import NOON, a_node, a_service, a_state, a_task

SERVICE = a_service(secrets=(SecretReference(name="db", env="PASSWORD", pinned=1),))


def commands_with(*nodes):
    state = a_state(nodes=nodes, services=[SERVICE], tasks=[a_task(1), a_task(2)])
    return scheduler.decide(state, NOON).commands


def test_tasks_go_only_to_agents_that_have_the_feature():
    commands = commands_with(a_node("w1", features=()), a_node("w2"))

    assert [each.node_id for each in commands] == ["w2", "w2"]


def test_a_pending_task_names_the_feature_that_needs_an_upgrade():
    commands = commands_with(a_node("w1", features=()))

    assert {each.status.message for each in commands} == {
        "every node needs an agent upgrade for secrets as environment variables (1 of 1)"
    }


def test_a_device_directory_needs_a_newer_agent_and_a_single_device_does_not():
    def features_for(path):
        return required_features(a_service(security=Security(devices=(Device(path=path),))).spec)

    assert features_for("/dev/dri") == (Feature.DEVICE_DIRECTORIES,)
    assert features_for("/dev/dri/renderD128") == ()
