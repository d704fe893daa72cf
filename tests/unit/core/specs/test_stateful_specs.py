"""Tests the validation of stateful services, per-slot mounts and placeholders."""

from dataclasses import replace
from typing import Any

import pytest
from warren.core.plans import services
from warren.model import manifest
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.state.cluster import ClusterState
from warren.testing.builders import a_mount, a_node, a_service, a_state, a_volume

MOUNT = {"source": "data", "target": "/data", "per_slot": True}
DB = {"name": "db", "image": "db:1", "stateful": True, "mounts": [MOUNT]}
TWO_TASKS = "runs two tasks in a slot at the same time, but its volume allows only one: use rolling"


def check(values: dict[str, Any], state: ClusterState | None = None) -> None:
    spec, _ = manifest.parse_service(DB | values)
    services.check(spec, state or a_state(nodes=[a_node()]))


@pytest.mark.parametrize(
    ("values", "message"),
    [
        ({"update": {"strategy": "blue_green"}}, f"db.update.strategy: blue_green {TWO_TASKS}"),
        (
            {"update": {"strategy": "canary", "steps": [{"weight": 10}]}},
            f"db.update.strategy: canary {TWO_TASKS}",
        ),
        ({"mode": "global"}, "db.mounts[0].per_slot: is only valid in replicated mode: the slots"),
        ({"mode": "job", "mounts": []}, "db.stateful: is only valid in replicated mode: the slots"),
        (
            {"mode": "global", "mounts": [], "stateful": False, "slot_order": "ordered"},
            "db.slot_order: is only valid in replicated mode",
        ),
        ({"stateful": False}, "db.mounts[0].per_slot: requires a stateful service: set stateful"),
        (
            {"replicas": 3, "update": {"min_healthy": "100%"}},
            "db.update.min_healthy: 100% of 3 allows no task to stop",
        ),
        ({"mounts": [MOUNT | {"type": "bind"}]}, "db.mounts[0].per_slot: is only valid for type"),
        ({"mounts": [MOUNT | {"source": "Data"}]}, "db.mounts[0].source: 'Data' is not the start"),
        ({"mounts": [MOUNT | {"source": "d" * 58}]}, "db.mounts[0].source: 'ddd"),
        (
            {"mounts": [{"source": "data-{{.Task.Slot}}", "target": "/data"}]},
            "db.mounts[0].source: cannot have placeholders: for a volume in each slot, set",
        ),
        (
            {"mounts": [{"source": "data", "target": "/data", "uid": 1}]},
            "db.mounts[0].uid: is only valid with per_slot",
        ),
        (
            {"mounts": [MOUNT | {"uid": 1}, MOUNT | {"target": "/other", "uid": 2}]},
            "db.mounts[0]: another mount of data has a different uid, gid or mode",
        ),
        (
            {"mounts": [MOUNT, {"source": "data-2", "target": "/other"}]},
            "db.mounts[0].source: the volumes data-<slot> cannot also be written",
        ),
        (
            {"placeholders": True, "env": {"ID": "$(warren_slot)"}},
            "db.env.ID: $(warren_slot) is not a placeholder; valid placeholders are $(WARREN_SLOT)",
        ),
        (
            {
                "placeholders": True,
                "sidecars": [{"name": "a", "image": "a", "args": ["$(WARREN_X)"]}],
            },
            "db.sidecars[0].args[0]: $(WARREN_X) is not a placeholder",
        ),
        (
            {"hostname": "db$(WARREN_SLOT)"},
            "db.hostname: 'db$(WARREN_SLOT)' has a placeholder: set placeholders to true",
        ),
        (
            {"placeholders": True, "hostname": "$(WARREN_TASK)"},
            "db.hostname: '$(WARREN_TASK)' may have only the placeholders $(WARREN_SLOT), ",
        ),
        ({"placeholders": True, "hostname": "a" * 60 + "$(WARREN_SLOT)"}, "db.hostname: 'aaa"),
        ({"placeholders": True, "hostname": "db.$(WARREN_SLOT)"}, "db.hostname: 'db.$(WARREN_"),
    ],
)
def test_an_invalid_spec_is_refused_with_its_path(values: dict[str, Any], message: str) -> None:
    with pytest.raises(InvalidInput) as error:
        check(values)

    assert str(error.value).startswith(message)


def test_an_override_cannot_start_the_new_task_first() -> None:
    spec, _ = manifest.parse_service(DB)

    with pytest.raises(InvalidInput, match=r"^db\.update_override\.order: must be stop_first"):
        services.split_override(spec, spec, {"order": "start_first"})


@pytest.mark.parametrize(
    ("theirs", "ours", "message"),
    [
        (a_mount(per_slot=True), MOUNT, "service web already writes to the volumes data-<slot>"),
        (a_mount("data-7"), MOUNT, "volume data-7 would belong to a slot, but service web writes"),
        (
            a_mount(per_slot=True),
            {"source": "data-7", "target": "/data"},
            "volume data-7 is not shared, and service web already writes to it",
        ),
    ],
)
def test_two_services_cannot_write_to_the_volume_of_a_slot(
    theirs: Any, ours: dict[str, Any], message: str
) -> None:
    other = a_service(stateful=True, mounts=(theirs,))
    state = a_state(services=[other], volumes=[a_volume("data-7")])

    with pytest.raises(FailedPrecondition, match=message):
        check({"mounts": [ours]}, state)
    check({"mounts": [ours | {"read_only": True}]}, state)


def test_a_slot_cannot_return_while_its_volume_is_being_removed() -> None:
    state = a_state(volumes=[replace(a_volume("data-2"), removing=True)])

    check({"replicas": 1}, state)
    with pytest.raises(FailedPrecondition, match="volume data-2 is being removed"):
        check({"replicas": 2}, state)
