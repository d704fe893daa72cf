"""Tests that a planner gets the plan of a deployer, and changes nothing."""

import json

import pytest
from warren.model.accesses import AccessRole
from warren.model.errors import PermissionDenied

from tests.harness.stacks import PRIVATE, apply, objects_of

WEB = {"name": "shop-web", "image": "web:1"}


@pytest.mark.parametrize("stacks", [(), ("shop",)])
def test_a_planner_gets_the_plan_of_a_deployer(user, manager, stacks):
    planner = user("pr", AccessRole.PLANNER, *stacks)
    deployer = user("main", AccessRole.DEPLOYER, *stacks)
    sections, index = objects_of("shop", "1"), manager.state.index

    planned, expected = (apply(each, dry_run=True, **sections) for each in (planner, deployer))

    assert planned.changed
    assert [(each.changes, each.warnings) for each in planned.services] == [
        (each.changes, each.warnings) for each in expected.services
    ]
    with pytest.raises(
        PermissionDenied, match="pr is a planner, and can call ApplyDeclaration only"
    ):
        apply(planner, **sections)
    assert manager.state.index == index


def test_a_plan_fails_where_the_deployment_would(user):
    planner = user("pr", AccessRole.PLANNER)

    with pytest.raises(PermissionDenied, match="cannot change the cluster"):
        apply(planner, dry_run=True, cluster={"task_history": 1})


def test_a_plan_sends_a_password_only_to_a_registry_that_already_gets_it(user, operator, manager):
    login = {"name": "login", "value": json.dumps({"username": "ci", "password": PRIVATE})}
    web = {**WEB, "image": "registry.example/web:1", "registry_secret": "login"}
    apply(operator, secrets=[login], services=[web])
    planner, sent = user("pr", AccessRole.PLANNER), manager.hosts.registry_passwords
    sent.clear()

    planned = apply(planner, dry_run=True, services=[{**web, "image": "other.example/web:1"}])
    planner.resolve_image("shop", "other.example/web:1", registry_secret="login", dry_run=True)

    assert not sent
    assert "no service sends these credentials to other.example yet" in str(
        planned.services[0].warnings
    )
    apply(planner, dry_run=True, services=[{**web, "image": "registry.example/web:2"}])
    assert sent == [PRIVATE]
