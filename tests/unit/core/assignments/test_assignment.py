"""Tests the assignment that each node receives, in full and as deltas."""

from collections.abc import Iterable
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st
from warren.api import convert, warren_pb2
from warren.core.assignments import assignment, assignment_deltas
from warren.manager.workers.encoder import AssignmentEncoder, delta_head
from warren.model.assignments import (
    Assignment,
    AssignmentDelta,
    Endpoint,
    EndpointChanges,
    ManagerAddress,
    Peer,
    ServiceTraffic,
)
from warren.model.edges import EdgeRoute, EdgeTable
from warren.model.errors import InvalidInput, NotFound
from warren.model.nodes import Availability, Node, NodeRole, NodeState
from warren.model.routes import NamedRoute, Route, RouteTls, StoredRoute
from warren.model.services import Port, Protocol
from warren.model.tasks import DesiredState, Health, Task, TaskState
from warren.state import maps
from warren.state.cluster import ClusterState
from warren.testing.builders import (
    NOON,
    a_certificate,
    a_cluster,
    a_floating_node,
    a_job,
    a_mesh_key,
    a_node,
    a_run,
    a_run_task,
    a_secret,
    a_service,
    a_state,
    a_task,
    a_volume,
    certificate_facts,
)

BOTH = (NodeRole.MANAGER, NodeRole.WORKER)
PORTS = (Port(target=80, published=8080),)


def endpoint(task: Task, weight: int = 100) -> Endpoint:
    return Endpoint(
        address=task.status.address,
        task_id=task.id,
        node_id=task.node_id,
        slot=task.slot,
        weight=weight,
    )


def peer(name: str, number: int) -> Peer:
    return Peer(
        node_id=name,
        name=name,
        public_key=a_mesh_key(name),
        endpoint=f"192.0.2.{number}:51820",
        address=f"10.86.0.{number}",
        subnet=f"10.88.{number}.0/24",
    )


def weighted(node: Node, weight: int) -> Node:
    return replace(node, spec=replace(node.spec, weight=weight))


def with_tasks(state: ClusterState, tasks: Iterable[Task]) -> ClusterState:
    """Returns the next state, with these tasks added or replaced."""
    after = state.tasks
    for task in tasks:
        after = maps.put(after, task.id, task)
    return replace(state, index=state.index + 1, tasks=after)


def test_names_tasks_peers_services_and_managers() -> None:
    m1, w2 = a_node("m1", roles=BOTH), weighted(a_node("w2"), 50)
    web = replace(a_service(replicas=2, ports=PORTS), vip="10.92.0.7")
    here, there = a_task(1, "m1"), a_task(2, "w2")
    ended = a_task(2, "m1", id="web-2-old", state=TaskState.LOST)

    told = assignment.build(a_state(nodes=[w2, m1], services=[web], tasks=[ended, there, here])).of(
        "m1"
    )

    assert told == Assignment(
        index=100,
        tasks=(here, ended),
        peers=(peer("w2", 2),),
        services={
            "web": ServiceTraffic(
                name="web",
                vip="10.92.0.7",
                ports=PORTS,
                endpoints=(endpoint(here), endpoint(there, weight=50)),
            )
        },
        spec=a_cluster().spec,
        mesh=m1.mesh,
        managers=(
            ManagerAddress(node_id="m1", name="m1", api="192.0.2.1:7443", raft="10.86.0.1:7445"),
        ),
        roles=BOTH,
        mesh_keepalive=m1.spec.mesh_keepalive,
        tells_draining=True,
    )


@pytest.mark.parametrize(
    "task",
    [
        a_task(1, "w1", state=TaskState.STARTING),
        a_task(1, "w1", desired=DesiredState.STOPPED),
        a_task(1, "w1", desired=DesiredState.DRAINING),
        a_task(1, "w1", health=Health.STARTING),
        a_task(1, "w1", health=Health.UNHEALTHY),
        a_task(1, "w1", address=""),
        a_task(1, "w2"),
    ],
    ids=["not running", "stopped", "draining", "unproven", "unhealthy", "no address", "node down"],
)
def test_sends_no_traffic_to_a_task(task: Task) -> None:
    web = a_service(ports=PORTS)
    nodes = [a_node("w1"), a_node("w2", state=NodeState.DOWN)]

    told = assignment.build(a_state(nodes=nodes, services=[web], tasks=[task])).of("w1")

    assert told.services["web"].endpoints == ()


