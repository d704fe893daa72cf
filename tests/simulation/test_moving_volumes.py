"""Tests whole clusters in which users and drains move volumes while nodes and leaders fail.

A task runs only on its volume's node, no task has a volume during the last pass, and every move
ends.
"""

from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from datetime import timedelta

from warren.core.volume_moves import phases, requests
from warren.model.errors import WarrenError
from warren.model.nodes import Availability
from warren.model.volume_moves import MovePhase
from warren.model.volumes import VolumeSpec
from warren.state import commands as c
from warren.state import mounts

from tests.simulation.cluster import SERVICES
from tests.simulation.test_volumes import VolumeSimulation

SEEDS = 15


class MoveSimulation(VolumeSimulation):
    """A simulation in which transfers take a moment, and sometimes fail."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self.outcomes = Counter[MovePhase]()
        self.after(timedelta(), self._transfer)

    def _make_volume(self, name: str) -> None:
        if name not in self.state.volumes:
            spec = VolumeSpec(name=name)
            self._apply(c.PutVolume(spec=spec, id="v1", expected_version=0, now=self.now))

    def _actions(self) -> list[tuple[float, Callable[[], None]]]:
        return [*super()._actions(), (20, self._request), (2, self._drain)]

    def _request(self) -> None:
        name, node = (
            self._choices.choice(sorted(self.state.volumes) or SERVICES),
            self._some_worker().node_id,
        )
        with suppress(WarrenError):
            _, command = requests.plan(self.state, name, node, self.now, lambda: self._new_id([]))
            if command is not None:
                self._apply(command)

    def _drain(self) -> None:
        node = self.state.nodes[self._some_worker().node_id]
        spec = replace(node.spec, availability=Availability.DRAIN)
        self._apply(
            c.PutNodeSpec(
                node_id=node.id, spec=spec, expected_version=node.version, moves_volumes=True
            )
        )

    def _end_faults(self) -> None:
        for node in list(self.state.nodes.values()):
            if node.moves_volumes:
                self._put_availability(node, Availability.ACTIVE)
        super()._end_faults()

    def _transfer(self) -> None:
        self.after(self.delay(0.1, 1), self._transfer)
        for move_id, (volume,) in phases.live_moves(self.state).items():
            name, phase = volume.spec.name, phases.move_of(volume).phase
            command = c.SetVolumeMove(id=move_id, phase=MovePhase.WAITING, now=self.now)
            if phase is MovePhase.FINISHING:
                if any(task.node_id for task in mounts.live_tasks(self.state, name)):
                    self.fail(f"a task has volume {name} during the last pass")
                command = phases.completion(self.state, move_id, {name: "abc"}, self.now)
            elif phase is not MovePhase.COPYING:
                continue
            if self._choices.random() < 0.15:
                command = replace(command, phase=MovePhase.FAILED)
            self._apply(command)
            self.outcomes[command.phase] += 1


def test_the_invariants_hold_and_every_move_ends() -> None:
    outcomes = Counter[MovePhase]()

    for seed in range(SEEDS):
        simulation = MoveSimulation(seed)
        simulation.run()
        outcomes += simulation.outcomes
        waiting = [each.move for each in simulation.state.volumes.values() if each.is_moving]
        assert not waiting, f"seed {seed}"

    assert outcomes[MovePhase.DONE] > 10
    assert outcomes[MovePhase.FAILED]
