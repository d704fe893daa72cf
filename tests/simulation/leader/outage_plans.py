"""Compares an outage plan, as users read it, with the processes that run after that outage."""

from collections.abc import Iterator
from dataclasses import replace
from unittest import mock

from warren.core.base import decisions
from warren.core.outage_plans import domains, simulation
from warren.core.outage_plans.effects import ControlPlane
from warren.core.outage_plans.planner import DEPENDS_ON_ORDER, OutagePlanner
from warren.model import containers
from warren.model.nodes import NodeRole
from warren.model.outage_plans import Impact
from warren.model.rollouts import RolloutState
from warren.model.services import Service
from warren.model.tasks import Health, TaskState
from warren.state import maps
from warren.testing.builders import a_node

from tests.simulation.leader import safety
from tests.simulation.leader.cluster import Change, Cluster, Observer

_MANAGER = a_node("manager", number=250, roles=(NodeRole.MANAGER,))
"""Stands for the simulated leader, which runs on none of the nodes."""


class OutagePrediction(Observer):
    """Plans the loss of a node or a zone, and then watches the cluster."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster, state = cluster, cluster.state
        choices = domains.of_each(state, cluster.random.choice(["node", "node", "zone"]))
        name = cluster.random.choice(list(choices))
        self.nodes = [node.id for node in choices[name]]
        state = replace(state, nodes={**state.nodes, _MANAGER.id: _MANAGER}).fork()
        state = simulation.finish_rollouts(state, cluster.now)
        with mock.patch.object(simulation, "GROUP_SIZE", cluster.group_size):
            planner = decisions.complete(OutagePlanner.of(state, ControlPlane(), cluster.now))
        self._outage = decisions.complete(planner.predict(name, choices[name]))
        self._began = cluster.now
        self._before = self._availability()
        self._interrupted: set[str] = set()
        self._is_disturbed = False
        """True if something happened that a plan does not predict, such as a failing task."""
        for worker in cluster.workers.values():  # A plan does not count on images that are unused.
            templates = (each.task.template for each in worker.processes.values())
            worker.images &= {image for each in templates for image in containers.all_images(each)}

    def on_change(self, change: Change) -> None:
        for _, was, service in maps.changes(change.before.services, change.after.services):
            self._is_disturbed |= bool(was and service and service.last_scaling != was.last_scaling)
            self._is_disturbed |= bool(was and service and self._has_resumed(was, service))
        for _, _, task in maps.changes(change.before.tasks, change.after.tasks):
            is_new = task is not None and task.created_at > self._began
            self._is_disturbed |= is_new and not task.template.image.startswith("good")
        self._interrupted |= {n for n, (ready, _) in self._availability().items() if not ready}

    def _has_resumed(self, was: Service, service: Service) -> bool:
        """Returns whether a rollout, which the plan assumes to stay blocked, has taken a step."""
        before, after = was.live_rollout, service.rollout
        is_running = before is not None and before.state is RolloutState.RUNNING
        return is_running and (before.state, before.batch) != (after.state, after.batch)

    def _availability(self) -> dict[str, tuple[int, int]]:
        """Returns how many slots of each service really run a healthy process, and how many not."""
        state, found = self._cluster.state, {}
        for name, service in state.services.items():
            slots = set(safety.slots_of(state, service))
            ready = {
                process.task.slot
                for worker in self._cluster.workers.values()
                for process in worker.processes.values()
                if process.task.service == name and process.task.wanted
                if process.status.state is TaskState.RUNNING
                and process.status.health in (Health.NONE, Health.HEALTHY)
            }
            found[name] = len(ready & slots), len(slots - ready)
        return found

    def outage_plan_tells_the_truth(self) -> Iterator[str]:
        """Checks the ready tasks of every service, and the stranded volumes."""
        if self._is_disturbed:
            return
        cluster, effects = self._cluster, self._outage.effects
        services = [each for each in effects if each.kind == "service"]
        planned = {each.name: (each.impact, each.ready_tasks or 0) for each in services}
        real = {}
        for name, (ready, missing) in self._availability().items():
            ready_before, missing_before = self._before.get(name, (0, 0))
            if ready_before and (not ready or missing > missing_before):
                real[name] = Impact.DEGRADED if ready else Impact.DOWN, ready
            elif ready_before and name in self._interrupted:
                real[name] = Impact.INTERRUPTED, 0
        for each in (each for each in services if each.message.endswith(DEPENDS_ON_ORDER)):
            impact, ready = real.get(each.name, (Impact.INTERRUPTED, 0))
            if impact is Impact.INTERRUPTED or ready >= planned[each.name][1]:
                real[each.name] = planned[each.name]  # The plan has the worst case.
        stranded = {
            n for n, v in cluster.state.volumes.items() if v.is_local and v.node_id in self.nodes
        }
        cluster.counts["outages compared"] += 1
        cluster.counts.update(f"outages with {each.kind} {each.impact.value}" for each in effects)
        if planned != real:
            yield "\n".join((f"{self.nodes}: planned {planned}, real {real}", *map(str, effects)))
        if stranded != {each.name for each in effects if each.kind == "volume"}:
            yield f"the stranded volumes are {stranded}"