@pytest.mark.parametrize(
    ("task", "drains"),
    [
        (a_task(1, "w1"), False),
        (a_task(1, "w1", desired=DesiredState.DRAINING), True),
        (a_task(1, "w1", desired=DesiredState.STOPPED), True),
        (a_task(1, "w1", state=TaskState.STOPPING, address="10.88.0.1"), True),
        (a_task(1, "w1", health=Health.UNHEALTHY), True),
        (a_task(1, "w1", health=Health.STARTING), False),
        (a_task(1, "w1", state=TaskState.RESTARTING), False),
        (a_task(1, "w1", state=TaskState.LOST), False),
        (a_task(1, "w2", desired=DesiredState.DRAINING), False),
    ],
    ids=[
        *("ready", "draining", "to be stopped", "stopping", "unhealthy", "unproven"),
        *("restarting", "lost", "node down"),
    ],
)
def test_lists_the_tasks_that_may_still_have_connections(task: Task, drains: bool) -> None:
    web = a_service(ports=PORTS)
    nodes = [a_node("w1"), a_node("w2", state=NodeState.DOWN)]

    told = assignment.build(a_state(nodes=nodes, services=[web], tasks=[task])).of("w1")

    assert told.services["web"].draining == ((endpoint(task),) if drains else ())


def test_is_the_same_in_whatever_order_the_state_is_held() -> None:
    state = a_state(
        nodes=[a_node(f"w{n}") for n in range(1, 5)],
        services=[a_service("web", replicas=9, ports=PORTS), a_service("db")],
        tasks=[a_task(slot, f"w{slot % 4 + 1}") for slot in range(1, 9)],
    )
    turned = replace(
        state,
        nodes=dict(reversed(list(state.nodes.items()))),
        services=dict(reversed(list(state.services.items()))),
        tasks=dict(reversed(list(state.tasks.items()))),
    )

    for node_id in state.nodes:
        one = assignment.build(state).of(node_id)
        assert one == assignment.build(turned).of(node_id)


def test_there_is_none_for_an_unknown_node() -> None:
    with pytest.raises(NotFound, match=r"^node w9 not found$"):
        assignment.build(replace(ClusterState(), cluster=a_cluster())).of("w9")


def a_large_state(services: int = 600) -> ClusterState:
    """Returns a state with more services and tasks than are stored in a plain mapping."""
    names = [f"s{number}" for number in range(services)]
    return a_state(
        nodes=[a_node("w1"), a_node("w2", edge=True)],
        services=[a_service(name, ports=PORTS) for name in names],
        tasks=[
            a_task(1, "w1" if number % 2 else "w2", service=name)
            for number, name in enumerate(names)
        ],
    )


def test_a_delta_contains_only_what_changed() -> None:
    state = assignment.build(with_tasks(a_large_state(), ()))
    gone = replace(state.state.tasks["s7-1-r1"], desired=DesiredState.DRAINING)

    later = assignment.advance(state, with_tasks(state.state, [gone]))

    traffic = ServiceTraffic(name="s7", ports=PORTS, draining=(endpoint(gone),))
    assert assignment_deltas.services_delta(state, later, incremental=False) == AssignmentDelta(
        base=0, index=0, services=(traffic,)
    )
    changes = EndpointChanges(service="s7", draining=(endpoint(gone),))
    assert assignment_deltas.services_delta(state, later, incremental=True) == AssignmentDelta(
        base=0, index=0, endpoint_changes=(changes,)
    )
    assert assignment_deltas.node_delta(state, later, "w1") == AssignmentDelta(
        base=101, index=102, tasks=(gone,)
    )
    assert assignment_deltas.is_empty_delta(assignment_deltas.node_delta(state, later, "w2"))


