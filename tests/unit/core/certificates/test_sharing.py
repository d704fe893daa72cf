"""Tests that routes decide whether a certificate is ordered, exported or imported."""

from dataclasses import replace

import pytest
from warren.core.certificates import actions, orders, sharing, views
from warren.core.specs import route_secrets
from warren.model.certificates import CertificateState
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.routes import Route
from warren.testing.builders import NOON, a_secret, a_state

from tests.unit.manager.leader.test_issuer import SHOP, a_cluster

ORDERED = Route(host="shop.example")
EXPORTED = replace(ORDERED, tls_export_to=("east",))
IMPORTED = replace(ORDERED, tls_from="west")


async def change(cluster, *routes):
    cluster.routes = {f"web.routes[{n}]": route for n, route in enumerate(routes)}
    await cluster.settle()
    return cluster.kit.state


async def test_an_exported_certificate_is_validated_after_peers_have_heard_of_the_order():
    async with a_cluster(EXPORTED, replace(ORDERED, path="/a", tls_export_to=("south",))) as it:
        await it.settle()
        state = it.kit.state
        assert state.certificates[SHOP].state is CertificateState.ORDERED

        later = state.certificates[SHOP].since + sharing.VALIDATION_DELAY
        assert orders.plan(state, it.routes, later).due == (SHOP,)
        await it.leader().step(SHOP)
        await it.settle()

        assert it.kit.state.secrets[SHOP].spec.export_to == ("east", "south")
        assert (await change(it, ORDERED)).secrets[SHOP].spec.export_to == ()
        assert len(it.authority.orders) == 1


async def test_an_imported_certificate_is_never_ordered():
    async with a_cluster(IMPORTED, replace(ORDERED, path="/a")) as it:
        await it.settle()

        state = it.kit.state
        assert (state.secrets[SHOP].spec.from_, len(it.authority.orders)) == ("west", 0)
        assert views.route_problem(state, IMPORTED, NOON) == "no certificate yet"
        with pytest.raises(FailedPrecondition, match="is imported from west"):
            actions.renew(state, ["shop.example"], sharing.VALIDATION_DELAY, NOON)


async def test_a_cluster_keeps_serving_its_certificate_while_it_changes_sides():
    async with a_cluster(ORDERED) as it:
        await it.settle()

        imported = await change(it, IMPORTED)
        ordered = await change(it, ORDERED)

        assert views.route_problem(imported, IMPORTED, NOON) == ""
        assert views.views(imported, it.routes, NOON)[0].renews_at is None
        sources = [views.views(each, it.routes, NOON)[0].from_ for each in (imported, ordered)]
        assert sources == ["west", ""]
        assert [each.secrets[SHOP].spec.from_ for each in (imported, ordered)] == ["west", ""]
        assert ordered.certificates[SHOP].state is CertificateState.ISSUED
        assert len(it.open(SHOP)) == 2


async def test_an_import_that_never_got_a_value_leaves_nothing_behind():
    async with a_cluster(IMPORTED) as it:
        await it.settle()

        state = await change(it)

        assert (dict(state.certificates), SHOP in state.secrets) == ({}, False)


async def test_an_import_without_a_value_can_become_an_order():
    async with a_cluster(IMPORTED) as it:
        await it.settle()

        await change(it, ORDERED)

        assert (await change(it, ORDERED)).certificates[SHOP].state is CertificateState.ISSUED


def test_a_users_secret_with_the_same_name_is_not_taken_over():
    state = a_state(secrets=[a_secret(SHOP)])

    assert orders.plan(state, {"web.routes[0]": IMPORTED}, NOON) == orders.CertificatePlan()


async def test_users_cannot_change_the_peers_of_a_managed_secret():
    async with a_cluster(ORDERED) as it:
        await it.settle()
        spec = it.kit.state.secrets[SHOP].spec

        with pytest.raises(InvalidInput, match="set tls_export_to on one of them"):
            route_secrets.check_sharing(it.kit.state, spec, replace(spec, export_to=("east",)))
