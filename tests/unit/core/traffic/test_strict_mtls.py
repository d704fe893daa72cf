"""Tests the network policy of services with strict mutual TLS, from the state to a node's rules."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import pytest
from warren.api import convert, warren_pb2
from warren.core.assignments import assignment, assignment_deltas
from warren.core.tasks import endpoints
from warren.core.traffic import network_policy
from warren.model.assignments import Assignment, AssignmentDelta
from warren.model.callers import Callers
from warren.model.proxies import AppProtocol, MtlsMode, ProxySettings, TrafficPolicy
from warren.model.services import Port, Service
from warren.model.tasks import Health, Task, TaskState, TaskStatus
from warren.state.cluster import ClusterState
from warren.testing.builders import a_node, a_service, a_spec, a_state, a_task

PROXY = ProxySettings()
SUBNET = "10.88.1.0/24"
API, OTHER_API, WEB = "10.88.1.2", "10.88.2.9", "10.88.2.2"


def _api(**values: Any) -> Service:
    defaults = {"proxy": PROXY, "mtls": MtlsMode.STRICT, "allow_from": ("web",)}
    return a_service("api", **{**defaults, **values})


def _task(service: str, address: str, *, proxied: bool = True, **values: Any) -> Task:
    node, slot = f"w{address.split('.')[2]}", int(address.split(".")[3])
    spec = a_spec(service, proxy=PROXY if proxied else None)
    # A task of the service's current revision would get the service's template.
    return a_task(slot, node, service=service, revision=0, address=address, spec=spec, **values)


def _state(api: Service, *tasks: Task, web: ProxySettings | None = PROXY) -> ClusterState:
    services = [api, a_service("web", proxy=web)]
    return a_state(nodes=[a_node("w1"), a_node("w2")], services=services, tasks=tasks)


def _rules(state: ClusterState, statuses: Mapping[str, TaskStatus] | None = None) -> Callers:
    told = assignment.build(state).of("w1")
    return network_policy.for_node(told, "w1", statuses or {}, network_policy.SourceFilters())


def test_callers_reach_only_the_proxy_and_own_tasks_reach_every_port() -> None:
    tasks = (_task("api", API), _task("api", OTHER_API), _task("web", WEB, health=Health.STARTING))

    assert _rules(_state(_api(), *tasks)) == Callers(
        guarded=SUBNET,
        tasks=frozenset({(API, API), (API, OTHER_API)}),
        mtls_only=frozenset({(API, WEB)}),
    )


@pytest.mark.parametrize("web", [WEB, "10.88.1.7"])
def test_a_task_without_a_proxy_is_admitted_only_while_its_service_gets_one(web: str) -> None:
    tasks = (_task("api", API), _task("web", web, proxied=False))

    during, never = (_rules(_state(_api(), *tasks, web=each)) for each in (PROXY, None))

    assert (during.tasks, during.mtls_only) == ({(API, API), (API, web)}, set())
    assert (never.tasks, never.mtls_only) == ({(API, API)}, {(API, web)})


def test_a_caller_whose_proxy_was_rolled_back_stays_admitted() -> None:
    state = _state(_api(), _task("api", API), _task("web", WEB, proxied=False), web=None)
    told = assignment.build(state).of("w1")
    services = {**told.services, "web": replace(told.services["web"], lost_proxy=True)}

    rules = network_policy.for_node(
        replace(told, services=services), "w1", {}, network_policy.SourceFilters()
    )

    assert (rules.tasks, rules.mtls_only) == ({(API, API), (API, WEB)}, set())


def test_a_callee_task_without_a_proxy_still_accepts_plaintext() -> None:
    rules = _rules(_state(_api(), _task("api", API, proxied=False), _task("web", WEB)))

    assert rules == Callers(guarded=SUBNET, tasks=frozenset({(API, API), (API, WEB)}))


@pytest.mark.parametrize("allow_from", [(), ("0.0.0.0/0",), ("10.88.0.0/14",)])
def test_no_network_opens_a_strict_task(allow_from: tuple[str, ...]) -> None:
    rules = _rules(_state(_api(allow_from=allow_from), _task("api", API), _task("web", WEB)))

    assert rules == Callers(guarded=SUBNET, tasks=frozenset({(API, API)}))


def test_a_new_task_is_never_open() -> None:
    new = a_task(1, "w1", service="api", state=TaskState.ASSIGNED, spec=_api().spec)
    state = _state(_api(allow_from=("web", "0.0.0.0/0")), new, _task("web", WEB))

    assert _rules(state) == Callers(guarded=SUBNET)
    assert _rules(state, {new.id: replace(new.status, address=API)}) == Callers(
        guarded=SUBNET, tasks=frozenset({(API, API)}), mtls_only=frozenset({(API, WEB)})
    )


def test_the_settings_survive_deltas_the_wire_and_the_local_overlay() -> None:
    local = _task("api", API, health=Health.STARTING)
    ports = (Port(target=80, app_protocol=AppProtocol.GRPC),)
    api = _api(ports=ports, traffic_policy=TrafficPolicy(retries=0))
    plain = assignment.build(_state(a_service("api"), local))
    strict = assignment.advance(plain, _state(api, local, _task("api", OTHER_API)))
    delta = assignment_deltas.services_delta(plain, strict, incremental=True)

    sent = convert.to_message(replace(delta, base=plain.index)).SerializeToString()
    received = convert.from_message(warren_pb2.AssignmentDelta.FromString(sent), AssignmentDelta)
    told = assignment_deltas.apply_delta(plain.of("w1"), received)
    stored = convert.from_message(convert.to_message(told), Assignment)
    ready = {local.id: replace(local.status, health=Health.HEALTHY)}
    traffic = endpoints.with_local_statuses(stored, "w1", ready, {})["api"]

    assert (traffic.proxied, traffic.mtls, traffic.ports) == (True, MtlsMode.STRICT, ports)
    assert traffic.traffic_policy == TrafficPolicy(retries=0)
    assert [(e.address, e.proxied) for e in traffic.endpoints] == [(API, True), (OTHER_API, True)]
