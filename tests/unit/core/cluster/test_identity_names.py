"""Tests the DNS names in the certificates of tasks."""

from dataclasses import replace
from typing import Any

import pytest
from warren.core.cluster import identity_names
from warren.testing.builders import a_cluster, a_node, a_service, a_state, a_task


def names_of(name: str, domain: str = "warren.internal", **values: Any) -> tuple[str, ...]:
    service = a_service(name, **values)
    task = a_task(2, "w1", service=name, spec=service.spec)
    state = a_state(nodes=[a_node()], services=[service], tasks=[task])
    return identity_names.dns_names(replace(state, cluster=a_cluster(dns_domain=domain)), task)


def test_a_task_has_the_names_of_its_service_and_its_slot() -> None:
    assert names_of("web") == (
        "web",
        "tasks.web",
        "2.tasks.web",
        "web.warren.internal",
        "tasks.web.warren.internal",
        "2.tasks.web.warren.internal",
        "*.web.c1.warren",
    )


def test_a_task_in_a_stack_also_has_its_short_name_and_its_aliases() -> None:
    names = set(names_of("shop-db", stack="shop", aliases=("postgres",)))

    assert {"shop-db", "db", "2.tasks.db", "postgres", "postgres._shop.warren.internal"} <= names
    assert "db.warren.internal" not in names


def test_a_stateful_task_also_has_its_host_name() -> None:
    names = set(names_of("mq", stateful=True))

    assert {"mq.2", "mq.2.tasks.mq.warren.internal", "peers.mq.warren.internal"} <= names


def test_a_numeric_host_name_does_not_name_another_slot() -> None:
    assert "1.tasks.mq" not in names_of("mq", stateful=True, hostname="1")


@pytest.mark.parametrize("name", ["8080.api.c1.warren", "api.warren.internal"])
def test_an_alias_or_a_host_name_cannot_spell_the_full_name_of_another_service(name: str) -> None:
    assert name not in names_of("web", stack="shop", aliases=(name,), stateful=True, hostname=name)


def test_names_that_are_too_long_for_dns_are_left_out() -> None:
    name, domain = "a" * 63, ".".join(["b" * 61] * 3)

    assert [each for each in names_of(name, domain) if domain in each] == [f"{name}.{domain}"]
