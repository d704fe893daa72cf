"""Tests the choice of the challenge by zone, and wildcard certificates that serve other routes."""

from dataclasses import replace
from datetime import timedelta

import pytest
from warren.core.assignments import edge_tables
from warren.core.assignments.edge_tables import EdgeTables
from warren.core.certificates import orders, requirements, views
from warren.model.certificates import AcmeSettings
from warren.model.routes import Route
from warren.model.services import Port
from warren.testing.builders import NOON, a_service, a_state

from tests.unit.manager.leader.test_issuer import ACME, Cluster, a_cluster

HOST, WILDCARD = "a.apps.corp.example", "*.apps.corp.example"
OWN, SHARED = "certificate-a-apps-corp-example", "wildcard-apps-corp-example"
ROUTE = Route(host=HOST)
BY_DNS = replace(ACME, dns_hook="/bin/hook", dns_zones=("corp.example",))
COVERED = replace(BY_DNS, wildcards=(WILDCARD,))


class Ingress:
    """Records the certificate that the edge table has for `ROUTE` after every write."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster, self._tables = cluster, EdgeTables()
        self._services = a_state(
            services=[a_service(ports=(Port(target=80),), routes=(ROUTE,))]
        ).services
        self._served: list[str] = []

    async def settle(self, acme: AcmeSettings | None = None) -> list[str]:
        """Applies the settings, runs the leader, and returns the certificates served meanwhile."""
        self._served = []
        if acme is not None:
            await self._cluster.configure(acme)
        while True:
            self._observe()
            now = self._cluster.authority.begin = self._cluster.kit.clock.now()
            plan = orders.plan(self._cluster.kit.state, self._cluster.routes, now)
            for command in plan.commands:
                await self._cluster.kit.context.store.commit(command)
                self._observe()
            if not plan.commands and not plan.due:
                return self._served
            for name in () if plan.commands else plan.due:
                await self._cluster.leader().step(name)
                self._observe()

    def _observe(self) -> None:
        state = replace(self._cluster.kit.state, services=self._services)
        self._tables = edge_tables.advance(self._tables, state)
        assert self._tables.table == edge_tables.advance(EdgeTables(), state).table
        secret = self._tables.table.routes["web.routes[0]"].certificate
        facts = state.certificates[secret].facts if secret else None
        if facts is not None and facts.not_after <= self._cluster.kit.clock.now():
            secret += " (expired)"
        if self._served[-1:] != [secret]:
            self._served.append(secret)


def ordered(cluster: Cluster) -> list[str]:
    return sorted(cluster.authority.orders.values())


def test_the_challenge_follows_the_zone_in_any_spelling() -> None:
    settings = AcmeSettings(dns_zones=("Corp.Example.", "bücher.example"))
    by_dns = ["corp.example", "a.b.corp.example", "xn--bcher-kva.example", "*.shop.example"]

    assert [h for h in (*by_dns, "notcorp.example", "example") if settings.uses_dns(h)] == by_dns


def test_a_host_in_a_dns_zone_needs_no_edge_node() -> None:
    state = a_state(acme=BY_DNS)

    assert orders.order_blocker(state, HOST) == ""
    assert "no edge node" in orders.order_blocker(state, "shop.example")


async def test_a_change_of_the_challenge_keeps_valid_certificates() -> None:
    async with a_cluster(ROUTE) as it:
        challenges = []
        for acme in ACME, BY_DNS, ACME:
            await it.configure(acme)
            await it.settle()
            challenges += [view.challenge for view in views.views(it.kit.state, it.routes, NOON)]

        assert (challenges, ordered(it)) == (["http-01", "dns-01", "http-01"], [HOST])


async def test_a_wildcard_covers_one_label_and_no_route_with_another_source() -> None:
    others = ["a.b.apps.corp.example", "apps.corp.example"]
    routes = [
        *(Route(host=host) for host in (HOST, WILDCARD, *others)),
        Route(host="shared.apps.corp.example", tls_export_to=("east",)),
        Route(host="own.apps.corp.example", tls_secret="own"),
    ]
    async with a_cluster(*routes, acme=COVERED) as it:
        await it.settle()

        assert ordered(it) == [WILDCARD, *others, "shared.apps.corp.example"]
        found = {view.secret: view.routes for view in views.views(it.kit.state, it.routes, NOON)}
        assert found[SHARED] == ("web.routes[0]", "web.routes[1]")


async def test_a_wildcard_is_ordered_without_a_route_and_serves_a_new_one_at_once() -> None:
    async with a_cluster(acme=COVERED) as it:
        await it.settle()

        served = requirements.served_version(it.kit.state, ROUTE)
        assert served is not None
        assert (served.name, views.route_problem(it.kit.state, ROUTE, NOON)) == (SHARED, "")


@pytest.mark.parametrize(("days", "own_orders"), [(1, 1), (8, 2)])
async def test_adding_and_removing_a_wildcard_leaves_no_gap(days: int, own_orders: int) -> None:
    async with a_cluster(ROUTE, acme=BY_DNS) as it:
        ingress = Ingress(it)
        assert await ingress.settle() == ["", OWN]

        assert await ingress.settle(COVERED) == [OWN, SHARED]
        it.kit.clock.advance(timedelta(days=days))
        assert await ingress.settle() == [SHARED]
        assert await ingress.settle(BY_DNS) == [SHARED, OWN]
        it.kit.clock.advance(orders.UNUSED_RETENTION)
        assert await ingress.settle() == [OWN]

        assert ordered(it) == [WILDCARD, *[HOST] * own_orders]
        assert list(it.kit.state.certificates) == [OWN]


async def test_a_retained_certificate_that_has_expired_is_not_served_again() -> None:
    async with a_cluster(ROUTE, acme=BY_DNS) as it:
        ingress, it.authority.life = Ingress(it), timedelta(days=2)
        await ingress.settle()
        it.authority.life = timedelta(days=90)
        await ingress.settle(COVERED)
        it.kit.clock.advance(timedelta(days=3))

        assert await ingress.settle(BY_DNS) == [SHARED, OWN]


@pytest.mark.parametrize(
    ("before", "after", "failing", "serving"),
    [(BY_DNS, COVERED, WILDCARD, OWN), (COVERED, BY_DNS, HOST, SHARED)],
    ids=["added", "removed"],
)
async def test_the_serving_certificate_is_renewed_while_its_successor_fails(
    before: AcmeSettings, after: AcmeSettings, failing: str, serving: str
) -> None:
    async with a_cluster(ROUTE, acme=before) as it:
        ingress = Ingress(it)
        await ingress.settle()
        it.authority.refused[failing] = "wrong token"

        served = await ingress.settle(after)
        for _ in range(2):
            it.kit.clock.advance(timedelta(days=61))
            served += await ingress.settle()

        assert set(served) == {serving}
        assert views.route_problem(it.kit.state, ROUTE, it.kit.clock.now()).endswith("wrong token")


def test_a_plan_says_how_new_hosts_get_their_certificates() -> None:
    known = Route(host="old.corp.example")
    added = [Route(host=host) for host in (HOST, "wiki.corp.example", "shop.example")]

    assert views.plan_lines(a_state(acme=COVERED), [known], [known, *added, ROUTE]) == (
        f"{HOST} is covered by the certificate for {WILDCARD}",
        "wiki.corp.example: its certificate will be ordered with DNS-01",
    )
