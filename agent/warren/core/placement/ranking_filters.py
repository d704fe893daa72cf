"""Provides the filters and the scores of a service's ranking to the scheduler.

Like node conditions, a ranking affects only where new tasks go. These filters do not decide which
nodes are slots of a global service (`eligibility.py`), so they never stop a task.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace

from warren.core.placement.explanations import format_rejections
from warren.core.placement.volume_filters import VolumeTarget
from warren.model.nodes import Node
from warren.model.services import TaskTemplate
from warren.state.cluster import ClusterState

EXCLUDED_BY = "excluded by ranking"
_REASONS_SHOWN = 3
_NO_SCORES: Mapping[str, float] = {}


@dataclass(frozen=True, slots=True)
class NotExcluded:
    """Requires that the ranking does not exclude the node."""

    ranking: str
    reasons: Mapping[str, str] = field(compare=False)
    """The ranking's `exclude`. Within one state, the ranking's name determines it."""

    def passes(self, usage: VolumeTarget) -> bool:
        return usage.node.spec.name not in self.reasons

    def among(self, nodes: Iterable[VolumeTarget]) -> "NotExcluded":
        """Returns the filter whose explanation has only the reasons for these nodes."""
        names = (each.node.spec.name for each in nodes)
        return replace(self, reasons={n: self.reasons[n] for n in names if n in self.reasons})

    def explain(self, count: int, total: int) -> str:
        reasons = sorted(set(self.reasons.values()) - {""})
        if len(reasons) > _REASONS_SHOWN:
            reasons[_REASONS_SHOWN:] = ["and other reasons"]
        why = f" ({'; '.join(reasons)})" if reasons else ""
        what = f"{EXCLUDED_BY} {self.ranking}{why}"
        return format_rejections(
            count, total, f"every node is {what}", (f"is {what}", f"are {what}")
        )


@dataclass(frozen=True, slots=True)
class AwaitsRanking:
    """Rejects every node, because the service requires a ranking that is missing or expired."""

    ranking: str
    problem: str

    @property
    def reason(self) -> str:
        """The reason why the task is pending, which is the same for every node."""
        return f"waiting for ranking {self.ranking}, which {self.problem} (ranking_required)"

    def passes(self, usage: VolumeTarget) -> bool:  # noqa: ARG002 - the signature of `Filter`
        return False

    def explain(self, count: int, total: int) -> str:  # noqa: ARG002 - the signature of `Filter`
        return f"{count} {'is' if count == 1 else 'are'} {self.reason}"


def filters_for(
    state: ClusterState, template: TaskTemplate
) -> tuple[NotExcluded | AwaitsRanking, ...]:
    """Returns the filters of the template's ranking. Most templates have none."""
    name = template.placement.ranking
    if not name:
        return ()
    if why := problem(state, name):
        return (AwaitsRanking(name, why),) if template.placement.ranking_required else ()
    reasons = state.rankings[name].spec.exclude
    return (NotExcluded(name, reasons),) if reasons else ()


def scores_for(state: ClusterState, template: TaskTemplate) -> Mapping[str, float]:
    """Returns the scores by node name, which are empty unless the template's ranking is valid."""
    found = state.rankings.get(template.placement.ranking)
    return _NO_SCORES if found is None or found.expired else found.spec.scores


def total_score(state: ClusterState, templates: Iterable[TaskTemplate], node: Node) -> float:
    """Returns the node's score for services that must share a node, such as a volume's users."""
    return sum(scores_for(state, each).get(node.spec.name, 0.0) for each in templates)


def problem(state: ClusterState, name: str) -> str:
    """Returns why a ranking cannot be followed, such as `has expired`, or an empty string."""
    found = state.rankings.get(name)
    if found is None:
        return "does not exist"
    return "has expired" if found.expired else ""
