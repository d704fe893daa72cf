"""Tests how the CLI reports services whose tasks have run to completion."""

import json

from warren.model.services import RestartCondition, RestartPolicy, ServiceSpec
from warren.model.tasks import TaskState

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import Run

MIGRATE = ServiceSpec(
    name="migrate",
    image="shop:1",
    replicas=2,
    restart=RestartPolicy(condition=RestartCondition.NONE),
)


def complete(manager: InMemoryManager, *names: str) -> None:
    for name in names:
        manager.change_task(name, state=TaskState.COMPLETE, exit_code=0, message="exit code 0")


def test_redeploying_a_completed_service_changes_nothing(
    warren: Run, manager: InMemoryManager
) -> None:
    manager.put(MIGRATE)
    complete(manager, "migrate.1", "migrate.2")

    ran = warren("service", "scale", "migrate=2")

    assert (ran.code, ran.out) == (0, "migrate: unchanged, revision 1, 2 tasks complete\n")
    assert ran.err == "migrate: 2 tasks complete\n"


def test_lists_show_completed_services(warren: Run, manager: InMemoryManager) -> None:
    manager.put(MIGRATE)
    complete(manager, "migrate.1")
    some = warren("service", "ls").out.splitlines()[1].split()
    complete(manager, "migrate.2")

    every = warren("service", "ls").out.splitlines()[1].split()
    status = json.loads(warren("service", "inspect", "migrate", "-o", "json").out)["status"]
    tasks = warren("service", "ps", "migrate").out

    assert (some[2], some[-1], every[2], every[-1]) == ("1/2", "running", "0/2", "complete")
    assert (status["complete"], status["converged"]) == (2, True)
    assert (tasks.count(" complete "), tasks.count("exit code 0")) == (4, 2)
