"""Tests the DNS names that services have for tasks in their own stack."""

from collections.abc import Mapping
from dataclasses import replace

from warren.core.traffic.dns import RecordCache, records, records_of_stack
from warren.model.assignments import Endpoint, ServiceTraffic
from warren.model.services import Port

DOMAIN = "warren.internal"
DB = ServiceTraffic(name="shop-db", vip="10.92.0.7", stack="shop")


def without_zones(found: Mapping[str, tuple[str, ...]]) -> dict[str, tuple[str, ...]]:
    return {key: each for key, each in found.items() if " ZONE " not in each[0]}


def found_in(*services: ServiceTraffic) -> dict[str, str]:
    """Returns the addresses by name in the stack, excluding the names of tasks."""
    every = records_of_stack(DOMAIN, "shop", services).values()
    split = (record.split() for records in every for record in records)
    return {parts[0]: parts[4] for parts in split if parts[3] == "A" and "tasks." not in parts[0]}


def test_a_service_has_its_short_name_and_aliases_in_its_stack() -> None:
    db = replace(DB, aliases=("my_db", "db.local", "db"))

    assert found_in(db) == {
        "db._shop.warren.internal.": "10.92.0.7",
        "my_db._shop.warren.internal.": "10.92.0.7",
        "db.local._shop.warren.internal.": "10.92.0.7",
    }


def test_a_service_without_the_stack_prefix_has_its_full_name_in_the_stack() -> None:
    assert found_in(replace(DB, name="shopping")) == {
        "shopping._shop.warren.internal.": "10.92.0.7"
    }


def test_tasks_and_named_ports_resolve_in_the_stack() -> None:
    endpoint = Endpoint(address="10.88.1.2", task_id="a", node_id="n1", slot=2)
    db = replace(DB, ports=(Port(name="sql", target=5432),), endpoints=(endpoint,))

    assert records_of_stack(DOMAIN, "shop", [db])["db._shop"] == (
        "db._shop.warren.internal. 5 IN A 10.92.0.7",
        "tasks.db._shop.warren.internal. 5 IN A 10.88.1.2",
        "2.tasks.db._shop.warren.internal. 5 IN A 10.88.1.2",
        '_tcp.db._shop.warren.internal. 5 IN TXT "named ports"',
        '_tcp.tasks.db._shop.warren.internal. 5 IN TXT "named ports"',
        "_sql._tcp.db._shop.warren.internal. 5 IN SRV 0 0 5432 db._shop.warren.internal.",
        "_sql._tcp.tasks.db._shop.warren.internal. 5 IN SRV 0 0 5432 "
        "2.tasks.db._shop.warren.internal.",
    )


def test_subdomains_are_grouped_and_their_parent_has_a_record() -> None:
    services = [replace(DB, aliases=("a.b.c", "b.d")), replace(DB, name="api", aliases=("x.c",))]

    found = records_of_stack(DOMAIN, "shop", services)
    names = {key: {each.partition(" ")[0] for each in records} for key, records in found.items()}
    above = {name.partition(".")[2] for name in names["c._shop"]} - {"_shop.warren.internal."}

    assert set(found) == {"db._shop", "api._shop", "c._shop", "d._shop"}
    assert above <= names["c._shop"]
    assert {f"{name}._shop.{DOMAIN}." for name in ("c", "b.c", "a.b.c", "x.c")} <= names["c._shop"]


def test_a_name_that_moves_between_services_resolves_to_the_one_with_tasks() -> None:
    """The old service still exists while its tasks stop."""
    endpoint = Endpoint(address="10.88.1.2", task_id="a", node_id="n1", slot=1)
    new = ServiceTraffic(name="data", vip="10.92.0.9", stack="shop", aliases=("db",))

    old_runs = found_in(new, replace(DB, endpoints=(endpoint,)))
    new_runs = found_in(replace(new, endpoints=(endpoint,)), DB)

    assert old_runs["db._shop.warren.internal."] == "10.92.0.7"
    assert new_runs["db._shop.warren.internal."] == "10.92.0.9"


def test_a_port_name_that_is_too_long_does_not_affect_other_names() -> None:
    port = Port(name="p" * 63, target=80)

    assert records_of_stack(DOMAIN, "shop", [replace(DB, ports=(port,))]) == records_of_stack(
        DOMAIN, "shop", [DB]
    )


def test_each_stack_has_records_of_its_own_beside_those_of_services() -> None:
    other = ServiceTraffic(name="blog-db", vip="10.92.0.8", stack="blog")
    alone = ServiceTraffic(name="db", vip="10.92.0.9")

    found = RecordCache().of(DOMAIN, {"shop-db": DB, "blog-db": other, "db": alone})

    assert without_zones(found) == {
        "shop-db": records(DOMAIN, DB),
        "blog-db": records(DOMAIN, other),
        "db": records(DOMAIN, alone),
        **records_of_stack(DOMAIN, "shop", [DB]),
        **records_of_stack(DOMAIN, "blog", [other]),
    }


def test_names_follow_a_service_into_another_stack_and_out_of_all() -> None:
    names, web = RecordCache(), replace(DB, name="shop-web")
    before = names.of(DOMAIN, {"shop-db": DB, "shop-web": web})
    moved = names.of(DOMAIN, {"shop-db": replace(DB, stack="blog"), "shop-web": web})
    left = names.of(DOMAIN, {"shop-db": replace(DB, stack=""), "shop-web": web})

    both = {"shop-db", "shop-web"}
    assert set(without_zones(before)) == both | {"db._shop", "web._shop"}
    assert set(without_zones(moved)) == both | {"shop-db._blog", "web._shop"}
    assert set(without_zones(left)) == both | {"web._shop"}


def test_the_names_of_a_stack_in_which_nothing_changed_stay_the_same_object() -> None:
    names, alone = RecordCache(), ServiceTraffic(name="db", vip="10.92.0.9")
    before = names.of(DOMAIN, {"shop-db": DB, "db": alone})

    after = names.of(DOMAIN, {"shop-db": DB, "db": replace(alone, vip="10.92.0.10")})

    assert after["db._shop"] is before["db._shop"]
