"""Tests which connections the isolation tests plan, and how their outcomes are reported."""

from dataclasses import replace
from typing import Any

import pytest
from warren.core.security import isolation
from warren.core.security.checks import Finding, NotRun
from warren.core.security.facts import ClusterFacts, Probe
from warren.model.clusters import ClusterSpec, DefaultAccess
from warren.model.proxies import MtlsMode, ProxySettings
from warren.model.services import NetworkMode, Port
from warren.model.tasks import Task, TaskState, TaskStatus
from warren.model.views import ClusterView
from warren.testing.builders import NOON, a_node, a_spec


def a_running_task(service: str, node: int, address: str = "", **spec: Any) -> Task:
    status = TaskStatus(state=TaskState.RUNNING, since=NOON, address=address or f"10.88.{node}.9")
    return Task(
        id=f"{service}-1-x",
        service=service,
        slot=1,
        revision=1,
        template=a_spec(service, **spec),
        created_at=NOON,
        node_id=f"w{node}",
        status=status,
    )


def facts_of(*tasks: Task, allow_from: tuple[str, ...] = ("shop",), **spec: Any) -> ClusterFacts:
    return ClusterFacts(
        now=NOON,
        cluster=ClusterView(id="c", spec=ClusterSpec(**spec), version=1, created_at=NOON),
        nodes=(a_node("w1"), a_node("w2")),
        services=(a_spec("db", ports=(Port(target=5432),), allow_from=allow_from),),
        tasks=tasks,
        vips={"db": "10.92.0.5"},
    )


def probes(facts: ClusterFacts, check: str) -> list[Probe]:
    return [probe for each in isolation.plan(facts) if each.check == check for probe in each.probes]


DB, SHOP, BLOG = (a_running_task(*each) for each in (("db", 1), ("shop", 2), ("blog", 2)))


@pytest.mark.parametrize(
    "facts",
    [
        facts_of(DB, SHOP, BLOG, a_running_task("ads", 1, "10.88.1.7")),
        facts_of(DB, BLOG, allow_from=(), default_access=DefaultAccess.CLOSED),
    ],
)
def test_an_excluded_task_on_another_node_tries_the_task_and_the_virtual_ip(
    facts: ClusterFacts,
) -> None:
    assert [(p.task, p.control, p.address, p.port) for p in probes(facts, "ISO-02")] == [
        ("blog.1", "10.88.2.1", "10.88.1.9", 5432),
        ("blog.1", "10.88.2.1", "10.92.0.5", 5432),
    ]


@pytest.mark.parametrize(
    "facts",
    [
        facts_of(DB, SHOP),
        facts_of(DB, BLOG, allow_from=()),
        facts_of(DB, BLOG, allow_from=("10.88.2.0/24",)),
        facts_of(DB, a_running_task("agent", 2, network_mode=NetworkMode.HOST)),
        facts_of(a_running_task("db", 1, "192.0.2.7"), BLOG),
    ],
)
def test_allowed_callers_and_addresses_outside_the_cluster_are_not_tried(
    facts: ClusterFacts,
) -> None:
    assert probes(facts, "ISO-02") == []


def test_the_number_of_tests_is_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(isolation, "SERVICES_MAX", 0)
    monkeypatch.setattr(isolation, "NODES_MAX", 1)

    assert [(len(each.probes), each.reason) for each in isolation.plan(facts_of(DB, BLOG))] == [
        (0, "only 0 services are tested"),
        (2, ""),
        (0, "only 1 nodes are tested"),
    ]


def test_only_a_refused_connection_with_working_controls_passes() -> None:
    facts = facts_of(DB, BLOG)
    task, vip = probes(facts, "ISO-02")
    closed = [replace(each, reached=False) for each in probes(facts, "ISO-03")[:2]]
    outcomes = (replace(task, reached=True), replace(vip, error="no control"), *closed)

    found, *not_run = isolation.evaluate(facts, outcomes)

    assert isinstance(found, Finding)
    assert found.key == ("ISO-02", "service db", "task")
    absent = "the host of the connecting task was not audited"
    assert not_run == [
        NotRun(checks=("ISO-02",), object="service db", reason="no control", error=True),
        NotRun(checks=("ISO-03",), object="node w2", reason=absent),
    ]


@pytest.mark.parametrize(
    ("proxy", "expected"),
    [
        (ProxySettings(), [("task", "blog.1"), ("vip", "blog.1"), ("plaintext", "shop.1")]),
        (None, []),
    ],
)
def test_a_strict_task_must_refuse_listed_networks_and_its_callers_plaintext(
    proxy: ProxySettings | None, expected: list[tuple[str, str]]
) -> None:
    db = a_running_task("db", 1, proxy=proxy)
    shop = a_running_task("shop", 2, proxy=ProxySettings())
    facts = facts_of(db, shop, BLOG, allow_from=("shop", "0.0.0.0/0"))
    strict = replace(facts.services[0], proxy=ProxySettings(), mtls=MtlsMode.STRICT)

    found = probes(replace(facts, services=(strict,)), "ISO-02")

    assert [(each.item, each.task) for each in found] == expected
