"""Runs a cluster of foreign hosts from a control node without apt, and updates its runtime.

There is no bundle and the cache starts empty, as after the README's commands. The tests share one
fleet and run in order.
"""

import json
import os
import re
import shutil
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

import pytest
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_files
from warren.model.nodes import NodeState

from tests.harness.cluster import Cluster
from tests.harness.commands import changed_hosts, run
from tests.harness.waiting import wait_until
from tests.hosts.support import portable, proxied_pair, service_mesh
from tests.hosts.support.ingress import request_via
from tests.hosts.support.tasks import run_in_task, wait_connected

HOSTS = ("m1", "w1")
DEBIAN_TOOLS = re.compile(r"apt|dpkg|gpg|sqv|readelf|patchelf|ar$")
URL = "http://web.example/"
RUNTIME = "/opt/warren/runtime"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    cache = tmp_path_factory.mktemp("cache")
    cluster = Cluster(
        name="portable",
        managers=("m1",),
        workers=("w1",),
        release="foreign",
        variables={"warren_bundle_cache": str(cache), "warren_ingress": True},
    )
    with cluster.bare():
        run("examples/hello/build.sh", cluster.registry)
        cluster.ssh("w1", "mkdir /home/opt && rmdir /opt && ln -s /home/opt /opt")
        cluster.ssh("m1", "echo /usr/lib/x86_64-linux-gnu/libanl.so.1 > /etc/ld.so.preload")
        yield cluster


