"""Tests that the service index, when updated incrementally, equals a rebuilt one."""

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st
from warren.model.routes import Route
from warren.state import maps, service_index
from warren.state.cluster import ClusterState
from warren.state.service_index import ServiceIndex
from warren.testing.builders import a_mount, a_service, a_state

from tests.unit.strategies import states


@given(states(), states(), st.booleans(), st.booleans())
def test_incremental_updates_equal_a_rebuild(
    one: ClusterState, other: ClusterState, one_large: bool, other_large: bool
) -> None:
    before = maps.bucketed(one.services) if one_large else one.services
    after = maps.bucketed(other.services) if other_large else other.services

    found = service_index.advance(service_index.advance(ServiceIndex(), before), after)

    assert found == service_index.advance(ServiceIndex(), after)
    assert dict(found.by_vip) == {each.vip: name for name, each in after.items() if each.vip}
    assert dict(found.rolling) == {name: each for name, each in after.items() if each.live_rollout}
    pairs = {(other, name) for other, names in found.avoiding.items() for name in names}
    assert pairs == {(o, name) for name, s in after.items() for o in s.spec.placement.apart_from}


def test_an_address_that_moves_between_services_has_the_new_owner() -> None:
    shop, web = a_service("shop"), a_service("web")
    one = {"shop": shop, "web": replace(web, vip="10.92.0.9")}
    other = {"shop": replace(shop, vip="10.92.0.9"), "web": web}

    found = service_index.advance(service_index.advance(ServiceIndex(), one), other)

    assert found.by_vip == {"10.92.0.9": "shop"}


def test_a_service_that_is_being_removed_releases_its_names_hosts_and_volumes() -> None:
    routes = (Route(host="shop.example", default_certificate=True),)
    db = a_service("shop-db", stack="shop", aliases=("pg",), routes=routes, mounts=(a_mount(),))
    index = service_index.advance(ServiceIndex(), {"shop-db": db})

    after = service_index.advance(index, {"shop-db": replace(db, removing=True)})

    assert set(index.by_stack_name) == {"shop/db", "shop/pg"}
    assert (set(index.by_tls_host), set(index.by_volume)) == ({"shop.example", "*"}, {"data"})
    assert (after.by_stack_name, after.by_tls_host, after.by_volume) == ({}, {}, {})


@pytest.mark.parametrize(
    ("source", "per_slot", "users"),
    [
        ("data", False, {"plain"}),
        ("data", True, {"slots", "second"}),
        ("data-1", False, {"slots"}),
        ("data-2", False, {"slots", "second"}),
        ("logs", True, set()),
    ],
)
def test_a_volume_of_a_slot_is_found_from_both_sides(
    source: str, per_slot: bool, users: set[str]
) -> None:
    services = [
        a_service("plain", mounts=(a_mount("data"),)),
        a_service("second", mounts=(a_mount("data-2"),)),
        a_service("slots", stateful=True, mounts=(a_mount("data", per_slot=True),)),
    ]

    assert a_state(services=services).volume_users(source, per_slot=per_slot) == users
