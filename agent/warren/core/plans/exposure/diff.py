"""Lists what a change makes reachable or readable. `execute_write` calls this.

Only the objects that changed are examined, together with the rules and routes that name them.
"""

from collections.abc import Iterable, Iterator, Sequence

from warren.core.plans.exposure import ingress, network, privileges
from warren.core.plans.exposure.network import Exposure, live_spec
from warren.core.stacks.scopes import StackScope
from warren.core.traffic import network_policy
from warren.model.nodes import NodeRole
from warren.state import maps
from warren.state.cluster import ClusterState

LINES_MAX = 200
LINE_LENGTH_MAX = 300
_HIDDEN = "access to an object outside your stacks becomes wider"


def between(before: ClusterState, after: ClusterState) -> Iterator[Exposure]:
    """Yields every way in which `after` gives more access than `before`, possibly repeatedly."""
    changed = sorted(
        name
        for name in maps.changed_keys(before.services, after.services)
        if live_spec(before, name) is not live_spec(after, name)
    )
    yield from map(Exposure, (*_of_cluster(before, after), *_of_nodes(before, after)))
    yield from ingress.between(before, after, changed)
    yield from network.between(before, after, changed)
    yield from _of_files(before, after)
    for name in changed:
        if (spec := live_spec(after, name)) is not None:
            found = privileges.between(live_spec(before, name), spec)
            yield from (Exposure(text, (name,)) for text in found)


def lines(found: Iterable[Exposure], scope: StackScope | None = None) -> tuple[str, ...]:
    """Returns a bounded number of lines. They are empty only if nothing was found."""
    texts = dict.fromkeys(
        each.text if scope is None or _is_visible(each.objects, scope) else _HIDDEN
        for each in found
    )
    shown = [
        text if len(text) <= LINE_LENGTH_MAX else f"{text[: LINE_LENGTH_MAX - 3]}..."
        for text in list(texts)[:LINES_MAX]
    ]
    return (*shown, f"and {more} more") if (more := len(texts) - len(shown)) else tuple(shown)


def _is_visible(objects: Sequence[str], scope: StackScope) -> bool:
    return bool(objects) and all(scope.owns_object("route", name) for name in objects)


def _of_cluster(before: ClusterState, after: ClusterState) -> Iterator[str]:
    if before.cluster is after.cluster or before.cluster is None or after.cluster is None:
        return
    old, new = before.cluster.spec, after.cluster.spec
    if network_policy.is_closed(before) and not network_policy.is_closed(after):
        yield "every service without allow_from becomes reachable from all services"
    if old.protect_nodes and not new.protect_nodes:
        yield "tasks can now reach link-local addresses and the private ports of nodes"
    if new.gateway_port not in (0, old.gateway_port):
        yield f"port {new.gateway_port} of the managers becomes reachable, with the REST API"
    for proxies in (
        network.wider(old.trusted_proxies, new.trusted_proxies),
        network.wider(old.ingress.proxy_protocol_from, new.ingress.proxy_protocol_from),
    ):
        if proxies:
            yield f"{proxies} can now set the client address that allow lists of routes check"


def _of_nodes(before: ClusterState, after: ClusterState) -> Iterator[str]:
    for node_id in sorted(maps.changed_keys(before.nodes, after.nodes)):
        if node_id not in before.nodes or node_id not in after.nodes:
            continue
        old, new = before.nodes[node_id].spec, after.nodes[node_id].spec
        if new.edge and not old.edge:
            yield f"every route becomes reachable on node {new.name}"
        if new.border and not old.border:
            yield f"node {new.name} becomes reachable from peered clusters"
        if NodeRole.MANAGER in new.roles and NodeRole.MANAGER not in old.roles:
            yield f"node {new.name} becomes a manager, and can now read every secret"


def _of_files(before: ClusterState, after: ClusterState) -> Iterator[Exposure]:
    peers = network.new_peers(before, after)
    for noun in ("secret", "config"):
        old, new = getattr(before, f"{noun}s"), getattr(after, f"{noun}s")
        for name in sorted(new if peers else filter(new.get, maps.changed_keys(old, new))):
            known = set(old[name].spec.export_to) - peers if name in old else set()
            for peer in sorted(set(new[name].spec.export_to) - known):
                yield Exposure(f"the peered cluster {peer} can now read {noun} {name}", (name,))
