"""Tests whole clusters of stateful services. A slot never has two tasks, keeps its volume, and the
services converge completely once their nodes are back.
"""

from dataclasses import replace
from random import Random

from warren.model.nodes import Availability
from warren.model.services import MountSpec, Placement, Resources, ServiceSpec, SlotOrder
from warren.model.tasks import TaskState
from warren.state import commands as c
from warren.state import mounts

from tests.simulation.cluster import Simulation

SEEDS = 40


class StatefulSimulation(Simulation):
    """A simulation in which every service is stateful, and has room on any node."""

    replay = "tests.simulation.test_stateful.StatefulSimulation with seed"

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self._choices = Random(seed)
        self.volume_ids: dict[str, str] = {}

    def _new_spec(self, name: str) -> ServiceSpec:
        spec = super()._new_spec(name)
        mount = MountSpec(source=name, target="/data", per_slot=True)
        return replace(
            spec,
            stateful=True,
            slot_order=self._choices.choice(list(SlotOrder)),
            mounts=self._choices.choice([(mount,), (mount,), ()]),
            ports=tuple(replace(port, published=0) for port in spec.ports),
            placement=Placement(),
            resources=Resources(),
        )

    def _apply(self, command: c.Command) -> c.Outcome:
        outcome = super()._apply(command)
        held = [
            (task.service, task.slot)
            for task in self.state.tasks.values()
            if not task.status.state.terminal and task.status.state is not TaskState.PENDING
        ]
        if len(held) != len(set(held)) and not self._two_leaders:
            self.fail(f"a slot has two tasks: {sorted(held)}")
        for task in self.state.tasks.values():
            if mounts.writable_volumes(task.template) - {f"{task.service}-{task.slot}"}:
                self.fail(f"{task.id} has the volume of another slot")
        ids = {name: volume.id for name, volume in self.state.volumes.items()}
        if not self.calm and not self.volume_ids.items() <= ids.items():
            self.fail("a volume was removed or replaced")
        self.volume_ids = ids
        return outcome

    def _end_faults(self) -> None:
        """Also activates all nodes, and releases the volumes of those that were removed."""
        super()._end_faults()
        for node in list(self.state.nodes.values()):
            self._put_availability(node, Availability.ACTIVE)
        for name, volume in list(self.state.volumes.items()):
            if volume.node_id and volume.node_id not in self.state.nodes:
                self._apply(c.ReleaseVolume(name=name, id="released", now=self.now))


def test_the_invariants_hold_and_every_service_converges_for_every_seed() -> None:
    volumes = 0

    for seed in range(SEEDS):
        simulation = StatefulSimulation(seed)
        simulation.run()
        volumes += len(simulation.volume_ids)
        assert all(task.node_id for task in simulation.state.tasks.values() if task.wanted), seed

    assert volumes
