"""Tests that the exemption of a service from a policy gives nothing to a deployer."""

import pytest
from warren.model import declarations
from warren.model.errors import FailedPrecondition, PermissionDenied

from tests.harness.in_memory.images import an_image
from tests.unit.client.admission.writes import (
    GOOD,
    HOOK,
    PRIVILEGED,
    WEB,
    apply,
    denial,
    put,
    require,
    store_ready_policies,
)

EXPORTER = {
    **GOOD,
    "host_pid": True,
    "configs": [{"name": "script"}],
    "mounts": [{"source": "plugins", "target": "/plugins"}],
}


@pytest.fixture
def exempt(operator):
    store_ready_policies(operator)
    apply(
        operator,
        admission_policies=[{"name": "no-privileged", "params": ["exporter", "repair", "later"]}],
        configs=[{"name": "script", "content": "1"}],
        volumes=[{"name": "plugins", "shared": True}],
        services=[
            {"name": "exporter", **EXPORTER},
            {
                "name": "repair",
                **GOOD,
                "image": "registry.example/r:1",
                "mode": "job",
                **PRIVILEGED,
            },
        ],
    )


@pytest.mark.usefixtures("exempt")
def test_only_operators_change_an_exempt_service_or_what_it_runs(operator, deployer, tmp_path):
    hooked = {**GOOD, "image": "registry.example/r:2", "update": {"before": {"job": "repair"}}}

    found = [
        denial(put, deployer, "exporter", command=["sh"], **PRIVILEGED),
        denial(put, deployer, "later", **GOOD, **PRIVILEGED),
        denial(deployer.run_job, "repair", args=["sh"]),
        denial(put, deployer, "web", **hooked),
        denial(apply, deployer, configs=[{"name": "script", "content": "2"}]),
        denial(put, deployer, "web", **GOOD, mounts=EXPORTER["mounts"]),
        denial(deployer.push_image, an_image(tmp_path), GOOD["image"]),
    ]

    assert [each.removeprefix("ci is a deployer, and cannot ") for each in found] == [
        f"{action}: admission policy no-privileged exempts service {name}"
        for action, name in [
            ("change service exporter", "exporter"),
            ("change service later", "later"),
            ("change service repair", "repair"),
            ("change service repair", "repair"),
            ("change config script", "exporter"),
            ("mount volume plugins", "exporter"),
            ("push image registry.example/web:1", "exporter"),
        ]
    ]
    assert not put(deployer, "exporter", **EXPORTER).changed
    assert deployer.run_job("repair").changed
    assert put(operator, "exporter", command=["sh"]).changed


def test_a_list_of_allowed_names_is_no_exemption(operator, deployer):
    require(operator, "service.name in params", params=["web"])

    assert put(deployer, "web", **GOOD).changed


def test_a_rule_reads_the_role_of_the_caller(operator, deployer):
    put(operator, "old", **GOOD)

    stored = require(operator, "role == 'operator'")

    assert stored.plan == ()
    assert put(operator, "web", **GOOD).changed
    denial(put, deployer, "web", replicas=2)


@pytest.mark.parametrize("rule", ["role == 'operator'", "service.drain_delay < duration('1d')"])
def test_a_rule_is_refused_while_some_manager_could_not_evaluate_it(manager, operator, rule):
    manager.downgrade_managers(6)

    with pytest.raises(FailedPrecondition, match=r"rule\.require: not all managers"):
        require(operator, rule)


def test_a_deployer_can_try_a_rule_but_not_a_webhook(manager, deployer, hook):
    def tried(policy):
        sections = {"admission_policies": [policy], "services": [WEB]}
        return deployer.try_policies(declarations.parse(sections, None))

    rule = {"name": "rule", "kinds": "service", "require": "service.user != '0'"}

    assert tried(rule).changed
    assert "denied service web" in denial(tried, {**rule, "require": "false"})
    for refused in (
        lambda: tried(HOOK),
        lambda: apply(deployer, admission_policies=[rule], dry_run=True),
    ):
        with pytest.raises(PermissionDenied, match="cannot change admission-policy"):
            refused()
    assert (manager.state.admission_policies, manager.state.services, hook.requests) == ({}, {}, [])
