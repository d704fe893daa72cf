"""Tests when the leader renews and ends the hold of a volume."""

from dataclasses import replace

from warren.core.base.decisions import Decision
from warren.core.services import volume_holds
from warren.model.volumes import VolumeHold, VolumeReport
from warren.state.apply import apply
from warren.state.commands import HoldVolume, ResumeVolume
from warren.testing.builders import NOON, a_node, a_state, a_volume, at

HOLD = VolumeHold(since=NOON, until=at(600))
HELD = a_state(nodes=[a_node("w1")], volumes=[replace(a_volume(node="w1"), hold=HOLD)])
COPYING = {"w2": VolumeReport(transferring=("data",))}


def test_a_hold_ends_at_its_deadline() -> None:
    assert volume_holds.expire(HELD, {}, (), at(599)) == Decision(wake_at=at(600))
    assert volume_holds.expire(HELD, {}, (), at(600)).commands == (
        ResumeVolume(name="data", expired=HOLD),
    )


def test_a_hold_stays_while_its_node_may_be_copying_without_a_report() -> None:
    assert volume_holds.expire(HELD, {}, {"w1"}, at(600)) == Decision()


def test_a_hold_is_renewed_while_any_node_copies_the_volume() -> None:
    (renewal,) = volume_holds.expire(HELD, COPYING, (), at(500)).commands

    assert renewal == HoldVolume(name="data", hold=replace(HOLD, until=at(800)), renews=True)


def test_a_late_renewal_does_not_hold_a_resumed_volume_again() -> None:
    (renewal,) = volume_holds.expire(HELD, COPYING, (), at(500)).commands
    resumed, _ = apply(HELD, ResumeVolume(name="data"))

    assert apply(resumed, renewal)[0].volumes["data"].hold is None


def test_the_holds_of_a_group_are_renewed_while_one_of_its_volumes_is_copied() -> None:
    groups = {"data": "shop", "uploads": "shop", "wiki": "wiki", "single": ""}
    volumes = [
        replace(a_volume(name, node="w1"), hold=replace(HOLD, group=group))
        for name, group in groups.items()
    ]

    decision = volume_holds.expire(
        a_state(nodes=[a_node("w1")], volumes=volumes), COPYING, (), at(600)
    )

    renewed = replace(HOLD, group="shop", until=at(900))
    assert set(decision.commands) == {
        HoldVolume(name="data", hold=renewed, renews=True),
        HoldVolume(name="uploads", hold=renewed, renews=True),
        ResumeVolume(name="wiki", expired=replace(HOLD, group="wiki")),
        ResumeVolume(name="single", expired=HOLD),
    }
