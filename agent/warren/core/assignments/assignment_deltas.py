"""Computes the difference between two assignments on the leader, and applies it on a worker.

A node's delta has parts that all nodes share (services, peers and routes) and a part of its own
(tasks, volumes and settings). Each function costs time in proportion to what has changed, because
successive `Assignments` share their unchanged objects.

Workers of older releases are not *incremental*: they receive a whole service when one of its
endpoints changes, and a full assignment when a setting changes.
"""

from collections.abc import Iterable, Mapping
from typing import TypeVar

from warren.core.assignments.assignment import Assignments, may_mount
from warren.model.assignments import (
    Assignment,
    AssignmentDelta,
    Endpoint,
    EndpointChanges,
    ServiceTraffic,
)
from warren.model.edges import EdgeRoute, EdgeTable
from warren.model.errors import InvalidInput
from warren.model.records import replace
from warren.model.volumes import Volume
from warren.state import maps

T = TypeVar("T")


def affected_nodes(sent: Assignments, newest: Assignments) -> frozenset[str] | None:
    """Returns the IDs of the nodes whose assignment may differ, or None if that is all of them."""
    old, state = sent.state, newest.state
    if sent.services is not newest.services or sent.peers is not newest.peers:
        return None
    if not _have_same_cluster_settings(sent, newest):
        return None
    for _, before, image in maps.changes(old.images, state.images):
        if before is None or image is None or before.holders != image.holders:
            return None
    found = set(maps.changed_keys(sent.tasks.tasks_on, newest.tasks.tasks_on))
    found.update(maps.changed_keys(sent.borders, newest.borders))
    if sent.floating_members != newest.floating_members:
        found.update(each.node_id for each in (*sent.floating_members, *newest.floating_members))
    changed = maps.changed_keys(old.nodes, state.nodes)
    found.update(each for each in changed if not _have_same_node_settings(sent, newest, each))
    for _, was, volume in maps.changes(old.volumes, state.volumes):
        for each in filter(None, (was, volume)):
            if not (each.is_local and each.node_id):
                return None
            found.add(each.node_id)
    if sent.edge is not newest.edge and sent.edge != newest.edge:
        found.update(node.id for node in state.nodes.values() if node.spec.edge)
    return frozenset(found)


def needs_full_assignment(
    sent: Assignments, newest: Assignments, node_id: str, *, incremental: bool
) -> bool:
    """Returns whether a delta cannot express the change. Raises NotFound for a removed node."""
    if node_id not in sent.state.nodes:
        return True
    settings = _changed_settings(sent, newest, node_id)
    if settings is None:
        return False
    return not incremental or sent.state.nodes[node_id].spec.edge != (settings.edge is not None)


def services_delta(
    sent: Assignments, newest: Assignments, *, incremental: bool, among: Iterable[str] | None = None
) -> AssignmentDelta:
    """Returns the changes of all services, or of some of the changed ones, for any node."""
    changed, gone = _diff(sent.services, newest.services, among)
    whole: list[ServiceTraffic] = []
    partial: list[EndpointChanges] = []
    for traffic in changed:
        before = sent.services.get(traffic.name) if incremental else None
        if before is not None and _without_endpoints(before) == _without_endpoints(traffic):
            partial.append(_endpoint_changes(before, traffic))
        else:
            whole.append(traffic)
    return AssignmentDelta(
        base=0, index=0, services=tuple(whole), services_gone=gone, endpoint_changes=tuple(partial)
    )


def peers_delta(sent: Assignments, newest: Assignments) -> AssignmentDelta:
    """Returns the peer changes. A node must not receive the entry for itself."""
    peers, gone = _diff(sent.peers, newest.peers)
    return AssignmentDelta(base=0, index=0, peers=peers, peers_gone=gone)


def edge_delta(sent: Assignments, newest: Assignments) -> AssignmentDelta:
    """Returns the route and secret changes, which are the same for all edge nodes."""
    routes, routes_gone = _diff(sent.edge.routes, newest.edge.routes)
    before, after = sent.edge.secrets, newest.edge.secrets
    return AssignmentDelta(
        base=0,
        index=0,
        edge_routes=routes,
        edge_routes_gone=routes_gone,
        edge_secrets={name: after[name] for name in after if before.get(name) != after[name]},
        edge_secrets_gone=tuple(sorted(before.keys() - after.keys())),
    )


