"""Tests the warning for a change of mounts that leaves a volume's data behind."""

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
import yaml
from warren.core.volumes import left_volumes
from warren.model import manifest
from warren.model.volumes import DataState, Volume, VolumeSpec
from warren.testing.builders import at

from tests.unit.cli.command import CliResult, Run
from tests.unit.manager.manager_kit import a_cluster_state

Apply = Callable[..., CliResult]
DATA = {"source": "data", "target": "/data"}
PER_SLOT = {**DATA, "per_slot": True}
LEFT = "db: the data in volume data is left behind, and /data starts empty"
SHIFTED = (
    "db: the data in volume data appears in /data/pg instead of /data, so the service may not "
    "find it"
)
SLOT_WARNING = f"{LEFT} on volume data-1. Warren does not copy files between mounts"


def warnings(before: dict[str, Any], after: dict[str, Any]) -> list[str]:
    """Returns the warnings without their hint. Only the volume `fresh` has never been used."""
    volumes = {
        name: Volume(
            spec=VolumeSpec(name=name),
            id=name,
            version=1,
            created_at=at(0),
            updated_at=at(0),
            node_id="w1",
            data=DataState.NEW if name == "fresh" else DataState.PRESENT,
        )
        for name in ("data", "other", "fresh", "slots-1", "slots-2")
    }
    state = replace(a_cluster_state(), volumes=volumes)
    common = {"name": "db", "image": "db:1", "stateful": True}
    old, new = (manifest.parse_service({**common, **each})[0] for each in (before, after))
    return [line.partition(". ")[0] for line in left_volumes.warnings(state, old, new)]


@pytest.mark.parametrize(
    ("mounts", "expected"),
    [
        ([PER_SLOT], [f"{LEFT} on volume data-1"]),
        ([{**DATA, "source": "fresh"}], [f"{LEFT} on volume fresh"]),
        ([{**DATA, "source": "fresh"}, {**DATA, "target": "/old"}], [f"{LEFT} on volume fresh"]),
        ([{"type": "tmpfs", "target": "/data"}], [f"{LEFT} on a tmpfs"]),
        ([], [f"{LEFT} without it"]),
        ([{**DATA, "target": "/data/pg"}], [SHIFTED]),
        (
            [{"type": "bind", "source": "/srv", "target": "/data"}],
            [
                "db: the data in volume data is left behind, and /data uses the host path /srv, "
                "which may be empty"
            ],
        ),
        (
            [DATA, {"source": "fresh", "target": "/data/pg"}],
            [
                "db: any data in volume data at /data/pg is hidden, and /data/pg starts empty on "
                "volume fresh"
            ],
        ),
        ([{**DATA, "read_only": True}], []),
        ([{**DATA, "target": "/var/data"}], []),
        ([{**DATA, "source": "other"}], []),
        ([DATA, {"source": "fresh", "target": "/database"}], []),
        ([DATA, {"type": "tmpfs", "target": "/data/tmp"}], []),
    ],
)
def test_a_changed_mount_of_a_volume_with_data(
    mounts: list[dict[str, Any]], expected: list[str]
) -> None:
    assert warnings({"mounts": [DATA]}, {"mounts": mounts}) == expected


def test_a_volume_without_data_leaves_nothing_behind() -> None:
    assert warnings({"mounts": [{**DATA, "source": "fresh"}]}, {"mounts": [PER_SLOT]}) == []


def test_turning_per_slot_off_names_the_volumes_of_all_slots() -> None:
    before = {"mounts": [{**PER_SLOT, "source": "slots"}], "replicas": 0}

    found = warnings(before, {"mounts": [{**DATA, "source": "fresh"}]})

    assert found == [
        "db: the data in volumes slots-1, slots-2 is left behind, and /data starts empty on "
        "volume fresh"
    ]


def test_a_slot_s_own_volume_can_become_per_slot() -> None:
    before = {"mounts": [{**DATA, "source": "slots-1"}]}

    assert warnings(before, {"mounts": [{**PER_SLOT, "source": "slots"}]}) == []


def test_scaling_leaves_nothing_behind() -> None:
    mounts = [{**PER_SLOT, "source": "slots"}]

    assert warnings({"mounts": mounts, "replicas": 2}, {"mounts": mounts, "replicas": 1}) == []


def test_a_host_path_that_is_replaced_by_a_new_volume() -> None:
    bind = {"type": "bind", "source": "/srv", "target": "/data"}

    assert warnings({"mounts": [bind]}, {"mounts": [{**DATA, "source": "fresh"}]}) == [
        "db: the data in the host path /srv is left behind, and /data starts empty on volume fresh"
    ]
    assert warnings({"mounts": [bind]}, {"mounts": []}) == []


def test_a_sidecar_s_mounts_count_while_it_exists() -> None:
    sidecar = {"name": "log", "image": "log:1"}
    before = {"sidecars": [{**sidecar, "mounts": [DATA]}]}

    assert warnings(before, {"sidecars": [{**sidecar, "mounts": [PER_SLOT]}]}) == [
        f"{LEFT} on volume data-1".replace("db: ", "db: in sidecar log, ")
    ]
    assert warnings(before, {}) == []


@pytest.fixture
def apply(warren: Run, tmp_path: Path) -> Apply:
    """Returns a function that applies the stateful service db with one mount."""

    def run(mount: dict[str, Any], *flags: str) -> CliResult:
        service = {"image": "db:1", "stateful": True, "mounts": [mount]}
        declared = {"services": {"db": {**service, "update": {"monitor": "0s"}}}}
        (tmp_path / "db.yml").write_text(yaml.safe_dump({**declared, "volumes": {"data": {}}}))
        return warren("apply", "-f", str(tmp_path / "db.yml"), *flags)

    return run


@pytest.mark.parametrize("flags", [("--detach",), ("--dry-run",), ("--detach", "-o", "json")])
def test_an_apply_warns(apply: Apply, flags: tuple[str, ...]) -> None:
    apply(DATA)

    changed = apply(PER_SLOT, *flags)

    assert f"{SLOT_WARNING}\n" in changed.err


def test_a_repeated_apply_does_not_warn(apply: Apply) -> None:
    apply(DATA)

    apply(PER_SLOT, "--detach")

    again = apply(PER_SLOT, "--detach")

    assert "left behind" not in again.err


def test_a_rollback_warns(warren: Run, apply: Apply) -> None:
    apply({"type": "tmpfs", "target": "/data"})
    apply(DATA)

    planned = warren("rollout", "rollback", "db", "--dry-run")
    started = warren("rollout", "rollback", "db", "--detach")

    assert f"{LEFT} on a tmpfs" in planned.err
    assert f"{LEFT} on a tmpfs" in started.err
