"""Tests the cluster's settings for stacks, and the credentials that refer to them."""

from dataclasses import replace
from datetime import timedelta

import pytest
from warren.api import warren_pb2
from warren.model.accesses import AccessRole
from warren.model.errors import InvalidInput, PermissionDenied
from warren.pki import certificates
from warren.testing.builders import an_access

from tests.harness.stacks import STACKS, apply

DAY = timedelta(days=1)


def error(action):
    with pytest.raises(InvalidInput) as raised:
        action()
    return str(raised.value)


@pytest.mark.parametrize(
    ("stacks", "expected"),
    [
        ({"shop-admin": {}}, "stacks.shop-admin: overlaps with the stack shop, whose names start"),
        ({"certificate": {}}, "stacks.certificate: would contain the secrets of the routes'"),
        ({"Shop": {}}, "is not a stack name"),
        ({"a": {"published_ports": ["90-80"]}}, "is not a port or a range of ports"),
        ({"a": {"published_ports": [70000]}}, "is not a port or a range of ports"),
        ({"a": {"hosts": ["https://a.example"]}}, "stacks.a.hosts[0]"),
        ({"a": {"quota": {"cpu": 1}}}, "cpus"),
        ({f"s{number}": {} for number in range(1000)}, "must have at most 1000 stacks"),
    ],
)
def test_unclear_settings_are_refused(operator, stacks, expected):
    assert expected in error(lambda: apply(operator, cluster={"stacks": STACKS | stacks}))


def test_a_stack_without_settings_may_be_empty_in_yaml(operator):
    apply(operator, cluster={"stacks": STACKS | {"blog": None}})

    assert sorted(operator.get_cluster().spec.stacks) == ["blog", "pay", "shop"]


def test_the_name_and_the_stack_of_a_service_must_agree(operator):
    def put(name, stack):
        apply(operator, services=[{"name": name, "image": "web:1", "stack": stack}])

    put("blog-admin-db", "blog-admin")

    assert [
        error(lambda: put("shop-admin-db", "shop-admin")),
        error(lambda: put("db", "shop")),
        error(lambda: apply(operator, cluster={"stacks": STACKS | {"blog": {}}})),
    ] == [
        "shop-admin-db.stack: is shop-admin, but the name places the service in the stack shop",
        "db.stack: is shop, so the name must start with shop-",
        "cluster.stacks: blog-admin-db.stack is blog-admin, but the name places the service in "
        "the stack blog",
    ]


@pytest.mark.parametrize(
    ("limits", "expected"),
    [
        ({"role": AccessRole.OPERATOR}, "requires the role deployer, planner or viewer, but"),
        ({"role": AccessRole.BACKUP}, "requires the role deployer, planner or viewer, but"),
        ({"stacks": ["blog"]}, "the cluster's settings have no stack 'blog'; add it to warren_"),
        ({"stacks": [""]}, "the cluster's settings have no stack ''"),
        ({"controls": ["database"]}, "cannot be combined with controls"),
    ],
)
def test_limits_that_would_not_hold_are_refused(operator, limits, expected):
    limits = {"role": AccessRole.DEPLOYER, "stacks": ["shop"], **limits}

    assert expected in error(lambda: operator.create_token("ci", valid=DAY, **limits))


def test_removing_a_stack_ends_its_credentials_and_their_streams(operator, shop):
    events = shop.events(follow=True)
    apply(shop, services=[{"name": "shop-web", "image": "web:1"}])
    next(events)

    applied = apply(operator, cluster={"stacks": {"pay": {}}})

    assert applied.cluster.warnings == (
        "the credential of shop-ci stops working, because it is limited to the stack shop",
    )
    for call in (shop.list_services, lambda: list(events)):
        with pytest.raises(PermissionDenied, match="the cluster's settings no longer have shop"):
            call()


def test_a_renewal_keeps_the_limits(shop, manager):
    shop.renew_access(certificates.signing_request(certificates.new_key(), "shop-ci"))

    assert [each.stacks for each in manager.state.accesses.values()] == [("shop",)]


def test_a_page_of_services_names_no_other_stack(shop):
    apply(shop, services=[{"name": f"shop-{each}", "image": "web:1"} for each in "ab"])

    page = shop._call("ListServices", warren_pb2.ListServicesRequest(page_size=1))

    assert (page.services[0].service.spec.name, page.next_page_token) == ("shop-a", "shop-a")


@pytest.mark.parametrize(
    ("old", "new", "exceeds"),
    [
        (("deployer", ()), ("deployer", ("shop",)), True),
        (("deployer", ("pay", "shop")), ("deployer", ("shop",)), True),
        (("deployer", ("shop",)), ("deployer", ()), True),
        (("deployer", ("shop",)), ("deployer", ("pay", "shop")), False),
        (("viewer", ("shop",)), ("viewer", ()), False),
        (("planner", ()), ("deployer", ()), False),
        (("planner", ()), ("viewer", ()), True),
    ],
)
def test_a_credential_exceeds_narrower_limits(old, new, exceeds):
    access = replace(an_access(role=AccessRole(old[0])), stacks=old[1])

    assert access.exceeds(AccessRole(new[0]), (), None, new[1]) is exceeds
