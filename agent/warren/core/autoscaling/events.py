"""Derives the autoscaler's events from a change to a service. `core/views/events.py` calls this."""

from collections.abc import Iterator

from warren.model.events import EventKind
from warren.model.services import Service


def derive(old: Service, new: Service) -> Iterator[tuple[EventKind, str]]:
    """Yields each step, and the start and the end of a period without metrics."""
    step = new.last_scaling
    if step is not None and step != old.last_scaling:
        counts = f"from {step.from_replicas} to {step.to_replicas}"
        yield EventKind.SERVICE_SCALED, f"was scaled {counts}: {step.reason}"
    if new.autoscale_problem and not old.autoscale_problem:
        yield EventKind.AUTOSCALE_FAILING, f"lacks a metric to scale by: {new.autoscale_problem}"
    if old.autoscale_problem and not new.autoscale_problem:
        yield EventKind.AUTOSCALE_RECOVERED, "no longer lacks a metric to scale by"
