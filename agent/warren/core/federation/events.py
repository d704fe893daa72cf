"""Derives the events of peerings, links, imports and imported files.

Only what changed between the two states is examined, so a local write costs nothing for each
peering or import.
"""

from collections.abc import Iterator
from datetime import datetime

from warren.core.base import imported_files
from warren.core.federation import sources
from warren.model.events import Event, EventKind
from warren.model.imports import ImportSpec
from warren.model.peerings import Peering
from warren.model.secrets import FileKind
from warren.state import maps, references
from warren.state.cluster import ClusterState
from warren.state.references import Versioned

_LOCAL = "local tasks"
"""The server of an import whose local service has a ready task. It is not a valid peering name."""

_Change = tuple[EventKind, str]


def derive(before: ClusterState, after: ClusterState, now: datetime) -> Iterator[Event]:
    """Yields the events between two states, causes before their effects."""
    if not (before.peerings or after.peerings or after.imports):
        return

    def event(change: _Change, **subject: str) -> Event:
        return Event(index=after.index, at=now, kind=change[0], message=change[1], **subject)

    peerings = sorted(maps.changed_keys(before.peerings, after.peerings))
    for name in peerings:
        old, new = before.peerings.get(name), after.peerings.get(name)
        for kind, text in _peering_changes(old, new):
            yield event((kind, f"peering {name} {text}"))
        if old is not None and new is not None:
            yield from (event(each, node=node) for each, node in _link_changes(after, old, new))
            yield from map(event, _withdrawals(after, old, new))
    for name in sorted(_affected_imports(before, after, frozenset(peerings))):
        if change := _import_change(before, after, after.imports[name].spec):
            yield event(change, service=name)
    for file_kind in FileKind:
        was, found = references.stored(before, file_kind), references.stored(after, file_kind)
        for name in sorted(maps.changed_keys(was, found)):
            if name in found and (change := _file_change(was.get(name), found[name])):
                yield event(change)


def _peering_changes(old: Peering | None, new: Peering | None) -> Iterator[_Change]:
    if new is None:
        yield EventKind.PEERING_REMOVED, "was removed"
        return
    if new.access_id and (old is None or old.access_id != new.access_id):
        yield EventKind.PEERING_ESTABLISHED, f"was established with cluster {new.cluster_id}"
    if old is not None and old.spec.paused != new.spec.paused:
        if new.spec.paused:
            yield EventKind.PEERING_PAUSED, "was paused"
        else:
            yield EventKind.PEERING_RESUMED, "was resumed"
    elif new.problem and (old is None or old.problem != new.problem):
        yield EventKind.PEERING_DISCONNECTED, f"is disconnected: {new.problem}"
    elif _is_connected(new) and not (old is not None and _is_connected(old)):
        yield EventKind.PEERING_CONNECTED, "is connected"


def _is_connected(peering: Peering) -> bool:
    return peering.catalog is not None and not peering.problem and not peering.spec.paused


def _link_changes(state: ClusterState, old: Peering, new: Peering) -> Iterator[tuple[_Change, str]]:
    """Yields each change with the name of the local border node. A pause has its own event."""
    was_up = {link.block for link in old.links if link.up}
    for link in new.links if not new.spec.paused else ():
        if link.up != (link.block in was_up):
            node = state.nodes.get(link.node_id)
            name = node.spec.name if node is not None else link.node_id
            kind, word = (EventKind.LINK_UP, "up") if link.up else (EventKind.LINK_DOWN, "down")
            text = f"link from {name} to {link.remote.name} in {new.spec.name} is {word}"
            yield (kind, text), name


def _withdrawals(state: ClusterState, old: Peering, new: Peering) -> Iterator[_Change]:
    """Yields the exports that the peer has withdrawn and that this cluster imports."""
    if old.catalog is None or new.catalog is None or old.catalog is new.catalog:
        return
    peer = new.spec.name
    gone = {each.name for each in old.catalog.services}
    gone -= {each.name for each in new.catalog.services}
    specs = (each.spec for each in state.imports.values()) if gone else ()
    used = {spec.remote_name for spec in specs if peer in spec.from_}
    for name in sorted(gone & used):
        yield EventKind.EXPORT_WITHDRAWN, f"{peer} does not export service {name} any more"
    kept = {(each.kind, each.name) for each in new.catalog.files}
    for each in old.catalog.files:
        found = references.stored(state, each.kind).get(each.name)
        if found is not None and found.spec.from_ == peer and (each.kind, each.name) not in kept:
            text = f"{peer} does not export {each.kind.value} {each.name} any more; the copy stays"
            yield EventKind.EXPORT_WITHDRAWN, text


def _affected_imports(
    before: ClusterState, after: ClusterState, peerings: frozenset[str]
) -> set[str]:
    """Returns the imports whose server may have changed."""
    if not after.imports:
        return set()
    nodes = maps.changes(before.nodes, after.nodes)
    if any(node.spec.border for _, *both in nodes for node in both if node is not None):
        return set(after.imports)
    tasks = maps.changes(before.tasks, after.tasks)
    names = {task.service for _, *both in tasks for task in both if task is not None}
    names.update(maps.changed_keys(before.imports, after.imports))
    if peerings:
        names.update(name for name, it in after.imports.items() if peerings & set(it.spec.from_))
    return {name for name in names if name in after.imports}


def _import_change(before: ClusterState, after: ClusterState, spec: ImportSpec) -> _Change | None:
    stored, what = before.imports.get(spec.name), f"import {spec.name}"
    old, new = _server(before, stored.spec) if stored is not None else "", _server(after, spec)
    if old == new:
        return None
    problems = {each.name: each.problem for each in sources.of_import(after, spec)}
    if not new:
        reasons = "; ".join(problems.values())
        return EventKind.IMPORT_UNAVAILABLE, f"{what} refuses connections: {reasons}"
    if not old or stored is None or stored.spec != spec:
        return EventKind.IMPORT_AVAILABLE, f"{what} is served by {new}"
    order = (_LOCAL, *spec.from_)
    if order.index(new) < order.index(old):
        return EventKind.IMPORT_FAILBACK, f"{what} failed back from {old} to {new}"
    reason = "no local task is ready" if old == _LOCAL else problems[old]
    return EventKind.IMPORT_FAILOVER, f"{what} failed over to {new}: {reason}"


def _server(state: ClusterState, spec: ImportSpec) -> str:
    """Returns who gets the import's connections, apart from its `share`, or "" if nobody does."""
    if any(task.ready and task.wanted for task in state.tasks_of(spec.name)):
        return _LOCAL
    serving = sources.serving(sources.of_import(state, spec))
    return serving.name if serving is not None else ""


def _file_change(old: Versioned | None, new: Versioned) -> _Change | None:
    progress = new.imported
    if progress is None:
        return None
    what = f"{imported_files.kind_of(new).value} {new.spec.name}"
    if new.newest_number > (old.newest_number if old is not None else 0):
        text = f"{what} version {new.newest_number} was imported from {new.spec.from_}"
        return EventKind.FILE_IMPORTED, text
    known = old.imported.problem if old is not None and old.imported is not None else ""
    if progress.problem and progress.problem != known:
        return EventKind.FILE_IMPORT_FAILING, f"{what}: {progress.problem}"
    return None
