"""Keeps tasks away from nodes that cannot provide their ports, regardless of other tasks."""

from collections.abc import Sequence
from dataclasses import dataclass

from warren.core.placement import loads
from warren.core.placement.explanations import format_rejections
from warren.core.placement.feature_filters import HasFeature
from warren.core.placement.volume_filters import VolumeTarget
from warren.model import port_spans
from warren.model.features import Feature
from warren.model.services import NetworkMode, Port, PortMode, TaskTemplate
from warren.state import routes


@dataclass(frozen=True, slots=True)
class IsNotIngress:
    """A `Filter` for a task that binds a port of the ingress proxy in its node's network."""

    port: int

    def passes(self, usage: VolumeTarget) -> bool:
        return not usage.node.spec.edge

    def explain(self, count: int, total: int) -> str:
        port = f"port {self.port}/tcp for the ingress"
        part = (f"uses {port}", f"use {port}")
        return format_rejections(count, total, f"every node uses {port}", part)


def filters_for(
    template: TaskTemplate, ports: Sequence[Port]
) -> tuple[IsNotIngress | HasFeature, ...]:
    """Returns the filters that the ports of a service add for its tasks."""
    if template.network_mode is NetworkMode.HOST:
        taken = routes.edge_port_in(loads.host_ports(template, ports))
        return (IsNotIngress(taken),) if taken else ()
    if any(port.mode is PortMode.HOST and port_spans.is_scoped(port) for port in ports):
        return (HasFeature(Feature.SCOPED_PORTS),)
    return ()
