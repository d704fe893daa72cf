"""Takes PostgreSQL through its life cycle. tests/hosts/lifecycle has more programs and steps."""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from tests.harness.commands import run
from tests.harness.shared import CLUSTER, REGISTRY
from tests.hosts.support import lifecycle
from tests.hosts.support.lifecycle import Applications, Step
from tests.hosts.support.lifecycle_applications import POSTGRES, ComposeProject


@pytest.fixture(scope="module")
def applications(warm: Path) -> Iterator[Applications]:
    cluster = replace(CLUSTER, ansible_playbook=warm)
    project = ComposeProject(
        cluster=cluster, name="lifecycle", programs=(POSTGRES,), node="w1", spare_node="m3"
    )
    run("tests/harness/images/postgres/build.sh", REGISTRY, "official")
    lifecycle.install([project])
    yield [project]
    project.remove()


@pytest.mark.parametrize(
    "step",
    [
        lifecycle.update,
        lifecycle.failed_update,
        lifecycle.restart,
        lifecycle.down_and_up,
        lifecycle.clean_exit_and_up,
        lifecycle.reboot,
        lifecycle.backup_and_restore,
        lifecycle.drain_with_a_move,
    ],
)
def test_a_database_below_its_mount_survives(applications: Applications, step: Step) -> None:
    records = lifecycle.write(applications, step.__name__)

    lifecycle.perform(step, applications)

    assert lifecycle.read(applications) == records
