"""Compares the plan of a request, as users read it, with what the cluster then does."""

import re
from collections import Counter
from collections.abc import Iterator, Sequence

from warren.core.placement import eligibility
from warren.core.plans import actions as action_plans
from warren.core.plans import dependencies, services
from warren.model.rollouts import RolloutState
from warren.state import commands as c
from warren.state import maps
from warren.state.apply import apply
from warren.state.cluster import ClusterState

from tests.simulation.leader import safety
from tests.simulation.leader.actions import Actions
from tests.simulation.leader.cluster import Change, Cluster, Observer
from tests.simulation.leader.scenarios import Step

Effect = tuple[str, str, str]
"""`start` or `stop`, the name of a task, and its node."""

_MOVE = re.compile(
    r"(?:slot (?P<slot>\d+)|node (?P<node>n\d+)|(?P<task>[a-z]+\.\w+))  "
    r"(?P<action>\+task|-task|replace(?= ))(?: on (?P<on>n\d+))?(?: instead of (?P<old>n\d+))?"
)
_PREEMPTION = re.compile(r", preempting (.+?)(?:  |$)")
_CAPACITY = re.compile(r"lowest capacity (\d+)/\d+, minimum (\d+)")


class DryRun(Observer):
    """Plans one step, and records its effects."""

    def __init__(self, cluster: Cluster, actions: Actions, step: Step) -> None:
        """Raises a WarrenError if the cluster refuses the step."""
        self._cluster = cluster
        self._name = step.get("name") or step.get("service", {}).get("name", "")
        self.command, self._lines = _plan(cluster, actions, step)
        self._effects: Counter[Effect] = Counter()
        self._waited: set[str] = set()
        """The tasks that waited for room. The order in which old tasks exit decides their nodes."""
        self._has_ended = False
        # A decision that is cut short places its tasks in another order than a plan does.
        self._is_disturbed = cluster.scenario.is_limited or _is_in_progress(
            cluster.state, self._name
        )
        """True if something happened that a plan does not predict, such as a failure or a run."""

    def on_change(self, change: Change) -> None:
        for name, was, service in maps.changes(change.before.services, change.after.services):
            if was is None or service is None:
                continue
            self._is_disturbed |= service.last_scaling != was.last_scaling
            self._is_disturbed |= service.last_run != was.last_run
            if service.rollout != was.rollout and service.rollout is not None:
                self._is_disturbed |= name != self._name or not self._name
                stopped = service.rollout.backwards or service.rollout.state is RolloutState.PAUSED
                self._has_ended |= stopped
                if was.rollout is not None and service.rollout.batches > was.rollout.batches:
                    # A plan cannot know that a start takes longer than the delay between batches.
                    tasks = (t for t in change.before.tasks_of(name) if t.name in self._waited)
                    self._is_disturbed |= any(
                        t.wanted and not t.ready and t.revision != service.revision for t in tasks
                    )
        for _, was, task in maps.changes(change.before.tasks, change.after.tasks):
            if task is None or not task.node_id or self._has_ended:
                continue
            self._is_disturbed |= task.status.failures > (was.status.failures if was else 0)
            if was is None or not was.node_id:
                self._effects["start", task.name, task.node_id] += 1
                self._waited |= {task.name} if was is not None else set()
            elif was.wanted and not task.wanted:
                self._effects["stop", task.name, task.node_id] += 1

    def plan_shows_no_outage(self) -> Iterator[str]:
        """Checks that no plan takes a service below its minimum, once the step is committed."""
        state = self._cluster.state
        for lowest, least in _CAPACITY.findall("\n".join(self._lines)):
            slots = safety.slots_of(state, state.services[self._name])
            ready = {t.slot for t in state.tasks_of(self._name) if t.ready and t.slot in slots}
            if int(lowest) < min(int(least), len(ready)):
                yield "\n".join(self._lines)

    def dry_run_tells_the_truth(self) -> Iterator[str]:
        """Checks that the planned tasks started and stopped, and that no other task stopped.

        Pending tasks of other services may use the room that is freed.
        """
        planned = Counter(effect for line in self._lines for effect in self._effects_of(line))
        for _, victim, node in [effect for effect in planned if effect[0] == "preempt"]:
            del planned["preempt", victim, node]  # Several tasks may share its room.
            planned["stop", victim, node] = 1
        is_blocked = any(line.startswith("blocked") for line in self._lines)
        if self._is_disturbed or "and so on" in "".join(self._lines):
            return
        awaited = "wait for promot" if is_blocked else "wait for"
        if self._has_ended and any(awaited in line for line in self._lines):
            return  # A dependency or a deadline for the promotion has ended the rollout.
        service = self._cluster.state.services.get(self._name)
        is_preparing = service and service.live_rollout and service.live_rollout.prepares
        if (self._has_ended or is_preparing) and any("must succeed" in x for x in self._lines):
            return  # The hook has had no node, or waits for its own dependencies.
        if any("(now: " in line or re.search(r"job \S+ not found", line) for line in self._lines):
            return  # The plan says that a dependency is not met, or that a hook is missing.
        self._cluster.counts["dry runs compared"] += 1
        # Only the plan of a node lists the starts of several services.
        services = {self._name} if self._name else {n.partition(".")[0] for _, n, _ in planned}
        real = Counter(
            {
                effect: count
                for effect, count in self._effects.items()
                if effect[0] == "stop" or effect[1].partition(".")[0] in services
            }
        )
        if planned != real and _without_slots(planned, self._waited) != _without_slots(
            real, self._waited
        ):
            missing, unplanned = sorted(planned - real), sorted(real - planned)
            yield "\n".join((f"missing {missing}, unplanned {unplanned}", *self._lines))

    def _effects_of(self, line: str) -> Iterator[Effect]:
        if (move := _MOVE.search(line)) is None:
            return
        name = move["task"] or f"{self._name}.{move['slot'] or move['node']}"
        node = move["on"] or name.partition(".")[2]
        if (preemption := _PREEMPTION.search(line)) is not None:
            yield from (("preempt", each, node) for each in re.split(", | and ", preemption[1]))
        if move["action"] != "-task":
            yield "start", name, node
        if move["action"] != "+task":
            yield "stop", name, move["old"] or node


