"""Tests reading CDI specs. /dev/null and /dev/zero stand in for devices."""

import json
import os
from pathlib import Path
from typing import Any

import pytest
from warren.drivers.runtime import cdi
from warren.model.cdi import CdiDevice, CdiSpecs, ContainerEdits, DeviceMount, DeviceNode, Hook

SPEC = """\
---
cdiVersion: 0.7.0
kind: nvidia.com/gpu
devices:
  - name: 1:0
    containerEdits:
      deviceNodes:
        - {path: /dev/nvidia1, hostPath: /dev/zero}
        - {path: /dev/cap, type: c, major: 120, minor: 7, fileMode: 0640, permissions: r, gid: 44}
      hooks: null
containerEdits:
  env: [NVIDIA_VISIBLE_DEVICES=void]
  additionalGids: [44]
  mounts:
    - {hostPath: /bin/sh, containerPath: /usr/bin/nvidia-smi, options: [ro, bind]}
  hooks:
    - {hookName: createContainer, path: /bin/sh, args: [sh, -c, "true"], timeout: 5}
"""


def a_spec(*names: str, source: str = "/dev/null", **edits: Any) -> str:
    edits = {"deviceNodes": [{"path": source}], **edits}
    devices = [{"name": name, "containerEdits": edits} for name in names]
    return json.dumps({"cdiVersion": "0.5.0", "kind": "example.com/card", "devices": devices})


def test_every_kind_of_edit_is_read(tmp_path: Path) -> None:
    (tmp_path / "nvidia.yaml").write_text(SPEC)

    found = cdi.read_specs([tmp_path])

    nodes = (
        DeviceNode(path="/dev/nvidia1", type="c", major=1, minor=5),
        DeviceNode(
            path="/dev/cap", type="c", major=120, minor=7, mode=0o640, permissions="r", gid=44
        ),
    )
    hook = Hook(
        stage="createContainer", path="/bin/sh", args=("sh", "-c", "true"), timeout_seconds=5
    )
    common = ContainerEdits(
        env=("NVIDIA_VISIBLE_DEVICES=void",),
        groups=(44,),
        mounts=(
            DeviceMount(source="/bin/sh", target="/usr/bin/nvidia-smi", options=("ro", "bind")),
        ),
        hooks=(hook,),
    )
    device = CdiDevice(
        kind="nvidia.com/gpu", name="1:0", edits=ContainerEdits(nodes=nodes), common=common
    )
    assert found == CdiSpecs(devices=(device,))


def test_missing_directories_and_other_files_are_ignored(tmp_path: Path) -> None:
    (tmp_path / "nvidia.yaml.tmp").write_text("{")

    assert cdi.read_specs([tmp_path / "missing", tmp_path]) == CdiSpecs()


def test_a_later_directory_replaces_an_entry_and_the_same_one_may_not(tmp_path: Path) -> None:
    (tmp_path / "run").mkdir()
    (tmp_path / "a.json").write_text(a_spec("0", "1"))
    (tmp_path / "b.json").write_text(a_spec("1", source="/dev/full"))
    (tmp_path / "run/a.json").write_text(a_spec("0", source="/dev/zero"))

    found = cdi.read_specs([tmp_path, tmp_path / "run"])

    assert [each.edits.nodes[0].path for each in found.devices] == ["/dev/zero", "/dev/null"]
    assert found.problems == (
        f"CDI spec {tmp_path}/b.json: repeats devices of a.json, which apply",
    )


@pytest.mark.parametrize(
    ("name", "content", "problem"),
    [
        ("a.json", "{\n]", "invalid JSON in line 2"),
        ("a.json", "\udcff", "invalid JSON"),
        ("a.yaml", "a: 1\n b: [", "invalid YAML in line 2"),
        ("a.yaml", "\0", "invalid YAML"),
        ("a.json", "[" * 100_000, "invalid JSON"),
        ("a.yaml", "", "the file is not a mapping"),
        ("a.yaml", "devices: []", "kind is missing"),
        ("a.yaml", "kind: gpu", "'gpu' is not a CDI device kind, such as nvidia.com/gpu"),
        ("a.yaml", "kind: a/b", "it must list 1 to 1000 devices"),
        ("a.json", a_spec("\ud800"), r"'\ud800' is not a valid device name"),
        ("a.yaml", "{kind: a/b, devices: 3}", "devices is not a list"),
        ("a.yaml", "{kind: a/b, devices: [{}]}", "name is missing"),
        ("a.json", a_spec("1", source="/dev/no"), "/dev/no does not exist: regenerate the spec"),
        ("a.json", a_spec("1", source="/bin/sh"), "/bin/sh is not a device"),
        ("a.json", a_spec("1", env=["A"]), "an entry of env is not NAME=value"),
        ("a.json", a_spec("1", additionalGids=["video"]), "additionalGids is not a number"),
        (
            "a.json",
            a_spec("1", mounts=[{"hostPath": "/lib/cuda.so.535", "containerPath": "/lib/a"}]),
            "/lib/cuda.so.535 does not exist: regenerate the spec",
        ),
        (
            "a.json",
            a_spec("1", netDevices=[{"name": "eth1"}]),
            "Warren does not support the container edit netDevices",
        ),
    ],
    ids=lambda value: ascii(value)[:30],
)
def test_a_broken_spec_is_reported_and_affects_no_other(
    tmp_path: Path, name: str, content: str, problem: str
) -> None:
    (tmp_path / name).write_bytes(content.encode(errors="surrogateescape"))
    (tmp_path / "good.json").write_text(a_spec("0"))

    found = cdi.read_specs([tmp_path])

    assert found.problems == (f"CDI spec {tmp_path / name}: {problem}",)
    assert [each.name for each in found.devices] == ["0"]


def test_a_pipe_is_not_opened(tmp_path: Path) -> None:
    os.mkfifo(tmp_path / "a.json")

    assert cdi.read_specs([tmp_path]).problems == (
        f"CDI spec {tmp_path}/a.json: not a regular file of at most 4 MiB",
    )
