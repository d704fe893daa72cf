"""Upgrades each release to this checkout under load, with three managers and a worker.

The release builds its own bundle, installs the cluster and deploys the workload with its own
playbooks and Python package.
"""

import hashlib
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

import pytest
from conftest import ROOT, run, wait_until
from support import workload
from support.fleet_cluster import MANAGERS, FleetCluster
from warren.client.waits import wait_service, wait_service_gone
from warren.model import manifest

from tests.fleet import base, fleets
from tests.load.running import Stream, load

FIRST_RELEASE = "c011b27"
"""The first release, which has no routes, jobs or `allow_from`."""
RELEASES = (FIRST_RELEASE, "4087e76")
REQUESTS_PER_SECOND = 20
"""Each stream sends at this rate."""
PACKAGE_ON_HOST = "/opt/warren/venv/lib/python3*/site-packages/warren"


@pytest.fixture
def cluster() -> Iterator[FleetCluster]:
    cluster = FleetCluster(name="upgrade", subnet="10.65.0", workers=("w1",))
    yield cluster
    cluster.fleet("down")


@pytest.mark.parametrize("release", RELEASES)
def test_an_upgrade_loses_no_request_and_restarts_no_task(
    cluster: FleetCluster, release: str, tmp_path: Path
) -> None:
    install(cluster, release, tmp_path)
    cluster.play("bundle.yml")
    tasks, started = running_tasks(cluster), start_times(cluster)
    assert source_digest(cluster, "m1") != checkout_digest()

    with load(streams(cluster, release), fleets.existing(cluster.name).ssh_config) as report:
        cluster.play("upgrade.yml", "--limit", ",".join(MANAGERS))
        with a_task_that_waits_for_the_upgrade_of(cluster, "w1"):
            cluster.play("upgrade.yml")

    print(f"\nupgrade from {release}: {report}")
    assert report.failures == [], report
    assert report.sent > 1000
    assert running_tasks(cluster) == tasks
    assert {source_digest(cluster, host) for host in cluster.hosts} == {checkout_digest()}
    assert [unit for unit, time in start_times(cluster).items() if time == started[unit]] == []
    if release == FIRST_RELEASE:
        cluster.play("site.yml")  # Makes the nodes edge nodes.
        cluster.play("deploy-service.yml", services=workload.manifests(cluster))
    workload.check(cluster)


@contextmanager
def a_task_that_waits_for_the_upgrade_of(cluster: FleetCluster, node: str) -> Iterator[None]:
    """Checks that the node's old agent gets no task with a sidecar, and that its new one does."""
    image = f"{cluster.registry}/hello:1"
    service = {
        "name": "paired",
        "image": image,
        "sidecars": [{"name": "idle", "image": image, "command": ["busybox", "sleep", "9999"]}],
        "placement": {"constraints": [f"node.name == {node}"]},
        "stop_grace_period": "0s",
    }
    with cluster.client() as client:
        client.apply_service(*manifest.parse_service(service))
        reason = "needs an agent upgrade for sidecars"
        wait_until(lambda: reason in client.get_service("paired").status.reason, seconds=30)
        assert [task.node_id for task in client.get_service("paired").tasks] == [""]
    yield
    with cluster.client() as client:
        wait_service(client, "paired", timeout=workload.TIMEOUT)
        client.delete_service("paired")
        wait_service_gone(client, "paired", timeout=workload.TIMEOUT)


def install(cluster: FleetCluster, release: str, directory: Path) -> None:
    old = replace(cluster, checkout=extract(release, directory))
    old.create_hosts({})
    workload.push_images(old)
    cache = base.cache().with_name(f"bundle-{release}")
    old.play("bundle.yml", warren_bundle_releases=["trixie"], warren_bundle_cache=cache)
    old.play("site.yml")
    if release == FIRST_RELEASE:
        workload.deploy(old, [workload.web(old, route=False), workload.store(old)])
    else:
        workload.deploy(old, workload.manifests(old))


def extract(release: str, directory: Path) -> Path:
    archive, checkout = directory / "release.tar", directory / release
    command = ["git", "archive", "--output", archive, release]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    if done.returncode:
        pytest.fail(
            f"This test needs commit {release} ({done.stderr.strip()}). "
            "If the clone is shallow, run `git fetch --unshallow`.",
            pytrace=False,
        )
    checkout.mkdir()
    run("tar", "-xf", str(archive), "-C", str(checkout))
    return checkout


def streams(cluster: FleetCluster, release: str) -> list[Stream]:
    """New and kept connections to the published port, the virtual address and the route."""
    with cluster.client() as client:
        vip = client.get_service("web").service.vip
    addresses = [cluster.address(host) for host in cluster.hosts]
    published = tuple(f"http://{address}:{workload.PUBLISHED}/" for address in addresses)
    new = [
        Stream(urls=published, rate=REQUESTS_PER_SECOND),
        Stream(urls=(f"http://{vip}:8080/",), rate=REQUESTS_PER_SECOND, where="w1"),
    ]
    if release != FIRST_RELEASE:
        edges = tuple(f"http://{address}/" for address in addresses)
        new.append(Stream(urls=edges, rate=REQUESTS_PER_SECOND, host=workload.ROUTE))
    return [*new, *(replace(stream, mode="keep") for stream in new)]


def running_tasks(cluster: FleetCluster) -> set[str]:
    with cluster.client() as client:
        return {task.id for view in client.list_services() for task in view.tasks if task.ready}


def start_times(cluster: FleetCluster) -> dict[tuple[str, str], str]:
    units = [(host, "warren-manager") for host in MANAGERS]
    units += [(host, "warren-worker") for host in cluster.hosts]
    show = "systemctl show -p ActiveEnterTimestampMonotonic --value"
    return {(host, unit): cluster.ssh(host, f"{show} {unit}") for host, unit in units}


def source_digest(cluster: FleetCluster, host: str) -> str:
    """Identifies the installed code, which a version number does not do between releases."""
    files = f"find {PACKAGE_ON_HOST} -name '*.py' | LC_ALL=C sort"
    return cluster.ssh(host, f"{files} | xargs cat | sha256sum").split()[0]


def checkout_digest() -> str:
    files = sorted((ROOT / "agent/warren").rglob("*.py"), key=str)
    return hashlib.sha256(b"".join(file.read_bytes() for file in files)).hexdigest()
