"""Tests the commands for imports: their addresses, and the invariants that `apply` enforces."""

from dataclasses import replace
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from warren.core.cluster import capacity
from warren.core.traffic import vips
from warren.model.errors import FailedPrecondition
from warren.model.imports import ImportSpec
from warren.model.services import ServiceMode
from warren.state import commands as c
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.testing import invariants
from warren.testing.builders import NOON, a_service, a_spec, a_state


def put_import(name: str = "web", **values: Any) -> c.PutImport:
    spec = ImportSpec(name=name, from_=("west",), **values)
    return c.PutImport(spec=spec, expected_version=0, now=NOON)


def put_service(name: str = "web", **values: Any) -> c.PutService:
    return c.PutService(spec=a_spec(name, **values), expected_version=0, now=NOON)


def remove_service(name: str = "web") -> c.Batch:
    remove = c.RemoveService(name=name, expected_version=0, now=NOON)
    return c.Batch(commands=(remove, c.ForgetService(name=name)))


def run(state: ClusterState, *commands: c.Command) -> ClusterState:
    for command in commands:
        state, outcome = apply(state, command)
        assert isinstance(outcome, c.Applied), outcome
    return state


def rejection(state: ClusterState, command: c.Command) -> str:
    _, outcome = apply(state, command)
    return outcome.message if isinstance(outcome, c.Rejected) else ""


def with_pool(network: str) -> ClusterState:
    state = a_state()
    assert state.cluster is not None
    spec = replace(state.cluster.spec, vip_network=network)
    return replace(state, cluster=replace(state.cluster, spec=spec))


def test_an_address_survives_a_move_to_the_peer_and_back() -> None:
    state = run(a_state(), put_service(), c.SetServiceVip(name="web", vip="10.92.0.7"))

    away = run(state, put_import(), remove_service())
    back = run(away, put_service(), c.RemoveImport(name="web", expected_version=0))

    assert away.imports["web"].vip == back.services["web"].vip == "10.92.0.7"


def test_an_import_gives_its_address_to_a_service_that_has_none_yet() -> None:
    state = run(a_state(), put_service(), put_import())

    assert state.services["web"].vip == state.imports["web"].vip != ""


def test_a_service_cannot_be_given_the_address_of_an_import() -> None:
    state = run(a_state(), put_import(), put_service("db"))
    vip = state.imports["web"].vip

    message = rejection(state, c.SetServiceVip(name="db", vip=vip))

    assert message == f"import web already has address {vip}"


def test_imports_count_toward_the_capacity_once_for_each_name() -> None:
    state = run(with_pool("10.92.0.0/30"), put_import("a"), put_import("b"), put_service("a"))

    vips.check_capacity(state, "b")
    with pytest.raises(FailedPrecondition, match="is full"):
        vips.check_capacity(state, "c")
    assert rejection(state, put_import("c")) == "vip_network has no address for import c"
    assert capacity.of_cluster(state)[-1].used == 2


@settings(max_examples=50, derandomize=True)
@given(st.lists(st.tuples(st.integers(0, 5), st.sampled_from("abc")), max_size=25))
def test_no_address_is_given_twice_even_if_the_leader_lags(steps: list[tuple[int, str]]) -> None:
    state, decided = with_pool("10.92.0.0/30"), c.Batch(commands=())
    for kind, name in steps:
        if kind == 5:
            decided = c.Batch(commands=vips.decide(state).commands)
            continue
        remove_import = c.RemoveImport(name=name, expected_version=0)
        choices = (
            put_import(name),
            put_service(name),
            remove_import,
            remove_service(name),
            decided,
        )
        state, _ = apply(state, choices[kind])

        assert invariants.check(state) == ()


@pytest.mark.parametrize(
    ("service", "imported", "import_second", "service_second"),
    [
        (
            put_service(mode=ServiceMode.JOB),
            put_import(),
            "imports.web.name: web is a job",
            "web.name: there is an import web",
        ),
        (
            put_service("shop-www", stack="shop", aliases=("web",)),
            put_import(),
            "imports.web.name: web is an alias of service shop-www in stack shop",
            "shop-www.aliases[0]: the name web is already used by an import",
        ),
        (
            put_service(),
            put_import(allow_from=("shop",)),
            "imports.web.allow_from: the allow_from of the local service web applies",
            "web.allow_from: would replace the allow_from of import web (shop)",
        ),
    ],
)
def test_a_conflict_is_rejected_whichever_comes_second(
    service: c.PutService, imported: c.PutImport, import_second: str, service_second: str
) -> None:
    assert rejection(run(a_state(), service), imported).startswith(import_second)
    assert rejection(run(a_state(), imported), service).startswith(service_second)


def test_an_import_may_repeat_the_callers_of_the_local_service() -> None:
    state = run(a_state(), put_service(allow_from=("a", "b")))

    assert rejection(state, put_import(allow_from=("b", "a"))) == ""


def test_a_peer_gets_at_most_125_exports() -> None:
    state = a_state(services=[a_service(f"s{n}", export_to=("east",)) for n in range(125)])
    more = put_service(export_to=("south", "east"))
    stored = state.services["s0"]
    update = c.PutService(spec=stored.spec, expected_version=stored.version, now=NOON)

    assert rejection(state, more) == (
        "web.export_to[1]: 125 services are already exported to east, which is the limit for one "
        "peer"
    )
    assert rejection(state, update) == ""
    assert rejection(run(state, remove_service("s0")), more) == ""
