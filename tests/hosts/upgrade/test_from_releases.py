"""Upgrades each release to this checkout under load, with three managers and a worker.

The release builds its own bundle, installs the cluster and deploys the workload with its own
playbooks and Python package.
"""

import hashlib
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest
from warren.client.client import Client
from warren.client.restarts import restart
from warren.client.waits import wait_service, wait_service_gone
from warren.model import manifest
from warren.model.errors import WarrenError

from tests.contract.support import extension_objects
from tests.harness import ROOT
from tests.harness.cluster import MANAGERS, Cluster
from tests.harness.fleet import base
from tests.harness.load.running import Stream, load
from tests.harness.waiting import wait_until
from tests.hosts.support import proxied_pair, service_mesh, workload

FIRST_RELEASE = "c011b27"
"""The first release, which has no routes, jobs or `allow_from`."""
LATEST_RELEASE = "fde201a"
"""The first release with the service mesh, federation, extensions and a usage history."""
RELEASES = (FIRST_RELEASE, "4087e76", LATEST_RELEASE)
REQUESTS_PER_SECOND = 20
"""Each stream sends at this rate."""
PACKAGE_ON_HOST = "/opt/warren/venv/lib/python3*/site-packages/warren"


@pytest.fixture
def cluster() -> Iterator[Cluster]:
    cluster = Cluster(name="upgrade", workers=("w1",), variables={"warren_ingress": True})
    with cluster.bare():
        yield cluster


@pytest.mark.parametrize("release", RELEASES)
def test_an_upgrade_loses_no_request_and_restarts_no_task(
    cluster: Cluster, release: str, tmp_path: Path
) -> None:
    install(cluster, release, tmp_path)
    cluster.play("bundle.yml")
    tasks, started = running_tasks(cluster), start_times(cluster)
    assert source_digest(cluster, "m1") != checkout_digest()

    with load(streams(cluster, release), cluster.name) as report:
        for managers in (MANAGERS[:-1], MANAGERS[-1:]):
            if release != LATEST_RELEASE:
                assert_the_service_mesh_is_refused(cluster)
                assert_federation_is_refused(cluster)
                assert_extensions_are_refused(cluster)
            assert_a_restart_replaces_the_tasks_on_w1(cluster)
            assert_a_stop_first_update_moves_the_tasks_from_w1(cluster)
            cluster.play("upgrade.yml", "--limit", ",".join(managers))
        assert_a_restart_replaces_the_tasks_on_w1(cluster)
        assert_a_stop_first_update_moves_the_tasks_from_w1(cluster)
        if release == LATEST_RELEASE:
            cluster.play("upgrade.yml")
        else:
            assert_the_usage_history_lacks_only_w1(cluster)
            with tasks_that_wait_for_the_upgrade_of_w1(cluster):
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
    with cluster.client() as client:
        extension_objects.check(client, extension_objects.store(client))


def assert_the_service_mesh_is_refused(cluster: Cluster) -> None:
    """Checks that a cluster with an old manager stores no such service, and says why."""
    with cluster.client() as client:
        for key in ("proxy", "identity"):
            service = {"name": "early", "image": f"{cluster.registry}/hello:1", key: True}
            with pytest.raises(WarrenError, match="not all managers have been upgraded yet"):
                client.apply_service(*manifest.parse_service(service))
        assert "early" not in [view.service.spec.name for view in client.list_services()]


def assert_federation_is_refused(cluster: Cluster) -> None:
    """Checks that a cluster with an old manager can neither peer nor import, and says why."""
    with cluster.client() as client:
        for request in (
            partial(client.invite_peer, "east"),
            partial(client.apply_import, *manifest.parse_import({"name": "db", "from": "east"})),
            partial(client.apply_node, "m1", *manifest.parse_node({"name": "m1", "border": True})),
        ):
            with pytest.raises(WarrenError, match=r"(?i)upgrade") as refused:
                request()
            print(refused.value)


def assert_extensions_are_refused(cluster: Cluster) -> None:
    """Checks that a cluster with an old manager stores no part of such a request, and says why."""
    with cluster.client() as client:
        for name, request in extension_objects.new_requests(client).items():
            with pytest.raises(WarrenError, match=r"(?i)upgrade") as refused:
                request()
            print(f"{name}: {refused.value}")
        assert "ranked" not in [view.service.spec.name for view in client.list_services()]
        assert "early" not in [view.spec.name for view in client.list_configs()]


def assert_a_restart_replaces_the_tasks_on_w1(cluster: Cluster) -> None:
    """The client replaces the tasks while a manager is old, and the leader does it afterward."""
    service = {"name": "restarted", "image": f"{cluster.registry}/hello:1", "replicas": 2}
    service |= {"placement": service_mesh.on_node("w1"), "stop_grace_period": "0s"}
    with cluster.client() as client, service_mesh.deployed(client, service):
        before = {task.id for task in client.get_service("restarted").tasks}
        view = restart(client, "restarted", timeout=workload.TIMEOUT)
        assert [task.id in before for task in view.tasks if task.ready] == [False, False]


