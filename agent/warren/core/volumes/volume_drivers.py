"""Decides what a volume may ask of a custom driver, from the reports of the nodes."""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace

from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.nodes import Node, NodeDescription
from warren.model.volume_drivers import SIZE, DriverStatus, DriverTraits, parse_size
from warren.model.volumes import LOCAL, NFS, Volume, VolumeSpec
from warren.state.cluster import ClusterState


def traits_for(state: ClusterState, spec: VolumeSpec) -> DriverTraits | None:
    """Returns the traits for a new volume, which are None unless its driver is a program.

    Raises InvalidInput if no node has the driver, and FailedPrecondition if nodes disagree on it.
    """
    name = spec.driver
    if name in (LOCAL, NFS):
        return None
    chosen = state.node_named(spec.node) if spec.node else None
    nodes = [chosen] if chosen else sorted(state.nodes.values(), key=lambda node: node.spec.name)
    having = [node for node in nodes if name in node.description.volume_drivers]
    if not having:
        where = f"node {spec.node} does not have" if chosen else "no node has"
        message = f"{where} driver {name}{next(_problems(nodes, name), _alternatives(nodes))}"
        raise InvalidInput(message, path=f"{spec.name}.driver")
    found: defaultdict[DriverTraits | None, list[str]] = defaultdict(list)
    for node in having:
        if not (status := _status(node, name)).pending:
            found[status.traits].append(node.spec.name)
    if not found:
        raise FailedPrecondition(f"{having[0].spec.name} is still loading driver {name}: try again")
    if len(found) > 1:
        first, second, *_ = (names[0] for names in found.values())
        raise FailedPrecondition(
            f"driver {name} describes itself differently on {first} and {second}: install the "
            "same version on all nodes"
        )
    return next(iter(found))


def check_options(spec: VolumeSpec, traits: DriverTraits) -> None:
    """Raises InvalidInput for an option that the program does not accept."""
    path = f"{spec.name}.options"
    valid = dict.fromkeys((*traits.options, *([SIZE] if traits.resizable else [])))
    for name in spec.options:
        if traits.options and name not in valid:
            known = f"valid options are {', '.join(valid)}"
            message = f"is not an option of driver {spec.driver}: {known}"
            raise InvalidInput(message, path=f"{path}.{name}")
    if traits.resizable:
        if SIZE not in spec.options:
            raise InvalidInput(f"is required by driver {spec.driver}", path=f"{path}.{SIZE}")
        parse_size(spec.options[SIZE], f"{path}.{SIZE}")


def check_sharing(spec: VolumeSpec, traits: DriverTraits | None) -> None:
    """Raises InvalidInput for a shared volume that only one node can mount."""
    if spec.shared and traits is not None and traits.exclusive:
        message = (
            f"is not valid for driver {spec.driver}, which mounts a volume on one node at a time"
        )
        raise InvalidInput(message, path=f"{spec.name}.shared")


def is_resize(stored: Volume, spec: VolumeSpec) -> bool:
    """Returns True if only the size differs in the options. Raises InvalidInput if it shrinks."""
    if stored.traits is None or not stored.traits.resizable or SIZE not in spec.options:
        return False
    old, new, path = stored.spec.options[SIZE], spec.options[SIZE], f"{spec.name}.options.{SIZE}"
    if parse_size(new, path) < parse_size(old, path):
        raise InvalidInput(f"cannot shrink from {old} to {new}: a volume can only grow", path=path)
    return {**stored.spec.options, SIZE: new} == dict(spec.options)


def deleting_nodes(state: ClusterState, volume: Volume) -> list[str]:
    """Returns the IDs of the nodes that can delete a volume's data, with its last writer first."""
    if volume.is_local:
        return [volume.node_id]
    having = (
        n.id for n in state.nodes.values() if volume.spec.driver in n.description.volume_drivers
    )
    return sorted(having, key=lambda node_id: (node_id != volume.node_id, node_id))


def without_programs(node: NodeDescription) -> tuple[str, ...]:
    """Returns the drivers that a manager of an older release can schedule correctly."""
    programs = {each.name for each in node.custom_volume_drivers if each.traits or each.pending}
    return tuple(name for name in node.volume_drivers if name not in programs or name == LOCAL)


def without_exclusive(node: NodeDescription) -> tuple[DriverStatus, ...]:
    """Returns the statuses without the trait that a manager of release 0.3.0 lacks."""
    return tuple(
        replace(each, traits=each.traits and replace(each.traits, exclusive=False))
        for each in node.custom_volume_drivers
    )


def _status(node: Node, name: str) -> DriverStatus:
    """Returns a driver's status. Older agents report none, and have only entry points."""
    statuses = (each for each in node.description.custom_volume_drivers if each.name == name)
    return next(statuses, DriverStatus(name=name))


def _problems(nodes: list[Node], name: str) -> Iterator[str]:
    for node in nodes:
        if problem := _status(node, name).problem:
            yield f": on {node.spec.name}, {problem}"


def _alternatives(nodes: list[Node]) -> str:
    names = {name for node in nodes for name in node.description.volume_drivers}
    return f" (available: {', '.join(sorted({LOCAL, NFS, *names}))})"
