"""Provides builders for GPUs and other counted devices."""

from dataclasses import replace
from typing import Any

from warren.model.cdi import CdiDevice, CdiSpecs, ContainerEdits, DeviceNode
from warren.model.devices import GPU_KIND, DeviceGroup, NodeDevices
from warren.model.nodes import Node
from warren.model.resources import ResourceReservations, Resources
from warren.testing.builders import a_node


def gpus(amount: int | str) -> Resources:
    """Returns resources that reserve GPUs."""
    return Resources(reservations=ResourceReservations(gpus=str(amount)))


def a_gpu_node(
    name: str, count: int, *, problems: tuple[str, ...] = (), kind: str = GPU_KIND, **group: Any
) -> Node:
    """Returns a node that reports `count` devices."""
    node = a_node(name)
    groups = (DeviceGroup(kind=kind, names=tuple(map(str, range(count))), **group),) * bool(count)
    devices = NodeDevices(groups=groups, problems=problems)
    return replace(node, description=replace(node.description, devices=devices))


def an_entry(name: str, *minors: int, kind: str = GPU_KIND) -> CdiDevice:
    """Returns a spec's entry with one device file for each minor number."""
    nodes = (DeviceNode(path=f"/dev/gpu{n}", type="c", major=195, minor=n) for n in minors)
    return CdiDevice(kind=kind, name=name, edits=ContainerEdits(nodes=tuple(nodes)))


def generated(*minors: int) -> CdiSpecs:
    """Returns these GPUs as nvidia-ctk lists them: by index, by UUID and together."""
    by_index = (an_entry(str(index), minor) for index, minor in enumerate(minors))
    by_uuid = (an_entry(f"GPU-{minor}", minor) for minor in minors)
    return CdiSpecs(devices=(*by_index, *by_uuid, an_entry("all", *minors)))
