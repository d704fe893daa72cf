"""Tests which volumes count as having held data, also in the state of an older release."""

from dataclasses import replace
from typing import Any

import pytest
from warren.core.volumes import volume_data
from warren.model.tasks import TaskState
from warren.model.volumes import DataState, Volume, VolumeCopy, VolumeReport
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import Rejected, SetVolumeData
from warren.testing.builders import a_mount, a_node, a_service, a_state, a_task, a_volume, at

SINCE = 50
BOUND = a_volume(node="w1")
PINNED = replace(BOUND, spec=replace(BOUND.spec, node="w1"))


def state_with(volume: Volume, *statuses: dict[str, Any]) -> ClusterState:
    return a_state(
        nodes=[a_node("w1"), a_node("w2")],
        volumes=[volume],
        services=[a_service(mounts=(a_mount(),))],
        tasks=[a_task(slot, "w1", **each) for slot, each in enumerate(statuses, 1)],
    )


@pytest.mark.parametrize(
    ("state", "is_used"),
    [
        pytest.param(state_with(PINNED, {}), True, id="running"),
        pytest.param(state_with(PINNED, {"state": TaskState.LOST}), True, id="lost"),
        pytest.param(
            state_with(PINNED, {"state": TaskState.FAILED, "exit_code": 1}), True, id="exited"
        ),
        pytest.param(state_with(BOUND), True, id="its tasks are forgotten"),
        pytest.param(state_with(PINNED), False, id="pinned and never used"),
        pytest.param(
            state_with(BOUND, {"state": TaskState.RESTARTING, "failures": 9}), False, id="no image"
        ),
        pytest.param(
            state_with(
                replace(BOUND, updated_at=at(5)),
                {"state": TaskState.LOST},
                {"state": TaskState.PREPARING, "image_digest": "sha256:1"},
            ),
            False,
            id="released",
        ),
        pytest.param(
            replace(
                state_with(PINNED),
                services={
                    "web": replace(a_service(replicas=0, mounts=(a_mount(),)), updated_at=at(5))
                },
            ),
            True,
            id="scaled to zero",
        ),
    ],
)
def test_a_volume_without_a_record_gets_one_from_its_history(
    state: ClusterState, is_used: bool
) -> None:
    (record,) = volume_data.records(state, {}, SINCE)

    assert record.data is (DataState.PRESUMED if is_used else DataState.NEW)
    assert volume_data.with_records(state).volumes["data"].has_held_data is is_used
    assert list(volume_data.records(apply(state, record)[0], {}, SINCE)) == []


def test_a_volume_that_was_assigned_since_the_records_began_has_no_history() -> None:
    state = state_with(replace(PINNED, version=SINCE + 1), {"state": TaskState.LOST})

    (record,) = volume_data.records(state, {}, SINCE)

    assert record.data is DataState.NEW


def test_a_volume_without_a_node_is_new() -> None:
    state = state_with(a_volume())

    assert list(volume_data.records(state, {}, SINCE)) == []
    assert volume_data.with_records(state) == state


def test_a_network_volume_has_held_data_once_any_node_has_mounted_it() -> None:
    state = state_with(a_volume(driver="ceph"))
    assert list(volume_data.records(state, {"w2": VolumeReport()}, SINCE)) == []

    (record,) = volume_data.records(state, {"w2": VolumeReport(mounted=("data.v1",))}, SINCE)
    state, _ = apply(state, record)

    assert state.volumes["data"].has_held_data
    assert list(volume_data.records(state, {"w2": VolumeReport()}, SINCE)) == []


def test_only_its_own_node_can_find_a_volume_and_the_others_have_copies() -> None:
    state = state_with(replace(BOUND, data=DataState.PRESENT))
    own = VolumeReport(missing=("data.v1",), found=("data.v0",))

    (record,) = volume_data.records(
        state, {"w1": own, "w2": VolumeReport(found=("data.v1",))}, SINCE
    )

    assert record.data is DataState.MISSING
    assert record.copies == (VolumeCopy(node="w1", id="v0"), VolumeCopy(node="w2", id="v1"))
    assert list(volume_data.records(apply(state, record)[0], {}, SINCE)) == []


@pytest.mark.parametrize("stale", [{"id": "v0"}, {"node_id": "w2"}, {"data": DataState.NEW}])
def test_a_late_record_is_rejected(stale: dict[str, Any]) -> None:
    record = SetVolumeData(name="data", id="v1", node_id="w1", data=DataState.MISSING)

    _, outcome = apply(state_with(replace(BOUND, data=DataState.PRESENT)), replace(record, **stale))

    assert isinstance(outcome, Rejected)