def test_sends_the_nodes_volumes_and_unbound_ones_and_then_their_changes() -> None:
    known = [a_volume("here", node="w1"), a_volume("there", node="w2"), a_volume("new")]
    before = a_state(nodes=[a_node("w1"), a_node("w2")], volumes=known)
    exports = a_volume("exports", driver="nfs", node="w2")
    after = replace(
        before,
        index=101,
        volumes={
            "here": before.volumes["here"],
            "exports": exports,
            "new": replace(before.volumes["new"], node_id="w2"),
        },
    )

    told, newest = assignment.build(before), assignment.build(after)
    delta = assignment_deltas.node_delta(told, newest, "w1")

    assert [volume.spec.name for volume in told.of("w1").volumes] == ["here", "new"]
    assert not assignment_deltas.needs_full_assignment(told, newest, "w1", incremental=False)
    assert (delta.volumes, delta.volumes_gone) == ((exports,), ("new",))
    assert assignment_deltas.apply_delta(told.of("w1"), delta) == newest.of("w1")


def test_ingress_nodes_receive_routes_and_their_secrets() -> None:
    ports = (Port(target=53, protocol=Protocol.UDP), Port(target=80), Port(target=81, name="admin"))
    own = Route(host="shop.example", tls_secret="shop", users_secret="users")
    admin = Route(host="shop.example", path="/admin", port="admin", tls=RouteTls.OFF)
    web = a_service(ports=ports, routes=(own, admin, Route(host="x.example", port="gone")))
    gone = a_service("old", ports=ports, routes=(own,), removing=True)
    www = NamedRoute(name="www", host="*.shop.example", redirect="https://shop.example")
    lost = NamedRoute(name="lost", host="lost.example", service="nobody")
    state = a_state(
        nodes=[a_node("w1"), a_node("w2", edge=True)],
        services=[web, gone],
        routes=[www, lost],
        secrets=[a_secret("shop", numbers=[1, 3]), a_secret("users"), a_secret("other")],
        certificates=[a_certificate("", secret="shop", number=3, facts=certificate_facts())],
    )

    told = assignment.build(state)

    assert told.of("w1").edge is None
    assert told.of("w2").edge == EdgeTable(
        routes={
            "web.routes[0]": EdgeRoute(
                id="web.routes[0]", route=own, service="web", target=80, certificate="shop"
            ),
            "web.routes[1]": EdgeRoute(id="web.routes[1]", route=admin, service="web", target=81),
            "routes.www": EdgeRoute(
                id="routes.www",
                route=Route(host="*.shop.example"),
                redirect="https://shop.example",
            ),
        },
        secrets={"shop": 3, "users": 1},
    )


def test_an_irrelevant_change_produces_no_delta() -> None:
    before = assignment.build(a_large_state())
    task = before.state.tasks["s7-1-r1"]
    changed = replace(task, status=replace(task.status, message="x"))

    later = assignment.advance(before, with_tasks(before.state, [changed]))

    assert later.services is before.services
    assert assignment_deltas.is_empty_delta(
        assignment_deltas.services_delta(before, later, incremental=False)
    )


@pytest.mark.parametrize(
    "change",
    [
        lambda node: replace(node, mesh=replace(node.mesh, public_key="new")),
        lambda node: replace(node, spec=replace(node.spec, roles=BOTH)),
        lambda node: weighted(node, 7),
    ],
    ids=["key", "roles", "weight"],
)
def test_a_changed_setting_requires_a_full_assignment_only_for_older_workers(change) -> None:  # type: ignore[no-untyped-def]
    before = assignment.build(a_large_state())
    nodes = {**before.state.nodes, "w1": change(before.state.nodes["w1"])}

    later = assignment.advance(before, replace(before.state, index=101, nodes=nodes))

    assert assignment_deltas.needs_full_assignment(before, later, "w1", incremental=False)
    assert not assignment_deltas.needs_full_assignment(before, later, "w1", incremental=True)


def test_the_endpoints_of_a_down_node_are_removed() -> None:
    before = assignment.build(a_large_state())
    down = replace(
        before.state.nodes["w1"],
        status=replace(before.state.nodes["w1"].status, state=NodeState.DOWN),
    )
    nodes = {**before.state.nodes, "w1": down}

    later = assignment.advance(before, replace(before.state, index=101, nodes=nodes))

    told = assignment_deltas.services_delta(before, later, incremental=False)
    assert len(told.services) == 300
    assert not any(traffic.endpoints for traffic in told.services)
    assert not assignment_deltas.needs_full_assignment(before, later, "w2", incremental=False)


