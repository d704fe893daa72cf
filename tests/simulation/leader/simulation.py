"""Runs a scenario: its steps, the end of the faults, a person who promotes, and its plans."""

from collections.abc import Callable, Iterator
from datetime import timedelta

from warren.core.jobs import runs
from warren.core.placement import loads
from warren.core.rollouts import rollout
from warren.core.services import orchestrator
from warren.core.volume_moves import phases
from warren.model.errors import WarrenError
from warren.model.rollouts import RolloutState, Strategy
from warren.testing.builders import NOON

from tests.simulation import seeds
from tests.simulation.leader import liveness, safety, scenarios
from tests.simulation.leader.actions import Actions
from tests.simulation.leader.cluster import Cluster
from tests.simulation.leader.dry_runs import DryRun
from tests.simulation.leader.loops import LeaderLoops
from tests.simulation.leader.outage_plans import OutagePrediction
from tests.simulation.leader.promises import PromiseObserver
from tests.simulation.leader.runs import RunObserver
from tests.simulation.leader.scenarios import Scenario, Step

IDLE_AFTER = timedelta(seconds=25)
"""The time without an action after which the cluster is idle, unless it waits for a deadline."""
LONGEST_DEADLINE = timedelta(minutes=11)
IDLE_WITHIN = timedelta(minutes=45)


class Simulation:
    """One run of a scenario. `run` raises InvariantError at the first violation."""

    def __init__(self, scenario: Scenario, log: Callable[[str], None] | None = None) -> None:
        self.cluster = cluster = Cluster(scenario, log)
        cluster.observers += (PromiseObserver(cluster), RunObserver(cluster))
        self._loops = LeaderLoops(cluster)
        self._actions = Actions(cluster)

    def run(self) -> None:
        """Runs the scenario."""
        cluster = self.cluster
        cluster.start()
        cluster.run_for(timedelta(seconds=5))
        for step in cluster.scenario.steps:
            cluster.run_for(timedelta(seconds=step.get("after", 0)))
            self._actions.perform(step)
        cluster.run_for(timedelta(seconds=20))
        self._end_faults()
        self._settle()
        self._act_as_a_person(("promote", "resume"))
        cluster.is_punctual = True
        for step in cluster.scenario.dry_runs:
            self._dry_run(step)
        self._lose_nodes()

    def _end_faults(self) -> None:
        """Also ends the schedules and renews the ranking, so that the cluster can become idle."""
        self.cluster.end_faults()
        if self.cluster.state.rankings:
            self._actions.rank()
        for name, service in self.cluster.state.services.items():
            if service.spec.job is not None and service.spec.job.schedule:
                self._actions.perform({"do": "apply", "service": {"name": name, "job": {}}})

    def _run_until_idle(self) -> None:
        cluster, began = self.cluster, self.cluster.now
        while not self._is_idle():
            if cluster.now - began > IDLE_WITHIN:
                cluster.fail("becomes_idle", f"the leader still acts after {IDLE_WITHIN}")
                return
            cluster.run_for(timedelta(seconds=5))

    def _settle(self) -> None:
        """Runs until the cluster is idle, and checks what remains."""
        self._run_until_idle()
        cluster = self.cluster
        state = cluster.state
        for violations in (
            liveness.nothing_waits_for_itself(state),
            liveness.rollouts_end(cluster),
            liveness.drains_end(state),
            liveness.failing_task_does_not_block_a_drain(state),
            liveness.moves_and_runs_end(state),
            liveness.tasks_are_placed(state),
            liveness.services_converge(state),
            liveness.autoscaler_settles(state, self._loops.evaluations),
            safety.one_on_each_node(state),
        ):
            cluster.check(violations)

    def _is_idle(self) -> bool:
        cluster = self.cluster
        state, now, quiet = cluster.state, cluster.now, cluster.now - cluster.acted_at
        if quiet < IDLE_AFTER or any(worker.is_busy for worker in cluster.workers.values()):
            return False
        timers = (
            rollout.decide(state, now, dict.fromkeys(state.nodes, state.index)),
            orchestrator.decide(state, now, str),
            runs.decide(state, now, str),
            phases.decide(state, now, str),
        )
        return quiet > LONGEST_DEADLINE or not any(t.wake_at or t.commands for t in timers)

    def _act_as_a_person(self, actions: tuple[str, ...]) -> None:
        """Promotes the rollouts that wait for it, and may resume the paused ones once."""
        cluster = self.cluster
        while True:
            acted_at = cluster.acted_at
            for name, service in cluster.state.rolling().items():
                state = service.rollouts[-1].state
                action = {RolloutState.WAITING: "promote", RolloutState.PAUSED: "resume"}.get(state)
                if action in actions:
                    step = {"do": "rollout", "name": name, "action": action}
                    if not self._actions.perform(step):
                        cluster.check(self.autoscaled_rollout_can_be_promoted(name))
            if cluster.acted_at == acted_at:
                return
            self._settle()
            actions = ("promote",)

    def autoscaled_rollout_can_be_promoted(self, name: str) -> Iterator[str]:
        """Checks that tasks which the autoscaler has added do not prevent a promotion."""
        service = self.cluster.state.services[name]
        live, policy = service.rollouts[-1], service.spec.autoscale
        if policy is None or live.policy.strategy is not Strategy.BLUE_GREEN:
            return
        tasks = self.cluster.state.tasks_of(name)
        new = [task for task in tasks if task.wanted and task.revision == live.to_revision]
        ready, pending = sum(t.ready for t in new), sum(map(loads.is_pending, new))
        is_enough = ready >= policy.min and not live.policy.min_healthy
        if is_enough and pending and ready + pending == service.spec.replicas:
            yield f"{live.id} has {ready} ready tasks and no room for more, but is not promoted"

    def _dry_run(self, step: Step) -> None:
        cluster = self.cluster
        cluster.say(f"user: dry run of {step}")
        try:
            dry_run = DryRun(cluster, self._actions, step)
            cluster.request(dry_run.command)
        except WarrenError as error:
            cluster.say(f"refused: {error}")
            return
        cluster.check(dry_run.plan_shows_no_outage())
        cluster.observers.append(dry_run)
        self._settle()
        self._act_as_a_person(("promote",))
        cluster.observers.remove(dry_run)
        cluster.check(dry_run.dry_run_tells_the_truth())

    def _lose_nodes(self) -> None:
        cluster = self.cluster
        prediction = OutagePrediction(cluster)
        cluster.say(f"outage of {prediction.nodes}")
        for node in prediction.nodes:
            self._actions.crash(node, seconds=2 * IDLE_WITHIN.total_seconds())
        cluster.observers.append(prediction)
        while not cluster.state.ready_node_ids().isdisjoint(prediction.nodes):
            cluster.run_for(timedelta(seconds=5))
        self._run_until_idle()
        cluster.check(prediction.outage_plan_tells_the_truth())


def run_seed(seed: int) -> seeds.SeedResult:
    """Runs one seed, possibly in a worker process, which cannot import it from `__main__`."""
    simulation = Simulation(scenarios.generate(seed))
    try:
        simulation.run()
    except Exception as error:  # noqa: BLE001 - any end but a good one is a finding
        return seeds.failed_result(error, seed)
    hours = (simulation.cluster.now - NOON) / timedelta(hours=1)
    return seeds.SeedResult(seed=seed, hours=hours, counts=simulation.cluster.counts)
