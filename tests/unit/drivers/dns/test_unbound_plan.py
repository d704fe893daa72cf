"""Tests the commands sent to unbound, and its responses after each command."""

import random
from collections.abc import Iterator
from dataclasses import replace

import pytest
from warren.core.traffic import dns
from warren.drivers.dns.unbound import _by_service
from warren.drivers.dns.unbound_plan import (
    RecordChange,
    change,
    file_line,
    in_batches,
    validation_error,
)
from warren.model.assignments import Endpoint, ServiceTraffic
from warren.model.services import Port

DOMAIN = "x"


def a(name: str, *addresses: str) -> tuple[str, ...]:
    return tuple(f"{name} 5 IN A {address}" for address in addresses)


def test_new_records_are_only_added() -> None:
    before = (*a("web.x.", "10.0.0.1"), *a("tasks.web.x.", "10.1.0.1"))
    after = (*before, *a("tasks.web.x.", "10.1.0.2"), *a("2.tasks.web.x.", "10.1.0.2"))

    assert change(before, after) == RecordChange(
        add=(*a("tasks.web.x.", "10.1.0.2"), *a("2.tasks.web.x.", "10.1.0.2"))
    )


def test_a_new_service_is_added_and_a_deleted_one_is_removed() -> None:
    records = (*a("web.x.", "10.0.0.1"), *a("tasks.web.x.", "10.1.0.1"))

    assert change((), records) == RecordChange(add=records)
    assert change(records, ()) == RecordChange(remove=("web.x.", "tasks.web.x."))
    assert change(records, records) == RecordChange()


def test_a_name_and_its_parents_are_copied_while_a_record_is_removed() -> None:
    web, api = a("web.x.", "10.0.0.1"), a("1.tasks.web.x.", "10.1.0.1")
    before = (*web, *a("tasks.web.x.", "10.1.0.1", "10.1.0.2"), *api)
    after = (*web, *a("tasks.web.x.", "10.1.0.1", "10.1.0.3"), *api)

    assert change(before, after) == RecordChange(
        copy=(*web, *a("tasks.web.x.", "10.1.0.1", "10.1.0.2")),
        remove=("tasks.web.x.",),
        add=a("tasks.web.x.", "10.1.0.1", "10.1.0.3"),
        unmask=("web.x.", "tasks.web.x."),
    )


def test_a_duplicate_record_is_sent_once() -> None:
    assert change((), (*a("web.x.", "10.0.0.1"), *a("web.x.", "10.0.0.1"))) == RecordChange(
        add=a("web.x.", "10.0.0.1")
    )


def test_records_read_from_files_are_grouped_by_service_as_written() -> None:
    """Otherwise a restarted agent would rewrite records that are already correct."""
    db = replace(a_service(random.Random(1), "db"), stack="shop", aliases=("a.b", "c.b", "my_db"))
    names = dns.RecordCache().of(DOMAIN, {"db": db, "web": a_service(random.Random(2))})
    text = "".join(file_line(each) for records in names.values() for each in records)

    assert _by_service(text, DOMAIN) == names


def test_a_batch_never_splits_a_service() -> None:
    changes = [RecordChange(add=a(f"s{n}.x.", "10.0.0.1", "10.0.0.2")) for n in range(5)]

    assert [len(batch.add) for batch in in_batches(changes, 4)] == [4, 4, 2]
    assert [len(batch.add) for batch in in_batches(changes, 1)] == [2, 2, 2, 2, 2]
    assert list(in_batches([], 4)) == []


def test_records_that_unbound_would_reject_are_reported() -> None:
    assert validation_error(a("web.x.", "10.0.0.1")) == ""
    assert validation_error(a("web.x.", "here")) == "'here' is not a valid IPv4 address for web.x."
    assert (
        validation_error(a(f"_{'p' * 63}.x.", "10.0.0.1"))
        == f"_{'p' * 63}.x. is not a valid DNS name"
    )
    assert (
        validation_error(a("a.b" * 90, "10.0.0.1")) == f"{'a.b' * 90} is longer than 253 characters"
    )


class Server:
    """Models how unbound stores records and resolves names: the view takes precedence."""

    def __init__(self, records: tuple[str, ...]) -> None:
        self.copies: set[str] = set()
        self.records = set(records)

    def answer(self, name: str) -> frozenset[str] | None:
        """Returns the records of a name, or None if the name does not exist.

        Fails if the name is in the view without records, because unbound would forward the query.
        """
        for held in (self.copies, self.records):
            known = {each.partition(" ")[0] for each in held}
            own = frozenset(each for each in held if each.startswith(f"{name} "))
            below = any(each.endswith(f".{name}") for each in known)
            assert own or not below or held is not self.copies, (
                f"{name} would be forwarded upstream"
            )
            if own or below:
                return own
        return None


def states(server: Server, told: RecordChange) -> Iterator[str]:
    """Executes the commands one at a time, and yields after each."""
    server.copies |= set(told.copy)
    yield "copied"
    server.records = {each for each in server.records if each.partition(" ")[0] not in told.remove}
    yield "taken"
    server.records |= set(told.add)
    yield "added"
    server.copies = {each for each in server.copies if each.partition(" ")[0] not in told.unmask}
    yield "uncovered"


def a_service(chance: random.Random, name: str = "web") -> ServiceTraffic:
    return ServiceTraffic(
        name=name,
        vip=chance.choice(("", "10.0.0.1", "10.0.0.2")),
        ports=tuple(
            Port(name=name, target=80) for name in ("http", "admin") if chance.random() < 0.5
        ),
        endpoints=tuple(
            Endpoint(address=f"10.1.0.{chance.randrange(4)}", task_id="", node_id="", slot=slot)
            for slot in range(chance.randrange(4))
        ),
        aliases=tuple(each for each in (f"{name}.net", f"a.{name}.net") if chance.random() < 0.5),
    )


def a_stack(chance: random.Random) -> tuple[str, ...]:
    services = [a_service(chance, name) for name in ("web", "db") if chance.random() < 0.8]
    return dns.records_of_stack(DOMAIN, "shop", services).get("net._shop", ())


@pytest.mark.parametrize("of_stack", [False, True])
def test_each_name_has_its_old_or_new_records_after_every_command(of_stack: bool) -> None:
    for seed in range(500):
        chance = random.Random(seed)
        before, after = (
            a_stack(chance) if of_stack else dns.records(DOMAIN, a_service(chance))
            for _ in range(2)
        )
        old, new = Server(before), Server(after)
        names = {record.partition(" ")[0] for record in (*before, *after)}
        server = Server(before)
        for state in states(server, change(before, after)):
            for name in names:
                expected = {old.answer(name), new.answer(name)}
                assert server.answer(name) in expected, f"{name} when {state}, seed {seed}"
        assert server.records == set(after)
        assert server.copies == set()