def test_a_delta_with_another_base_is_rejected() -> None:
    told = assignment.build(a_large_state()).of("w1")

    with pytest.raises(
        InvalidInput, match=r"^the delta is based on index 7, but the assignment is at 100$"
    ):
        assignment_deltas.apply_delta(told, AssignmentDelta(base=7, index=101))


def test_endpoint_changes_for_an_unknown_service_are_rejected() -> None:
    known = assignment.build(a_large_state(8)).of("w1")
    delta = AssignmentDelta(base=100, index=101, endpoint_changes=(EndpointChanges(service="x"),))

    with pytest.raises(InvalidInput, match="the delta changes the unknown service x"):
        assignment_deltas.apply_delta(known, delta)


_TASK_KINDS = ("run", "scale", "fail", "drain", "move", "lose", "note", "forget", "publish")
_NODE_KINDS = ("weigh", "down", "up", "key", "join", "mtu", "setting", "volume", "float")
_KINDS = (*_TASK_KINDS, *_NODE_KINDS)
_EDGE_KINDS = ("route", "object", "certificate", "edge")


@given(
    st.lists(st.tuples(st.sampled_from((*_KINDS, *_EDGE_KINDS)), st.integers(0, 7)), max_size=25),
    st.sampled_from([8, maps.LARGE]),
    st.booleans(),
)
def test_applying_deltas_equals_the_full_assignment(
    steps: list[tuple[str, int]], services: int, incremental: bool
) -> None:
    """Covers any changes, in small and large states, and any number of them at a time."""
    state, encoder = _BEGINNINGS[services], AssignmentEncoder()
    newest = assignment.build(state)
    sent = dict.fromkeys(state.nodes, newest)
    known = {node_id: newest.of(node_id) for node_id in sent}
    for kind, number in steps:
        state = _changed(state, kind, number)
        newest = assignment.advance(newest, state)
        for node_id in list(known)[: number % 3]:
            before, old = sent[node_id], known[node_id]
            if assignment_deltas.needs_full_assignment(
                before, newest, node_id, incremental=incremental
            ):
                message = warren_pb2.ManagerMessage.FromString(encoder.full(newest, node_id))
                known[node_id] = convert.from_message(message.assignment, Assignment)
            else:
                data = delta_head(base=before.index, index=newest.index)
                data += encoder.changes(before, newest, node_id, incremental=incremental)
                message = warren_pb2.ManagerMessage.FromString(data)
                delta = convert.from_message(message.delta, AssignmentDelta)
                assert incremental or not (delta.settings or delta.endpoint_changes)
                known[node_id] = assignment_deltas.apply_delta(old, delta)
            sent[node_id] = newest
            assert known[node_id] == newest.of(node_id)
            affected = assignment_deltas.affected_nodes(before, newest)
            if affected is not None and node_id not in affected:
                assert known[node_id] == replace(old, index=newest.index)
    for node_id in known:
        assert newest.of(node_id) == assignment.build(state).of(node_id)


_BEGINNINGS = {count: a_large_state(count) for count in (8, maps.LARGE)}


def _changed(state: ClusterState, kind: str, number: int) -> ClusterState:
    """Returns the state after one more change. A change to a missing object has no effect."""
    state = replace(state, index=state.index + 1)
    name, node_id = f"s{number}", f"w{number % 2 + 1}"
    if kind in _EDGE_KINDS:
        return _with_edges_changed(state, kind, number)
    if kind in _NODE_KINDS:
        return _with_nodes_changed(state, kind, number)
    task, service = state.tasks.get(f"{name}-1-r1"), state.services.get(name)
    match kind:
        case "scale":
            new = a_task(9 - number, node_id, service="s0")
            return replace(state, tasks=maps.put(state.tasks, new.id, new))
        case "note" if task:
            noted = replace(task, status=replace(task.status, message=str(state.index)))
            return replace(state, tasks=maps.put(state.tasks, task.id, noted))
        case "run":
            new = a_task(1, node_id, service=name)
            return replace(state, tasks=maps.put(state.tasks, new.id, new))
        case "fail" if task:
            failed = replace(task, status=replace(task.status, state=TaskState.RESTARTING))
            return replace(state, tasks=maps.put(state.tasks, task.id, failed))
        case "drain" if task:
            drained = replace(task, desired=DesiredState.DRAINING, draining_since=NOON)
            return replace(state, tasks=maps.put(state.tasks, task.id, drained))
        case "move" if task:
            moved = replace(task, node_id=node_id)
            return replace(state, tasks=maps.put(state.tasks, task.id, moved))
        case "lose" if task:
            return replace(state, tasks=maps.without(state.tasks, task.id))
        case "forget" if service:
            return replace(state, services=maps.without(state.services, name))
        case "publish":
            new_service = a_service(name, ports=(Port(target=80, published=number + 1),))
            return replace(state, services=maps.put(state.services, name, new_service))
        case _:
            return state


