"""Tests that a service never starts without its data or repeats finished work without a warning."""

from typing import Any

import pytest
import yaml
from warren.swarm import clusters, importer
from warren.swarm.importer import ImportResult

from tests.unit.swarm import answers, pages

DATA = {"Type": "volume", "Source": "data", "Target": "/data"}


def imported(
    *tasks: tuple[str, str], mount: dict[str, Any] = DATA, down: str = "", **spec: Any
) -> ImportResult:
    """Imports the service `a_db`. Its tasks are given as (host, state) pairs, oldest first."""
    swarm = answers.swarm()
    swarm["services"] = [answers.service("a_db", "a", {"Image": "db:1", "Mounts": [mount]}, **spec)]
    swarm["tasks"] = [answers.task("a_db", slot, *task) for slot, task in enumerate(tasks, 1)]
    for node in swarm["nodes"]:
        if node["Description"]["Hostname"] == down:
            node["Status"]["State"] = "down"
    return importer.convert_swarm(clusters.parse(swarm), "/out")


def with_options(**options: str) -> dict[str, Any]:
    return DATA | {"VolumeOptions": {"DriverConfig": {"Options": options}}}


def constrained(*constraints: str, **more: Any) -> dict[str, Any]:
    return {"Placement": {"Constraints": list(constraints), **more}}


def service_of(found: ImportResult) -> dict[str, Any]:
    (service,) = yaml.safe_load(found.files["a/services.yml"])["services"]
    return dict(service)


@pytest.mark.parametrize(
    "tasks",
    [
        [("w1", "starting")],
        [("w1", "failed")],
        [("w2", "failed"), ("w1", "shutdown")],
        [("w1", "running"), ("w2", "failed")],
    ],
)
def test_data_is_copied_from_the_current_task_or_else_the_newest(
    tasks: list[tuple[str, str]],
) -> None:
    found = imported(*tasks)

    assert found.made["a"].undecided == ()
    assert "from=root@10.0.0.21\n" in found.files["volumes.md"].decode()
    assert "(volumes.md#data)" in found.files["PLAN.md"].decode()


def test_a_constraint_shows_the_host_of_a_service_without_tasks() -> None:
    found = imported(template=constrained("node.labels.disk == ssd"))

    assert found.made["a"].undecided == ()
    assert "| data | data | a | local | w1 | ? | w1 |" in found.files["volumes.md"].decode()


def test_a_volume_stays_with_the_host_of_its_constraint_when_that_is_down() -> None:
    found = imported(("w1", "shutdown"), down="w1", template=constrained("node.hostname == w1"))

    assert found.made["a"].undecided == ("a-db",)
    assert yaml.safe_load(found.files["a/volumes.yml"])["volumes"][0]["node"] == "w1"


RUNS = ("w1", "running")
TWO = {"Replicated": {"Replicas": 2}}


@pytest.mark.parametrize(
    ("tasks", "options", "warning"),
    [
        ([], {}, "no task indicates which host has the data of data"),
        ([], {"mount": with_options(o="bind", device="/srv/a")}, "has the data in /srv/a"),
        ([RUNS, ("w2", "running")], {"Mode": TWO}, "w1, w2 each have their own data in data"),
        ([("w1", "shutdown")], {"down": "w1"}, "is on w1, which is not ready"),
        ([RUNS], {"template": constrained("node.labels.a == b")}, "0 meet its constraints"),
        (
            [RUNS],
            {"Mode": TWO, "template": constrained(MaxReplicas=1)},
            "Warren keeps data on a single host",
        ),
        (
            [RUNS],
            {"mount": with_options(type="cifs", device="//a/b")},
            "does not support volumes of type cifs",
        ),
        (
            [RUNS],
            {"mount": with_options(type="xfs", device="/dev/b")},
            "does not support volumes of type xfs",
        ),
        ([RUNS], {"mount": DATA | {"Type": "bind", "Source": "/home/a"}}, "a home directory"),
        ([RUNS], {"mount": with_options(o="bind", device="/root/a")}, "a home directory"),
        (
            [("w1", "complete")],
            {"template": {"RestartPolicy": {"Condition": "none"}}},
            "its tasks have completed, and would run again",
        ),
    ],
)
def test_a_service_at_risk_is_undecided_with_a_warning_in_its_step(
    tasks: list[tuple[str, str]], options: dict[str, Any], warning: str
) -> None:
    found = imported(*tasks, **options)

    step = pages.steps(found.files["PLAN.md"].decode())[found.step_of(found.stacks[0]) - 1]
    assert found.made["a"].undecided == ("a-db",)
    assert warning in step


@pytest.mark.parametrize(
    "mount",
    [
        with_options(type="none", o="bind", device="/srv/db"),
        with_options(o="rw,bind", device="/srv/db/"),
        {"Type": "bind", "Source": "/srv/db", "Target": "/data"},
    ],
)
def test_data_in_a_host_path_ties_the_service_to_that_host(mount: dict[str, Any]) -> None:
    found = imported(RUNS, mount=mount)

    assert service_of(found)["placement"] == {"constraints": ["node.name == w1"]}
    assert service_of(found)["mounts"] == [{"type": "bind", "source": "/srv/db", "target": "/data"}]
    assert [step.node.name for step in found.steps if step.stopped and step.resumed] == ["w1"]


@pytest.mark.parametrize(("source", "read_only"), [("/etc/ssl/certs", False), ("/usr/share", True)])
def test_other_host_paths_tie_it_to_no_host(source: str, read_only: bool) -> None:
    mount = {"Type": "bind", "Source": source, "Target": "/a", "ReadOnly": read_only}

    assert "placement" not in service_of(imported(RUNS, mount=mount))


def test_a_stack_with_an_nfs_volume_stops_in_the_swarm_before_it_starts_in_warren() -> None:
    found = imported(RUNS, mount=with_options(type="nfs", o="addr=10.0.0.5", device=":/a"))

    step = pages.steps(found.files["PLAN.md"].decode())[0]
    assert step.index("a_db=0") < step.index("warren apply -f a ")


@pytest.mark.parametrize(
    ("restart", "limit"),
    [
        ({}, {}),
        ({"Condition": "none"}, {"backoff_limit": 0}),
        ({"MaxAttempts": 2}, {"backoff_limit": 10}),
    ],
)
def test_a_job_keeps_its_counts(restart: dict[str, Any], limit: dict[str, int]) -> None:
    mode = {"ReplicatedJob": {"MaxConcurrent": 2, "TotalCompletions": 5}}

    found = imported(RUNS, Mode=mode, template={"RestartPolicy": restart})

    assert service_of(found)["job"] == {"completions": 5, "parallelism": 2, **limit}
    assert "has not completed" in found.made["a"].notes[0].text