@pytest.fixture(scope="module", autouse=True)
def without_apt(cluster: Cluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Hides Debian's tools from the playbooks."""
    programs = tmp_path_factory.mktemp("programs")
    for directory in map(Path, os.environ["PATH"].split(":")):
        for program in directory.glob("*"):
            if not DEBIAN_TOOLS.match(program.name) and not (programs / program.name).is_symlink():
                (programs / program.name).symlink_to(program)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PATH", f"{Path(shutil.which('ansible-playbook')).parent}:{programs}")
        yield


@pytest.fixture(scope="module")
def old_bundle(cluster: Cluster) -> Path:
    """Returns a copy of the cached bundle, whose runtime has another ID and an old date."""
    (cached,) = Path(cluster.variables["warren_bundle_cache"]).glob("portable-*")
    bundle = shutil.copytree(cached, cluster.directory / "old-bundle")
    manifest = bundle_files.load_manifest(bundle)
    manifest["files"][bundle_files.RUNTIME]["runtime"] |= {
        "id": "0" * 12,
        "directory": "/opt/warren/rt-000000",
        "updated": "2025-01-01T00:00:00+00:00",
    }
    bundle_files.save_manifest(bundle, manifest)
    return bundle


def task_processes(cluster: Cluster) -> dict[str, str]:
    return {host: cluster.ssh(host, "pgrep -f '^busybox httpd'") for host in HOSTS}


def runtime_ids(cluster: Cluster) -> set[str]:
    return {json.loads(cluster.ssh(host, f"cat {RUNTIME}/runtime.json"))["id"] for host in HOSTS}


def daemon_directories(cluster: Cluster, host: str) -> set[str]:
    """Returns the runtimes from which the main processes of the units run."""
    units = "warren-containerd warren-dns warren-edge warren-worker"
    look = f"for unit in {units}; do readlink /proc/$(systemctl show -P MainPID $unit)/exe; done"
    return {Path(line).parents[1].name for line in cluster.ssh(host, look).splitlines()}


def proxy_directories(cluster: Cluster, host: str) -> set[str]:
    """Returns the runtimes from which the proxies of tasks run."""
    proxies = "pgrep -f '^[^ ]*haproxy .*/run/warren/proxy'"
    look = f"for pid in $({proxies}); do readlink /proc/$pid/exe; done; true"
    return {Path(line).parents[1].name for line in cluster.ssh(host, look).splitlines()}


def is_serving(cluster: Cluster) -> bool:
    return all(request_via(cluster.address(host), URL) for host in HOSTS)


@contextmanager
def requests(cluster: Cluster) -> Iterator[list[str]]:
    """Requests the route from both hosts 20 times a second, and collects the responses."""
    responses: list[str] = []
    done = threading.Event()
    addresses = [cluster.address(host) for host in HOSTS]

    def send() -> None:
        while not done.wait(0.05):
            responses.extend(request_via(each, URL, "--max-time", "10") for each in addresses)

    thread = threading.Thread(target=send)
    thread.start()
    try:
        yield responses
    finally:
        done.set()
        thread.join()


def test_site_builds_the_runtime_and_installs_it(cluster: Cluster) -> None:
    cluster.play("site.yml", "--check", "--diff", warren_bundle="")
    assert portable.leftovers(partial(cluster.ssh, "m1")) == []

    cluster.play("site.yml", warren_bundle="")
    again = cluster.play("site.yml", warren_bundle="")

    assert changed_hosts(again) == {"m1": 0, "w1": 0}


def test_tasks_run_with_limits_and_nothing_loads_a_library_of_the_host(
    cluster: Cluster,
) -> None:
    service = {
        "name": "web",
        "image": f"{cluster.registry}/hello:1",
        "replicas": 2,
        "ports": [{"name": "http", "target": 8080}],
        "routes": [{"host": "web.example", "tls": "off"}],
        "resources": {"limits": {"memory": "64MiB"}},
        "security": {"ulimits": {"nofile": 200}},
    }

    cluster.run_module("warren_service", **service)

    wait_until(partial(is_serving, cluster), seconds=60)
    with cluster.client() as client:
        assert set(client.get_service("web").node_names) == set(HOSTS)
        assert run_in_task(client, "web", "ulimit -n") == "200"
    for host in HOSTS:
        portable.assert_self_contained(partial(cluster.ssh, host))
    assert "portable, " in cluster.ssh("m1", "warren node ls")


def test_proxies_run_from_the_runtime_with_the_nft_of_the_host(cluster: Cluster) -> None:
    with cluster.client() as client:
        service_mesh.deploy(client, proxied_pair.callee(cluster), proxied_pair.caller(cluster))

        assert proxied_pair.uses_mutual_tls(client)
    (runtime,) = runtime_ids(cluster)
    for host in HOSTS:
        assert proxy_directories(cluster, host) == {f"rt-{runtime[:6]}"}
        portable.assert_self_contained(partial(cluster.ssh, host))


def test_a_node_cannot_switch_its_runtime(cluster: Cluster) -> None:
    output = cluster.refusal("site.yml", warren_bundle="", warren_runtime="system")

    assert "the node has the portable runtime" in " ".join(output.split())


def test_an_upgrade_replaces_the_runtime_under_running_tasks(
    cluster: Cluster, old_bundle: Path
) -> None:
    before, (first,) = task_processes(cluster), runtime_ids(cluster)

    preview = cluster.play("upgrade.yml", "--check", "--diff", warren_bundle=old_bundle)
    assert runtime_ids(cluster) == {first}
    with requests(cluster) as responses:
        done = cluster.play("upgrade.yml", warren_bundle=old_bundle)

    assert "+    directory: /opt/warren/rt-000000" in preview
    assert all(changed_hosts(done).values())
    assert runtime_ids(cluster) == {"0" * 12}
    assert task_processes(cluster) == before
    assert len(responses) > 100
    assert responses.count("") == 0
    for host in HOSTS:
        assert daemon_directories(cluster, host) == {"rt-000000"}
        # The next upgrade would remove the runtime from which the tasks' shims were started.
        cluster.ssh(host, f"rm -r /opt/warren/rt-{first[:6]}")
    with cluster.client() as client:
        wait_connected(client, "web")
        assert run_in_task(client, "web", "ulimit -n") == "200"
    assert "warren_runtime_refresh=true" in cluster.ssh("m1", "warren node ls 2>&1")


def test_a_proxy_outlives_its_runtime_and_reloads_into_the_new_one(cluster: Cluster) -> None:
    master = "pgrep --oldest -f '^[^ ]*haproxy .*/run/warren/proxy'"
    before = cluster.ssh("w1", master)
    assert "rt-000000" not in proxy_directories(cluster, "w1")

    with cluster.client() as client:
        wait_connected(client, "caller")
        assert proxied_pair.uses_mutual_tls(client)
        service_mesh.deploy(client, proxied_pair.callee(cluster, traffic_policy={"timeout": "9s"}))
        wait_until(lambda: proxy_directories(cluster, "w1") == {"rt-000000"}, seconds=60)

        assert proxied_pair.uses_mutual_tls(client)
    assert cluster.ssh("w1", master) == before


def test_without_a_bundle_only_a_refresh_replaces_the_runtime(cluster: Cluster) -> None:
    before = task_processes(cluster)

    kept = cluster.play("site.yml", warren_bundle="")
    cluster.play("upgrade.yml", warren_bundle="", warren_runtime_refresh=True)

    assert changed_hosts(kept) == {"m1": 0, "w1": 0}
    (current,) = runtime_ids(cluster)
    assert current != "0" * 12
    assert daemon_directories(cluster, "w1") == {f"rt-{current[:6]}"}
    assert task_processes(cluster) == before
    assert "warren_runtime_refresh" not in cluster.ssh("m1", "warren node ls 2>&1")


def test_a_refresh_rebuilds_the_same_runtime_in_an_offline_bundle(
    cluster: Cluster, old_bundle: Path
) -> None:
    before = bundle_files.load_manifest(old_bundle)["files"]

    done = cluster.play("upgrade.yml", warren_bundle=old_bundle, warren_runtime_refresh=True)

    after = bundle_files.load_manifest(old_bundle)["files"]
    assert {name: each["sha256"] for name, each in after.items()} == {
        name: each["sha256"] for name, each in before.items()
    }
    assert {after[bundle_files.RUNTIME]["runtime"]["id"]} == runtime_ids(cluster)
    assert changed_hosts(done)["w1"] == 0


def test_check_mode_reports_that_a_new_wheel_restarts_the_agent(
    cluster: Cluster, old_bundle: Path
) -> None:
    manifest = bundle_files.load_manifest(old_bundle)
    name = next(each for each in manifest["files"] if "/warren_cluster-" in each)
    with (old_bundle / name).open("ab") as wheel:
        wheel.write(b"\0")
    manifest["files"][name]["size"] += 1
    manifest["files"][name]["sha256"] = bundle_files.sha256(old_bundle / name)
    bundle_files.save_manifest(old_bundle, manifest)

    preview = cluster.play("site.yml", "--check", "--limit", "w1", warren_bundle=old_bundle)

    assert "agent: agent package, restart warren-worker.service" in preview


def test_the_nodes_serve_again_after_a_power_cut(cluster: Cluster) -> None:
    for host in HOSTS:
        cluster.fleet("kill", host)
    cluster.boot(*HOSTS)

    wait_until(partial(is_serving, cluster), seconds=120)
    with cluster.client() as client:
        wait_until(
            lambda: all(each.node.status.state is NodeState.READY for each in client.list_nodes()),
            seconds=60,
        )
        wait_connected(client, "caller")
        wait_until(lambda: proxied_pair.uses_mutual_tls(client), seconds=60)


def test_reset_removes_the_runtime(cluster: Cluster) -> None:
    cluster.play("reset.yml", "--check", warren_reset_confirm="yes")
    cluster.play("reset.yml", warren_reset_confirm="yes")
    again = cluster.play("reset.yml", warren_reset_confirm="yes")

    for host in HOSTS:
        assert portable.leftovers(partial(cluster.ssh, host)) == []
    assert changed_hosts(again) == {"m1": 0, "w1": 0}
