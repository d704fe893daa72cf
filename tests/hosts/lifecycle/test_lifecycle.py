"""Takes real applications through their life cycle, and reads all their data after each step.

The tests share one cluster, which release 0.3.0 installs and this checkout upgrades. Its three
hosts have different versions of containerd, and m1 has a separate mount for its volumes. With
WARREN_KEEP_FLEET=1 the hosts stay after the run, and the next run uses them.

With WARREN_TEST_CONTAINERD, the Debian hosts change to that containerd while their tasks run.
"""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from tests.harness import containerd_releases
from tests.harness.cluster import Cluster
from tests.harness.commands import run
from tests.hosts.support import lifecycle
from tests.hosts.support.lifecycle import Applications, Step
from tests.hosts.support.lifecycle_applications import (
    MARIADB,
    POSTGRES,
    REDIS,
    UPLOADS,
    ComposeProject,
    Manifests,
)
from tests.hosts.support.volume_moves import VOLUMES

RELEASE = "fde201a"
"""Release 0.3.0, whose tasks keep the data of an image's VOLUME in their containers."""
CLUSTER = Cluster(
    name="lifecycle",
    managers=("m1",),
    workers=("w1", "w2"),
    other_releases={"w1": "bookworm", "w2": "foreign"},
)
BEFORE_THE_UPGRADE = "before-the-upgrade"
FIRST_REPLACEMENTS = {
    lifecycle.update: "w1",
    lifecycle.restart: "w2",
    lifecycle.down_and_up: "w2",
    lifecycle.backup_and_restore: "w1",
    lifecycle.drain_with_a_move: "m1",
    lifecycle.reboot: "w1",
    lifecycle.power_cut: "w2",
}
"""The node of each step's own project. A step that affects a whole node is the last one there."""


def old_project(cluster: Cluster, step: Step) -> ComposeProject:
    node = FIRST_REPLACEMENTS[step]
    return ComposeProject(
        cluster=cluster,
        name=f"old-{step.__name__.split('_')[0]}",
        programs=(POSTGRES, UPLOADS),
        node=node,
        spare_node="w1" if node == "m1" else "m1",
    )


def install_release(old: Cluster) -> None:
    old.create_hosts()
    run("tests/harness/images/postgres/build.sh", old.registry, "official")
    run("tests/harness/images/applications/build.sh", old.registry, "mariadb", "redis", "uploads")
    old.ssh("m1", f"echo '/srv/disk {VOLUMES} none bind,nofail' >> /etc/fstab")
    old.ssh("m1", f"mkdir /srv/disk {VOLUMES} && systemctl daemon-reload && mount {VOLUMES}")
    old.play("bundle.yml")
    old.play("site.yml")


def deploy_old_projects(old: Cluster) -> None:
    projects = [old_project(old, step) for step in FIRST_REPLACEMENTS]
    for spare_node in ("m1", "w1"):
        lifecycle.install([each for each in projects if each.spare_node == spare_node])
    lifecycle.write(projects, BEFORE_THE_UPGRADE)


def install_selected_containerd(cluster: Cluster) -> None:
    if version := containerd_releases.selected():
        for host in ("m1", "w1"):
            containerd_releases.install(cluster, host, version)


def check_nodes(cluster: Cluster) -> None:
    """Runs a node check beside the applications, and checks that all nodes are still protected."""
    cluster.warren("node", "check")
    for host in cluster.hosts:
        assert "169.254.0.0/16" in cluster.ssh(host, "nft list table inet warren_protection")