def _with_nodes_changed(state: ClusterState, kind: str, number: int) -> ClusterState:
    node_id = f"w{number % 2 + 1}"
    node = state.nodes[node_id]
    match kind:
        case "join":
            others = maps.without(state.nodes, "a3")
            joined = maps.put(others, "a3", a_node("a3", number=3 + number))
            return replace(state, nodes=joined if number % 3 else others)
        case "mtu":
            description = replace(node.description, mtu=1300 + number)
            changed = replace(node, description=description)
            return replace(state, nodes={**state.nodes, node_id: changed})
        case "float":
            floating = a_floating_node(node_id, held=number > 3)
            availability = Availability.DRAIN if number in (2, 3) else Availability.ACTIVE
            changed = replace(
                node,
                spec=replace(node.spec, edge=True, availability=availability),
                description=floating.description if number < 6 else a_node(node_id).description,
            )
            return replace(state, nodes={**state.nodes, node_id: changed})
        case "setting":
            spec = replace(state.cluster.spec, task_history=number)
            return replace(state, cluster=replace(state.cluster, spec=spec))
        case "volume":
            volume = a_volume("data", node=node_id if number % 3 else "")
            return replace(state, volumes={"data": volume} if number else {})
        case "weigh":
            return replace(state, nodes={**state.nodes, node_id: weighted(node, number * 10)})
        case "down" | "up":
            to = NodeState.DOWN if kind == "down" else NodeState.READY
            status = replace(node.status, state=to)
            return replace(state, nodes={**state.nodes, node_id: replace(node, status=status)})
        case "key":
            mesh = replace(node.mesh, public_key=f"key {number} of {node_id}")
            return replace(state, nodes={**state.nodes, node_id: replace(node, mesh=mesh)})
        case _:
            return state


def _with_edges_changed(state: ClusterState, kind: str, number: int) -> ClusterState:
    name, node = f"s{number}", state.nodes[f"w{number % 2 + 1}"]
    service = state.services.get(name)
    match kind:
        case "route" if service:
            route = Route(host=f"{name}.example", users_secret="users" if number % 2 else "")
            routed = replace(service, spec=replace(service.spec, routes=(route,) * (number % 3)))
            return replace(state, services=maps.put(state.services, name, routed))
        case "object":
            spec = NamedRoute(name="www", host=f"{number}.example", service=name)
            stored = StoredRoute(spec=spec, version=1, created_at=NOON, updated_at=NOON)
            return replace(state, routes={"www": stored} if number % 3 else {})
        case "certificate":
            known = a_certificate(f"s{number}.example", number=1, facts=certificate_facts())
            names = ("users", known.secret)[: number % 3]
            certificates = {known.secret: known} if number % 2 else {}
            secrets = {each: a_secret(each) for each in names}
            return replace(state, secrets=secrets, certificates=certificates)
        case "edge":
            spec = replace(node.spec, edge=not node.spec.edge)
            return replace(state, nodes={**state.nodes, node.id: replace(node, spec=spec)})
        case _:
            return state


@pytest.mark.parametrize(("allow_from", "told"), [((), 0), (("backup",), 1)])
def test_job_tasks_are_sent_only_if_a_service_allows_them(
    allow_from: tuple[str, ...], told: int
) -> None:
    """A job has many short tasks, and each one would cause an update on every node."""
    services = [a_job(runs=[a_run()]), a_service("db", allow_from=allow_from)]
    state = a_state(nodes=[a_node("w1")], services=services, tasks=[a_run_task()])

    traffic = assignment.build(state).services["backup"]

    assert len(traffic.endpoints) == told
