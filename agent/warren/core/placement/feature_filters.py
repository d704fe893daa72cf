"""Keeps tasks away from nodes whose agent is too old to run them, or that lack a program."""

from dataclasses import dataclass

from warren.core.placement.explanations import format_rejections
from warren.core.placement.volume_filters import VolumeTarget
from warren.model.features import Feature, required_features
from warren.model.services import TaskTemplate

_REMEDIES = {
    Feature.PROXIES: (
        "HAProxy and a current agent for sidecar proxies (run site.yml with "
        "warren_node_proxies: true)"
    ),
}
"""What a node needs for each feature that depends on more than the agent's version."""


@dataclass(frozen=True, slots=True)
class HasFeature:
    """A `Filter` that requires the node's agent to support a feature."""

    feature: Feature

    def passes(self, usage: VolumeTarget) -> bool:
        return self.feature.value in usage.node.description.features

    def explain(self, count: int, total: int) -> str:
        upgrade = _REMEDIES.get(self.feature, f"an agent upgrade for {self.feature.value}")
        part = (f"needs {upgrade}", f"need {upgrade}")
        return format_rejections(count, total, f"every node needs {upgrade}", part)


def filters_for(template: TaskTemplate) -> tuple[HasFeature, ...]:
    """Returns a filter for each feature that tasks of the template need."""
    return tuple(map(HasFeature, required_features(template)))