@pytest.fixture(scope="module")
def cluster(warm: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    cluster = replace(CLUSTER, ansible_playbook=warm)
    with cluster.removed_afterward():
        if not cluster.is_kept():
            old = cluster.at_commit(RELEASE, tmp_path_factory.mktemp("release"))
            install_release(old)
            deploy_old_projects(old)
            install_selected_containerd(cluster)
            cluster.play("upgrade.yml")
            cluster.play("site.yml", "--tags=cluster", warren_cluster_protect_nodes=True)
        yield cluster


@pytest.fixture(scope="module")
def applications(cluster: Cluster) -> Applications:
    """Returns the applications of all three ways to deploy, which run side by side."""
    on_w1 = {"cluster": cluster, "node": "w1", "spare_node": "m1"}
    on_w2 = on_w1 | {"node": "w2"}
    stateful = replace(REDIS, mount="/data", slots=2)
    applications = (
        ComposeProject(name="cli", programs=(POSTGRES, MARIADB, REDIS, UPLOADS), **on_w1),
        ComposeProject(name="playbook", programs=(POSTGRES, UPLOADS), by_playbook=True, **on_w2),
        Manifests(name="manifest", programs=(POSTGRES, stateful), **on_w2),
    )
    if not all(each.file.exists() for each in applications):
        lifecycle.install(applications)
    return applications


@pytest.mark.parametrize("step", FIRST_REPLACEMENTS)
def test_data_from_before_the_upgrade_survives_the_first_replacement(
    cluster: Cluster, step: Step
) -> None:
    project = old_project(cluster, step)
    records = lifecycle.write([project], "after-the-upgrade")
    assert [found[0] for found in records.values()] == [
        f"{BEFORE_THE_UPGRADE}@{task}" for task in records
    ]

    lifecycle.perform(step, [project])
    assert project.read() == records

    lifecycle.perform(lifecycle.update, [project])
    assert project.read() == records
    project.remove()


@pytest.mark.parametrize(
    "step",
    [
        lifecycle.update,
        lifecycle.update_one_by_one,
        lifecycle.failed_update,
        lifecycle.stop_and_start,
        lifecycle.restart,
        lifecycle.down_and_up,
        lifecycle.clean_exit_and_up,
        lifecycle.clean_exit_and_restart,
        lifecycle.reboot,
        lifecycle.power_cut,
        lifecycle.reboot_without_the_disk,
        lifecycle.backup_and_restore,
        lifecycle.drain_with_a_move,
    ],
)
def test_all_data_survives(cluster: Cluster, applications: Applications, step: Step) -> None:
    records = lifecycle.write(applications, step.__name__)

    lifecycle.perform(step, applications)
    check_nodes(cluster)

    assert lifecycle.read(applications) == records


def test_an_unmounted_volume_of_a_manifest_is_discarded_with_a_warning(
    cluster: Cluster,
) -> None:
    scratch = Manifests(
        cluster=cluster, name="scratch", programs=(UPLOADS,), node="w1", spare_node="m1"
    )
    lifecycle.install([scratch])
    try:
        lifecycle.write([scratch], "disposable")
        scratch.write_file("second")

        plan = cluster.play("deploy-service.yml", "--check", deploy_src=scratch.file)
        scratch.up()

        assert "/srv/uploads" in plan
        assert (scratch.read(), scratch.volumes()) == ({"scratch-uploads.1": []}, [])
    finally:
        scratch.remove()


def test_new_hosts_serve_nothing_until_the_volumes_are_restored(
    cluster: Cluster, applications: Applications, tmp_path: Path
) -> None:
    records = lifecycle.write(applications, "restore")
    volumes = [view.volume.spec.name for each in applications for view in each.volumes()]
    lifecycle.back_up_volumes(applications, tmp_path)
    cluster.play("backup.yml", warren_backup_dest=tmp_path)
    for host in cluster.hosts:
        cluster.destroy_host(host)
    cluster.boot(*cluster.hosts)
    install_selected_containerd(cluster)

    output = cluster.play("restore.yml", warren_restore_archive=next(tmp_path.glob("*.backup")))

    assert [name for name in volumes if f"volume_name={name}" not in output] == []
    lifecycle.wait_for_missing_data(applications)

    lifecycle.restore_volumes(applications, tmp_path)

    lifecycle.in_parallel(lambda each: each.wait_ready(), applications)
    check_nodes(cluster)
    assert lifecycle.read(applications) == records
