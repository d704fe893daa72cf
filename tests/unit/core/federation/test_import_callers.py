"""Tests which of a node's tasks may call an import."""

from dataclasses import replace
from typing import Any

from warren.core.assignments import assignment
from warren.core.federation import import_callers
from warren.core.federation.import_callers import ImportIndex
from warren.model.assignments import Assignment
from warren.model.callers import LinkCallers
from warren.model.clusters import DefaultAccess
from warren.model.proxies import ProxySettings
from warren.model.services import Port, Service
from warren.model.tasks import Health, Task, TaskStatus
from warren.testing.builders import a_node, a_service, a_state, a_task
from warren.testing.federation_builders import (
    a_border_node,
    a_link,
    a_peering,
    an_export,
    an_import,
    federated,
)

VIP, BLOCK, LINK = "10.92.9.9", "10.94.0.0/24", "10.94.0.2"
SHOP, BLOG = a_service("shop"), a_service("blog")
SHOPPER = a_task(1, "w2", service="shop", address="10.88.2.2")
BLOGGER = a_task(1, "w2", service="blog", address="10.88.2.3")


def assigned(*local: Service | Task, node: str = "w2", **values: Any) -> Assignment:
    """Returns a node's assignment, in a cluster whose border node is w1."""
    state = federated(
        a_state(
            nodes=[a_border_node("w1"), a_node("w2")],
            services=[each for each in local if isinstance(each, Service)],
            tasks=[each for each in local if isinstance(each, Task)],
        ),
        peerings=[a_peering(services=[an_export()], links=[a_link(BLOCK)])],
        imports=[an_import(vip=VIP, **values)],
    )
    return assignment.build(state).of(node)


def policy(given: Assignment, statuses: dict[str, TaskStatus] | None = None) -> LinkCallers:
    index = import_callers.update_index(ImportIndex(), given)
    found = import_callers.for_node(given, statuses or {}, index)
    assert found is not None
    return found


def test_a_cluster_without_links_has_no_policy() -> None:
    given = assignment.build(a_state(nodes=[a_node("w1"), a_node("w2")])).of("w2")

    index = import_callers.update_index(ImportIndex(), given)

    assert import_callers.for_node(given, {}, index) is None


def test_every_node_guards_the_links() -> None:
    for node in "w1", "w2":
        given = assigned(node=node)

        assert policy(given) == LinkCallers(
            blocks=frozenset({BLOCK}), subnet=given.mesh.subnet, open=frozenset({VIP})
        )


def test_an_import_admits_only_the_services_and_networks_in_its_allow_from() -> None:
    allow_from = ("shop", "10.88.0.0/14", "192.0.2.0/24")

    found = policy(assigned(SHOP, SHOPPER, BLOG, BLOGGER, allow_from=allow_from))

    assert (found.open, found.tasks) == (set(), {(VIP, "10.88.2.2")})
    assert found.networks == {(VIP, "10.88.0.0/14")}


def test_a_closed_cluster_admits_no_task_by_default() -> None:
    given = assigned(SHOP, SHOPPER)

    found = policy(replace(given, spec=replace(given.spec, default_access=DefaultAccess.CLOSED)))

    assert (found.open, found.tasks) == (set(), set())


def test_a_starting_task_is_admitted_before_the_managers_know_its_address() -> None:
    unknown = replace(SHOPPER, status=replace(SHOPPER.status, address=""))
    local = replace(SHOPPER.status, health=Health.STARTING)

    found = policy(assigned(SHOP, unknown, allow_from=("shop",)), {SHOPPER.id: local})

    assert found.tasks == {(VIP, "10.88.2.2")}


def test_only_the_proxies_of_a_callee_may_call_its_link_addresses() -> None:
    web = a_service(
        "web", ports=(Port(target=80),), proxy=ProxySettings(), allow_from=("shop", "blog")
    )
    shop, other = (a_service(name, proxy=ProxySettings()) for name in ("shop", "other"))
    tasks = (
        a_task(1, "w2", service="shop", address="10.88.2.2"),
        a_task(1, "w2", service="other", address="10.88.2.4"),
    )

    found = policy(assigned(replace(web, vip=VIP), shop, other, *tasks, BLOG, BLOGGER))

    assert found.tasks == {(VIP, "10.88.2.2"), (VIP, "10.88.2.3"), (LINK, "10.88.2.2")}


def test_a_removed_import_admits_nobody() -> None:
    before = import_callers.update_index(ImportIndex(), assigned())

    assert import_callers.update_index(before, replace(assigned(), services={})).imports == {}
