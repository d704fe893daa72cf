"""Tests `warren volume` and `--mount` against an in-memory manager."""

import yaml
from warren.model.services import MountSpec
from warren.model.units import Bytes
from warren.model.volumes import MountKind, VolumeSpec

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run


def test_a_volume_is_created_listed_and_removed(warren: Run, manager: InMemoryManager) -> None:
    created = warren("volume", "create", "data", "--uid", "999", "--mode", "0700", "-l", "team=a")
    stored = manager.state.volumes["data"].spec
    again = warren("volume", "create", "data")
    listed = warren("volume", "ls")
    removed = warren("volume", "rm", "data")
    twice = warren("volume", "rm", "data")

    assert created == CliResult(0, "data: created\n", "")
    assert stored == VolumeSpec(name="data", uid=999, mode="0700", labels={"team": "a"})
    assert again == CliResult(
        1, "", "warren: volume data already exists; use warren volume update to change it\n"
    )
    assert listed.out.splitlines() == [
        "NAME  DRIVER  NODE  SIZE  SHARED  SERVICES",
        "data  local   -     -     no      -",
    ]
    assert removed == CliResult(0, "data: removed\n", "")
    assert twice == CliResult(1, "", "warren: volume data not found\n")
    assert manager.state.volumes == {}


def test_options_set_the_mounts_of_a_service(warren: Run, manager: InMemoryManager) -> None:
    warren("volume", "create", "data")
    created = warren(
        *("service", "create", "pg", "pg:1", "--detach"),
        *("--mount", "source=data,target=/data"),
        *("--mount", "type=tmpfs,target=/tmp,size=64MiB"),
        *("--mount", "type=bind,source=/srv/certs,target=/certs,read_only=true"),
    )
    refused = warren("volume", "rm", "data")

    assert created.code == 0, created.err
    assert manager.state.services["pg"].spec.mounts == (
        MountSpec(source="data", target="/data"),
        MountSpec(type=MountKind.TMPFS, target="/tmp", size=Bytes(64 * 2**20)),
        MountSpec(type=MountKind.BIND, source="/srv/certs", target="/certs", read_only=True),
    )
    assert refused == CliResult(1, "", "warren: volume data is used by service pg\n")


def test_an_invalid_mount_is_rejected(warren: Run) -> None:
    unknown = warren("service", "create", "pg", "pg:1", "--mount", "source=data,target=/d")
    wrong = warren("service", "create", "pg", "pg:1", "--mount", "target=/d,tpye=tmpfs")

    assert unknown == CliResult(1, "", "warren: pg.mounts[0].source: volume data not found\n")
    assert wrong == CliResult(
        1, "", "warren: pg.mounts[0].tpye: unknown key (did you mean type?)\n"
    )


def test_releasing_a_volume_reports_where_its_data_remains(
    warren: Run, manager: InMemoryManager
) -> None:
    warren("volume", "create", "data", "--node", "m1")
    identity = manager.state.volumes["data"].id

    released = warren("volume", "release", "data")

    assert released == CliResult(
        0,
        "data: will be assigned to the node of its next task; its data on m1 remains in "
        f"data.{identity}\n",
        "",
    )
    assert manager.state.volumes["data"].node_name == ""


def test_a_volume_is_shown_in_full(warren: Run, manager: InMemoryManager) -> None:
    warren("volume", "create", "data", "--shared")

    shown = yaml.safe_load(warren("volume", "inspect", "data").out)

    assert {key: shown[key] for key in ("name", "driver", "shared", "services", "size")} == {
        "name": "data",
        "driver": "local",
        "shared": True,
        "services": [],
        "size": None,
    }


def test_names_of_volumes_are_completed(warren: Run) -> None:
    warren("volume", "create", "data")

    assert "data" in warren("__complete", "warren", "volume", "rm", "").out.split()
