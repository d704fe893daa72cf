"""Changes the sandbox image, the CNI plugins and containerd's version under a running task.

The tests share one host and run in order. With WARREN_KEEP_FLEET=1 it stays after the run.
"""

import shutil
from collections.abc import Iterator
from datetime import timedelta
from pathlib import Path

import pytest
from warren.client.client import Client
from warren.client.readiness import node_readiness
from warren.client.waits import wait_service
from warren.model.conditions import ConditionState
from warren.model.rollouts import UpdateOrder, UpdatePolicy
from warren.model.services import Port, ServiceSpec

from tests.contract.support import images
from tests.harness import containerd_releases, debs
from tests.harness.cluster import Cluster
from tests.harness.commands import changed_hosts, run
from tests.harness.waiting import wait_until

HOST = "m1"
OWN = "warren.local/pause:1"
CTR = "ctr --namespace k8s.io"
PATIENCE = timedelta(minutes=3)


@pytest.fixture(scope="module")
def cluster(warm: Path) -> Iterator[Cluster]:
    cluster = Cluster(name="containerd", managers=(HOST,), debian_only=True, ansible_playbook=warm)
    with cluster.installed():
        yield cluster


@pytest.fixture
def client(cluster: Cluster) -> Iterator[Client]:
    with cluster.client() as client:
        yield client


def apply(cluster: Cluster, client: Client, version: str) -> None:
    spec = ServiceSpec(
        name="web",
        image=f"{cluster.registry}/hello:1",
        env={"VERSION": version},
        ports=(Port(target=8080),),
        update=UpdatePolicy(order=UpdateOrder.STOP_FIRST),
    )
    client.apply_service(spec, ("image", "env", "ports", "update"))


def deploy(cluster: Cluster, client: Client, version: str) -> None:
    node_readiness.wait_ready(client, HOST, timeout=PATIENCE, conditions=True)
    apply(cluster, client, version)
    wait_service(client, "web", timeout=PATIENCE)


def process(cluster: Cluster) -> str:
    """Returns the ID of the task's server, after a request to it by the service's name."""
    assert cluster.in_task("web", "/bin/busybox wget -qO- http://web:8080/")
    return cluster.ssh(HOST, "pgrep --oldest --full '[b]usybox httpd'")


def configure_without_bundle(cluster: Cluster, *options: str, **variables: str) -> int:
    output = cluster.play(
        "site.yml", "--tags", "containerd", *options, warren_bundle="", **variables
    )
    return changed_hosts(output)[HOST]


def failure(client: Client) -> str:
    conditions = client.get_node(HOST).node.conditions
    return "; ".join(each.summary for each in conditions if each.state is ConditionState.FAILING)


def test_a_node_changes_from_a_pulled_image_to_its_own_while_a_task_runs(
    cluster: Cluster, client: Client, tmp_path: Path
) -> None:
    pulled = f"{cluster.registry}/pause:3.9"
    images.write_pause(tmp_path / "pause.tar")  # containerd would merge it with an equal image.
    archive = f"docker-archive:{tmp_path}/pause.tar"
    run("skopeo", "copy", "--quiet", "--dest-tls-verify=false", archive, f"docker://{pulled}")
    configure_without_bundle(cluster, warren_containerd_sandbox_image=pulled)
    cluster.ssh(HOST, f"{CTR} images rm --sync {OWN}")
    deploy(cluster, client, "pulled")
    assert pulled in cluster.ssh(HOST, f"{CTR} containers ls")
    before = process(cluster)
    # The host has no mirror from which the role could install the package.
    shutil.copy(next(debs.fetched("catatonit").glob("catatonit*")), cluster.root(HOST) / "c.deb")
    cluster.ssh(HOST, "dpkg --install /c.deb")

    assert configure_without_bundle(cluster, "--check") > 0
    assert OWN not in cluster.ssh(HOST, f"{CTR} images ls")
    assert configure_without_bundle(cluster) > 0
    assert configure_without_bundle(cluster) == 0
    cluster.warren("node", "prune", HOST)

    assert process(cluster) == before
    assert {OWN, pulled} <= set(cluster.ssh(HOST, f"{CTR} images ls --quiet").split())
    deploy(cluster, client, "own")
    assert OWN in cluster.ssh(HOST, f"{CTR} containers ls")


def test_a_node_without_a_cni_plugin_keeps_its_task_until_it_can_start_the_next(
    cluster: Cluster, client: Client
) -> None:
    deploy(cluster, client, "before")
    before = process(cluster)

    cluster.ssh(HOST, "mv /usr/lib/cni/ptp /opt")
    try:
        wait_until(lambda: failure(client), seconds=60)
        assert failure(client).startswith(
            "runtime is failing: cannot create a sandbox: the CNI plugin ptp is not in /usr/lib/cni"
        )
        apply(cluster, client, "after")
        wait_until(
            lambda: "failing container runtime" in cluster.warren("rollout", "status", "web"),
            seconds=60,
        )
        assert process(cluster) == before
    finally:
        cluster.ssh(HOST, "mv /opt/ptp /usr/lib/cni")

    wait_service(client, "web", timeout=PATIENCE)
    assert (failure(client), process(cluster) != before) == ("", True)


def test_tasks_keep_running_and_start_after_an_upgrade_to_the_newest_containerd(
    cluster: Cluster, client: Client
) -> None:
    deploy(cluster, client, "old containerd")
    before = process(cluster)

    containerd_releases.install(cluster, HOST, containerd_releases.NEWEST)
    node_readiness.wait_ready(client, HOST, timeout=PATIENCE, conditions=True)

    assert process(cluster) == before
    deploy(cluster, client, "new containerd")
    assert process(cluster) != before
    cluster.play("site.yml")
    assert changed_hosts(cluster.play("site.yml"))[HOST] == 0
