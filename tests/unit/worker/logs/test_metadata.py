"""Tests the metadata that is written next to task logs."""

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from warren.core.assignments import assignment
from warren.model.assignments import Assignment
from warren.model.proxies import ProxySettings
from warren.model.sidecars import Sidecar
from warren.model.tasks import TaskState
from warren.testing.builders import a_node, a_service, a_state, a_task
from warren.worker.logs.metadata import MetadataWriter

TASK = a_task(2, "w1")


def assigned(state: TaskState = TaskState.RUNNING, **spec: Any) -> Assignment:
    cluster = a_state(
        nodes=[a_node("w1", labels={"zone": "north"})],
        services=[a_service(**spec)],
        tasks=[replace(TASK, status=replace(TASK.status, state=state))],
    )
    return assignment.build(cluster).of("w1")


def read(directory: Path) -> Any:
    return json.loads((directory / "metadata.json").read_text())


def test_each_container_has_metadata_without_its_environment(tmp_path: Path) -> None:
    private = {"env": {"TOKEN": "hunter2"}, "args": ("--password=hunter2",)}
    sidecars = (Sidecar(name="tunnel", image="tunnel:1", **private),)  # type: ignore[arg-type]

    MetadataWriter(tmp_path, "w1").assign(assigned(labels={"a": "b"}, sidecars=sidecars, **private))

    expected = {
        "service": "web",
        "stack": "",
        "task": "web.2",
        "task_id": TASK.id,
        "slot": 2,
        "revision": 1,
        "container": "web",
        "image": "registry.example/web:1",
        "node": "w1",
        "labels": {"a": "b"},
        "node_labels": {"zone": "north"},
    }
    assert read(tmp_path / TASK.id) == expected
    assert read(tmp_path / TASK.id / "sidecars/tunnel") == expected | {
        "container": "tunnel",
        "image": "tunnel:1",
    }


def test_a_proxy_has_metadata_without_an_image(tmp_path: Path) -> None:
    MetadataWriter(tmp_path, "w1").assign(assigned(proxy=ProxySettings()))

    metadata = read(tmp_path / TASK.id / "sidecars/proxy")
    assert (metadata["container"], metadata["image"]) == ("proxy", "")


def test_the_file_is_replaced_only_when_labels_change(tmp_path: Path) -> None:
    writer, path = MetadataWriter(tmp_path, "w1"), tmp_path / TASK.id / "metadata.json"
    writer.assign(assigned())
    path.write_text("untouched")

    writer.assign(assigned(replicas=5))
    same = path.read_text()
    writer.assign(assigned(labels={"team": "search"}))

    assert (same, read(path.parent)["labels"]) == ("untouched", {"team": "search"})


def test_an_ended_task_gets_no_directory(tmp_path: Path) -> None:
    MetadataWriter(tmp_path, "w1").assign(assigned(TaskState.LOST))

    assert list(tmp_path.iterdir()) == []


def test_a_failure_is_logged_once_and_retried(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    writer = MetadataWriter(tmp_path, "w1")
    (tmp_path / TASK.id).touch()

    writer.assign(assigned())
    writer.assign(assigned())
    (tmp_path / TASK.id).unlink()
    writer.assign(assigned())

    assert len(caplog.messages) == 1
    assert read(tmp_path / TASK.id)["task"] == "web.2"