def _without_slots(effects: Counter[Effect], waited: set[str]) -> Counter[Effect]:
    """Names only the service in the starts of these tasks, which may take any freed room."""
    freed = {node for verb, _, node in effects if verb == "stop"}
    return Counter(
        (verb, name.partition(".")[0], "a freed node" if node in freed else node)
        if verb == "start" and name in waited
        else (verb, name, node)
        for verb, name, node in effects.elements()
    )


def _is_in_progress(state: ClusterState, name: str) -> bool:
    """Returns true if a failure or an earlier request is still changing tasks, or may continue."""
    leaving = eligibility.leaving_nodes(state)
    placed = [task for task in state.tasks.values() if task.wanted and task.node_id]
    if any(not t.ready or t.leaving or t.restart_queued or t.node_id in leaving for t in placed):
        return True
    return name in state.rolling() or (not name and bool(state.rolling()))


def _plan(cluster: Cluster, actions: Actions, step: Step) -> tuple[c.Command, Sequence[str]]:
    now, new_id = cluster.now, cluster.new_id
    if step["do"] == "apply":
        change = actions.change_command(step["service"])
        lines, _ = services.plan(cluster.state.fork(), change, now, new_id)
        after, _ = apply(cluster.state.fork(), change)
        return change, dependencies.annotate(lines, after, change.spec.name)
    if step["do"] == "restart":
        command = actions.restart_command(step["name"])
        after, _ = apply(cluster.state.fork(), command)
        return command, action_plans.of_restarts(after, [step["name"]], now, new_id)
    command = actions.node_command(step["node"], step["availability"])
    after, _ = apply(cluster.state.fork(), command)
    return command, action_plans.of_node(after, step["node"], now, new_id)
