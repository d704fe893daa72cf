"""Decides which changes can use up the margin in `survive_loss_of`, and words the warnings."""

from dataclasses import dataclass, replace
from datetime import datetime

from warren.core.admission.findings import Warnings
from warren.core.base import names
from warren.core.outage_plans import domains, planner
from warren.core.outage_plans.planner import WorstEffects
from warren.core.plans import dependencies
from warren.core.specs import assumptions
from warren.core.stacks.scopes import StackScope
from warren.model.provenance import ObjectKey, ObjectKind
from warren.state import maps, provenances
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import Command, PutService, StartRollout, Transaction

_WARNINGS_MAX = 10
_CLUSTER = ObjectKey(kind=ObjectKind.CLUSTER)
_PREFIX = "survive_loss_of: "


@dataclass(frozen=True, slots=True, kw_only=True)
class Change:
    """A user's change of a cluster that has the setting."""

    after: ClusterState
    domain: str
    keys: tuple[ObjectKey, ...]
    """The changed objects, one of which gets each warning."""

    @staticmethod
    def of(state: ClusterState, command: Command, now: datetime) -> "Change | None":
        """Returns the change, or None if there is no margin that it could use up."""
        members = command.commands if isinstance(command, Transaction) else (command,)
        targets = list(filter(None, map(provenances.target_of, members)))
        if not _domain(state) and _CLUSTER not in targets:
            return None
        after = state.fork()
        if isinstance(command, PutService | StartRollout):  # Earlier tasks may create what it uses.
            after, _ = assumptions.assume_dependencies(after, command.spec, now)
        after, _ = apply(after, command)
        parts = ("services", "tasks", "nodes", "volumes", "routes", "rankings")
        is_same = all(getattr(state, each) is getattr(after, each) for each in parts)
        if not _domain(after) or (is_same and _domain(state) == _domain(after)):
            return None
        changed = list(maps.changed_keys(state.services, after.services))
        for name in filter(after.rolling().__contains__, changed):
            after = dependencies.assume_met(after, name)
        keys = [_by_name(after, key) for key in targets]
        keys += (ObjectKey(kind=ObjectKind.SERVICE, name=name) for name in changed if not targets)
        return Change(after=after, domain=_domain(after), keys=tuple(keys) or (_CLUSTER,))

    def domains(self, state: ClusterState) -> domains.Domains:
        """Returns the outages that the setting stands for in a state."""
        return domains.of_each(state, self.domain)

    def unchecked(self, reason: str) -> Warnings:
        """Returns the warning that the outages could not be planned."""
        return {self.keys[0]: (f"{_PREFIX}no outage was checked: {reason}",)}

    def warnings(self, effects: WorstEffects, scope: StackScope | None) -> Warnings:
        """Returns the warnings, without the objects that a limited credential must not see.

        Images are left out, because the cluster spreads their copies by itself.
        """
        by_subject = {f"{key.kind.value} {key.name}": key for key in self.keys}
        new = [each for each in effects.values() if each[1].kind != "image"]
        shown = [e for e in new if scope is None or scope.owns_problem(e[1].kind, e[1].name)]
        found: dict[ObjectKey, tuple[str, ...]] = {}
        for outage, effect in shown[:_WARNINGS_MAX]:
            key = by_subject.get(effect.subject, self.keys[0])
            # The clauses after the first can name the services of other stacks.
            cause = planner.describe(outage, effect).partition("; ")[0]
            line = f"{_PREFIX}after this change, {cause}"
            found[key] = (*found.get(key, ()), line)
        if rest := len(new) - len(shown[:_WARNINGS_MAX]):
            line = f"after this change, an outage harms {names.count(rest, 'other object')}"
            found[self.keys[0]] = (*found.get(self.keys[0], ()), _PREFIX + line)
        return found


def _domain(state: ClusterState) -> str:
    return state.cluster.spec.survive_loss_of if state.cluster is not None else ""


def _by_name(state: ClusterState, key: ObjectKey) -> ObjectKey:
    is_node = key.kind is ObjectKind.NODE and key.name in state.nodes
    return replace(key, name=state.nodes[key.name].spec.name) if is_node else key
