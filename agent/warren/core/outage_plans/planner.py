"""Makes the outage plan for a request, and finds the outages that a change makes worse.

The computations yield wherever the leader may pause them to do other work.
"""

from collections import defaultdict
from collections.abc import Collection, Generator, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime

from warren.core.base import names
from warren.core.cluster import outages
from warren.core.outage_plans import simulation
from warren.core.outage_plans.domains import Domains, listed
from warren.core.outage_plans.effects import ControlPlane, EffectFinder
from warren.core.outage_plans.simulation import SettledCluster
from warren.model.nodes import Node, NodeState
from warren.model.outage_plans import Impact, Outage, OutageEffect, OutagePlan
from warren.model.records import replace
from warren.state import maps
from warren.state.cluster import ClusterState

DEPENDS_ON_ORDER = "that depends on which nodes are marked as down first"
_IMPACTS = tuple(Impact)

WorstEffects = dict[str, tuple[str, OutageEffect]]
"""The name of an outage and its effect, by the effect's subject."""


@dataclass(frozen=True, slots=True)
class OutagePlanner:
    """Predicts outages of one cluster."""

    settled: SettledCluster
    finder: EffectFinder

    @staticmethod
    def of(
        state: ClusterState, control: ControlPlane, now: datetime
    ) -> Generator[None, None, "OutagePlanner"]:
        """Prepares the predictions. `state` is a result of `simulation.finish_rollouts`."""
        settled = yield from SettledCluster.of(state, now)
        return OutagePlanner(settled, EffectFinder(settled.state, control, now))

    def predict(self, name: str, nodes: Sequence[Node]) -> Generator[None, None, Outage]:
        """Returns what happens if the nodes are lost together."""
        lost, before = dict.fromkeys(node.id for node in nodes), self.settled.state
        quorum = self.finder.quorum(lost)
        if quorum is None:
            endings = yield from self.settled.after_loss(list(lost))
        else:
            endings = [self.settled.without_leader(lost)]
        found: defaultdict[str, list[OutageEffect]] = defaultdict(list)
        for after in endings:
            for effect in self.finder.of_workloads(after, lost, has_leader=quorum is None):
                if effect is not None:
                    found[effect.subject].append(effect)
                yield
        worst = (_worst(each, len(endings)) for each in found.values())
        effects = list(filter(None, (quorum, *self.finder.of_nodes(lost), *worst)))
        effects.sort(key=lambda each: _IMPACTS.index(each.impact))
        harmed = {each.kind for each in effects if each.impact.reaches(Impact.DEGRADED)}
        changes = maps.changes(before.tasks, endings[0].tasks)
        new = (task for _, was, task in changes if task and not was)
        return Outage(
            name=name,
            nodes=tuple(node.spec.name for node in nodes),
            replaced_tasks=sum(task.ready for task in new),
            intact=tuple(part for kind, part in self.finder.parts.items() if kind not in harmed),
            effects=tuple(effects),
        )

    def plan(
        self, current: ClusterState, domains: Domains, fail_on: Impact, ignored: Collection[str]
    ) -> Generator[None, None, OutagePlan]:
        """Returns the plan. `current` is the real state, whose rollouts have not finished."""
        predicted, failures = [], []
        for name, nodes in domains.items():
            outage = yield from self.predict(name, nodes)
            counted = (e for e in outage.effects if (e.name or e.kind) not in ignored)
            worst = next((each for each in counted if each.impact.reaches(fail_on)), None)
            failures += [describe(name, worst)] if worst else []
            predicted.append(replace(outage, survives=worst is None))
        incomplete = []
        for name in sorted(self.settled.state.services):
            incomplete += [name] if self.finder.availability(name).missing else []
            yield
        more = f" (and {names.count(len(failures) - 1, 'more outage')})" if failures[1:] else ""
        return OutagePlan(
            outages=tuple(predicted),
            failure=failures[0] + more if failures else "",
            warnings=tuple(self._warnings(current, domains, incomplete)),
        )

    def lasting_effects(self, domains: Domains) -> Generator[None, None, WorstEffects]:
        """Returns the worst effect on each object that some outage leaves down or degraded."""
        found: WorstEffects = {}
        for name, nodes in domains.items():
            for effect in (yield from self.predict(name, nodes)).effects:
                known = found.get(effect.subject)
                is_worse = known is None or not known[1].impact.reaches(effect.impact)
                if is_worse and effect.impact.reaches(Impact.DEGRADED):
                    found[effect.subject] = name, effect
        return found

    def without_known(
        self, domains: Domains, effects: WorstEffects
    ) -> Generator[None, None, WorstEffects]:
        """Returns those of another state's effects that no outage has on this cluster.

        The outages with the same names come first, because they usually explain all effects.
        """
        new, likely = dict(effects), {name for name, _ in effects.values()}
        for name in sorted(domains, key=lambda each: each not in likely):
            for effect in (yield from self.predict(name, domains[name])).effects if new else ():
                if effect.subject in new and effect.impact.reaches(new[effect.subject][1].impact):
                    del new[effect.subject]
        return new

    def _warnings(
        self, current: ClusterState, domains: Domains, incomplete: Sequence[str]
    ) -> Iterator[str]:
        state = self.settled.state
        if down := [n.spec.name for n in state.nodes.values() if n.status.state is NodeState.DOWN]:
            yield f"these nodes are already down or silent, and stay so: {listed(sorted(down))}"
        if incomplete:
            yield f"these services lack tasks without any outage: {listed(incomplete)}"
        if rolling := [
            n for n in simulation.proceeding_rollouts(current) if n not in state.rolling()
        ]:
            yield f"the rollouts of these services are assumed to succeed first: {listed(rolling)}"
        if blocked := simulation.proceeding_rollouts(state):
            yield f"the rollouts of these services are assumed to stay blocked: {listed(blocked)}"
        if others := self.finder.external_members():
            yield f"these members of etcd are on no node, and are assumed to stay: {listed(others)}"
        most = outages.tolerated(len(state.ready_node_ids()))
        if any(len(nodes) > most for nodes in domains.values()):
            yield (
                f"if more than {most} nodes fall silent together, the leader waits for at least "
                f"{outages.WAIT:g}s, and then replaces their tasks gradually"
            )


def _rank(effect: OutageEffect) -> tuple[int, int]:
    return _IMPACTS.index(effect.impact), effect.ready_tasks or 0


def _worst(effects: Sequence[OutageEffect], endings: int) -> OutageEffect:
    """Returns the worst of an object's effects in the endings of an outage that have any."""
    worst = min(effects, key=_rank)
    if sum(_rank(each) == _rank(worst) for each in effects) == endings:
        return worst
    return replace(worst, message=f"{worst.message}; {DEPENDS_ON_ORDER}")


def describe(outage: str, effect: OutageEffect) -> str:
    """Returns an effect as one line."""
    return f"without {outage}, {effect.subject} is {effect.impact.value}: {effect.message}"
