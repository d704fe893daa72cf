"""Takes PostgreSQL through its life cycle. molecule/lifecycle has more programs and more steps."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from conftest import FLEET, INVENTORY, REGISTRY, run
from support import lifecycle
from support.fleet_cluster import FleetCluster
from support.lifecycle import Applications, Step
from support.lifecycle_applications import POSTGRES, ComposeProject


@pytest.fixture(scope="module")
def applications(warm: Path) -> Iterator[Applications]:
    cluster = FleetCluster(
        name=FLEET, subnet="10.78.0", existing_inventory=INVENTORY, ansible_playbook=warm
    )
    project = ComposeProject(
        cluster=cluster, name="lifecycle", programs=(POSTGRES,), node="w1", spare_node="m3"
    )
    run("tests/postgres/build.sh", REGISTRY, "official")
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