def assert_a_stop_first_update_moves_the_tasks_from_w1(cluster: Cluster) -> None:
    """The leader stores the successors' nodes only when no manager is old."""
    service = {"name": "moved", "image": f"{cluster.registry}/hello:1", "replicas": 2}
    service |= {"update": {"order": "stop_first", "monitor": "0s"}, "stop_grace_period": "0s"}
    with (
        cluster.client() as client,
        service_mesh.deployed(client, service | {"placement": service_mesh.on_node("w1")}),
    ):
        service_mesh.deploy(client, service | {"placement": {"constraints": ["node.name != w1"]}})
        view = client.get_service("moved")
        nodes = [node for task, node in zip(view.tasks, view.node_names, strict=True) if task.ready]
        assert [node in MANAGERS for node in nodes] == [True, True]


def assert_the_usage_history_lacks_only_w1(cluster: Cluster) -> None:
    problem = "No samples from w1: the agent is too old to keep a history; upgrade it."

    def lacks_only_w1() -> bool:
        history = client.get_usage_history(per_node=True)
        sampled = [each.node for each in history.nodes]
        return problem in history.problems and sampled == sorted(MANAGERS)

    with cluster.client() as client:
        wait_until(lacks_only_w1, seconds=60)


@contextmanager
def tasks_that_wait_for_the_upgrade_of_w1(cluster: Cluster) -> Iterator[None]:
    """Checks that the old agent gets no task with a new feature, and that the new one does."""
    image = f"{cluster.registry}/hello:1"
    plain = {"image": image, "placement": service_mesh.on_node("w1"), "stop_grace_period": "0s"}
    sidecar = {"name": "idle", "image": image, "command": ["busybox", "sleep", "9999"]}
    waiting = {
        "an agent upgrade for sidecars": {"name": "paired", "sidecars": [sidecar], **plain},
        "an agent upgrade for workload identities": {"name": "named", "identity": True, **plain},
        "a current agent for sidecar proxies": proxied_pair.caller(cluster),
    }
    names = [service["name"] for service in waiting.values()]
    with cluster.client() as client:
        service_mesh.deploy(client, proxied_pair.callee(cluster))
        for reason, service in waiting.items():
            client.apply_service(*manifest.parse_service(service))
            wait_until(partial(is_pending, client, service["name"], reason), seconds=30)
    yield
    with cluster.client() as client:
        for name in names:
            wait_service(client, name, timeout=workload.TIMEOUT)
        assert proxied_pair.uses_mutual_tls(client)
        for name in (*names, "callee"):
            client.delete_service(name)
        for name in (*names, "callee"):
            wait_service_gone(client, name, timeout=workload.TIMEOUT)


def is_pending(client: Client, service: str, reason: str) -> bool:
    view = client.get_service(service)
    return reason in view.status.reason and [task.node_id for task in view.tasks] == [""]


def install(cluster: Cluster, release: str, directory: Path) -> None:
    old = cluster.at_commit(release, directory)
    workload.push_images(old)
    cache = base.cache().with_name(f"bundle-{release}")
    old.play("bundle.yml", warren_bundle_releases=["trixie"], warren_bundle_cache=cache)
    old.play("site.yml")
    if release == FIRST_RELEASE:
        workload.deploy(old, [workload.web(old, route=False), workload.store(old)])
    else:
        workload.deploy(old, workload.manifests(old))


def streams(cluster: Cluster, release: str) -> list[Stream]:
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


def running_tasks(cluster: Cluster) -> set[str]:
    with cluster.client() as client:
        return {task.id for view in client.list_services() for task in view.tasks if task.ready}


def start_times(cluster: Cluster) -> dict[tuple[str, str], str]:
    units = [(host, "warren-manager") for host in MANAGERS]
    units += [(host, "warren-worker") for host in cluster.hosts]
    show = "systemctl show -p ActiveEnterTimestampMonotonic --value"
    return {(host, unit): cluster.ssh(host, f"{show} {unit}") for host, unit in units}


def source_digest(cluster: Cluster, host: str) -> str:
    """Identifies the installed code, which a version number does not do between releases."""
    files = f"find {PACKAGE_ON_HOST} -name '*.py' | LC_ALL=C sort"
    return cluster.ssh(host, f"{files} | xargs cat | sha256sum").split()[0]


def checkout_digest() -> str:
    files = sorted((ROOT / "agent/warren").rglob("*.py"), key=str)
    return hashlib.sha256(b"".join(file.read_bytes() for file in files)).hexdigest()
