"""Warns of settings that see only this cluster's ingress, if a service has other HTTP clients."""

from collections.abc import Iterator

from warren.core.base import names
from warren.core.traffic import call_pairs
from warren.core.traffic.call_pairs import Transport
from warren.model.services import ServiceSpec
from warren.state.cluster import ClusterState


def warnings(state: ClusterState, spec: ServiceSpec) -> Iterator[str]:
    """Yields the warnings for a service that `state` contains. Each starts with its name."""
    pin = spec.update.pin if spec.update is not None else None
    scaling, effects = spec.autoscale, []
    if scaling is not None and scaling.requests_per_second and not scaling.cpu_percent:
        effects.append("autoscale.requests_per_second ignores the requests of {}: set cpu_percent")
    if pin is not None and (pin.headers or pin.cookies):
        effects.append("update.pin.headers and cookies do not apply to the requests of {}")
    pairs = call_pairs.inbound(state, spec.name) if effects else ()
    callers = [each.caller for each in pairs if each.transport is Transport.MTLS]
    callers += (f"the peer {each}" for each in spec.export_to)
    for effect in effects if callers else ():
        yield f"{spec.name}: {effect.format(names.format_list(callers))}"