def node_delta(sent: Assignments, newest: Assignments, node_id: str) -> AssignmentDelta:
    """Returns the changes to the node's tasks, volumes and settings."""
    tasks, tasks_gone = _diff(
        sent.tasks.tasks_on.get(node_id, {}), newest.tasks.tasks_on.get(node_id, {})
    )
    volumes, volumes_gone = _volume_changes(sent.state.volumes, newest.state.volumes, node_id)
    return AssignmentDelta(
        base=sent.index,
        index=newest.index,
        tasks=tasks,
        tasks_gone=tasks_gone,
        volumes=volumes,
        volumes_gone=volumes_gone,
        settings=_changed_settings(sent, newest, node_id),
    )


def is_empty_delta(delta: AssignmentDelta) -> bool:
    """Returns whether the delta changes nothing except the index."""
    return delta == AssignmentDelta(base=delta.base, index=delta.index)


def _have_same_cluster_settings(sent: Assignments, newest: Assignments) -> bool:
    return (sent.spec, sent.managers, sent.mtu, sent.edge.thumbprint) == (
        newest.spec,
        newest.managers,
        newest.mtu,
        newest.edge.thumbprint,
    )


def _have_same_node_settings(sent: Assignments, newest: Assignments, node_id: str) -> bool:
    was, node = sent.state.nodes.get(node_id), newest.state.nodes.get(node_id)
    return was is not None and node is not None and (was.spec, was.mesh) == (node.spec, node.mesh)


def _have_same_images(sent: Assignments, newest: Assignments, node_id: str) -> bool:
    is_unchanged = (
        sent.state.images is newest.state.images
        and sent.peers is newest.peers
        and sent.tasks.tasks_on.get(node_id) is newest.tasks.tasks_on.get(node_id)
    )
    return is_unchanged or sent.images_of(node_id) == newest.images_of(node_id)


def _changed_settings(sent: Assignments, newest: Assignments, node_id: str) -> Assignment | None:
    if (
        _have_same_node_settings(sent, newest, node_id)
        and _have_same_cluster_settings(sent, newest)
        and _have_same_images(sent, newest, node_id)
        and sent.borders.get(node_id) is newest.borders.get(node_id)
        and sent.floating_members == newest.floating_members
    ):
        return None
    after = newest.settings(node_id)
    return None if replace(sent.settings(node_id), index=after.index) == after else after


def _volume_changes(
    before: Mapping[str, Volume], after: Mapping[str, Volume], node_id: str
) -> tuple[tuple[Volume, ...], tuple[str, ...]]:
    if before is after:
        return (), ()
    changes = tuple(maps.changes(before, after))
    return _diff(
        {name: was for name, was, _ in changes if was and may_mount(was, node_id)},
        {name: volume for name, _, volume in changes if volume and may_mount(volume, node_id)},
    )


def _without_endpoints(traffic: ServiceTraffic) -> ServiceTraffic:
    return replace(traffic, endpoints=(), draining=(), starting=())


def _endpoint_changes(before: ServiceTraffic, after: ServiceTraffic) -> EndpointChanges:
    return EndpointChanges(
        service=after.name,
        endpoints=_added(before.endpoints, after.endpoints),
        draining=_added(before.draining, after.draining),
        starting=_added(before.starting, after.starting),
        gone=tuple(sorted(_task_ids(before) - _task_ids(after))),
    )


def _added(before: Iterable[Endpoint], after: Iterable[Endpoint]) -> tuple[Endpoint, ...]:
    known = frozenset(before)
    return tuple(endpoint for endpoint in after if endpoint not in known)


def _task_ids(lists: ServiceTraffic | EndpointChanges) -> set[str]:
    return {each.task_id for each in (*lists.endpoints, *lists.draining, *lists.starting)}


def apply_delta(assignment: Assignment, delta: AssignmentDelta) -> Assignment:
    """Returns the assignment with the delta applied.

    Raises InvalidInput if the delta is based on a different assignment.
    """
    if delta.base != assignment.index:
        message = (
            f"the delta is based on index {delta.base}, but the assignment is at {assignment.index}"
        )
        raise InvalidInput(message)
    tasks, peers = assignment.tasks, assignment.peers
    if delta.tasks or delta.tasks_gone:
        known = {task.id: task for task in tasks if task.id not in delta.tasks_gone}
        known |= {task.id: task for task in delta.tasks}
        tasks = tuple(known[task_id] for task_id in sorted(known))
    if delta.peers or delta.peers_gone:
        others = {peer.node_id: peer for peer in peers if peer.node_id not in delta.peers_gone}
        others |= {peer.node_id: peer for peer in delta.peers}
        peers = tuple(sorted(others.values(), key=lambda peer: peer.name))
    volumes = assignment.volumes
    if delta.volumes or delta.volumes_gone:
        references = {v.spec.name: v for v in volumes if v.spec.name not in delta.volumes_gone}
        references |= {volume.spec.name: volume for volume in delta.volumes}
        volumes = tuple(references[name] for name in sorted(references))
    return replace(
        delta.settings or assignment,
        edge=_apply_edge_delta(assignment.edge, delta),
        index=delta.index,
        services=_apply_services_delta(assignment.services, delta),
        tasks=tasks,
        peers=peers,
        volumes=volumes,
    )


def _apply_services_delta(
    services: Mapping[str, ServiceTraffic], delta: AssignmentDelta
) -> Mapping[str, ServiceTraffic]:
    updates: dict[str, ServiceTraffic | None] = dict.fromkeys(delta.services_gone)
    updates |= {traffic.name: traffic for traffic in delta.services}
    for changes in delta.endpoint_changes:
        traffic = services.get(changes.service)
        if traffic is None:
            raise InvalidInput(f"the delta changes the unknown service {changes.service}")
        outdated = _task_ids(changes).union(changes.gone)
        updates[changes.service] = replace(
            traffic,
            endpoints=_merged(traffic.endpoints, outdated, changes.endpoints),
            draining=_merged(traffic.draining, outdated, changes.draining),
            starting=_merged(traffic.starting, outdated, changes.starting),
        )
    return maps.updated(services, updates)


def _merged(
    known: Iterable[Endpoint], outdated: set[str], added: Iterable[Endpoint]
) -> tuple[Endpoint, ...]:
    kept = (endpoint for endpoint in known if endpoint.task_id not in outdated)
    return tuple(sorted((*kept, *added), key=lambda endpoint: (endpoint.slot, endpoint.task_id)))


def _apply_edge_delta(edge: EdgeTable | None, delta: AssignmentDelta) -> EdgeTable | None:
    if edge is None:
        return None
    if delta.settings is not None and delta.settings.edge is not None:
        edge = replace(edge, thumbprint=delta.settings.edge.thumbprint)
    sent = (delta.edge_routes, delta.edge_routes_gone, delta.edge_secrets, delta.edge_secrets_gone)
    if not any(sent):
        return edge
    routes: dict[str, EdgeRoute | None] = dict.fromkeys(delta.edge_routes_gone)
    routes |= {route.id: route for route in delta.edge_routes}
    secrets: dict[str, int | None] = dict.fromkeys(delta.edge_secrets_gone)
    return replace(
        edge,
        routes=maps.updated(edge.routes, routes),
        secrets=maps.updated(edge.secrets, secrets | {**delta.edge_secrets}),
    )


def reuse_unchanged(before: Assignment | None, after: Assignment) -> Assignment:
    """Returns `after`, reusing the services and the edge table of `before` where they are equal.

    The drivers compare these by identity, and would otherwise see changes where there are none.
    """
    services: Mapping[str, ServiceTraffic] = maps.bucketed_if_large(after.services)
    if before is not None and before.edge == after.edge:
        after = replace(after, edge=before.edge)
    if before is None:
        return replace(after, services=services)
    changed, gone = _diff(before.services, services)
    services = before.services
    for name in gone:
        services = maps.without(services, name)
    for traffic in changed:
        services = maps.put(services, traffic.name, traffic)
    return replace(after, services=services)


def _diff(
    before: Mapping[str, T], after: Mapping[str, T], among: Iterable[str] | None = None
) -> tuple[tuple[T, ...], tuple[str, ...]]:
    """Returns the added or changed values and the removed keys, both sorted by key."""
    changed: list[T] = []
    gone: list[str] = []
    for key in sorted(maps.changed_keys(before, after) if among is None else among):
        value = after.get(key)
        if value is None:
            gone.append(key)
        elif before.get(key) != value:
            changed.append(value)
    return tuple(changed), tuple(gone)
