"""Runs the playbooks on three real hosts, and checks the workload after each test.

The tests share one cluster. upgrade.yml is in tests/hosts/upgrade.
"""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from warren.client.client import Client
from warren.model import manifest
from warren.model.nodes import Availability, NodeSpec

from tests.harness.cluster import PASSPHRASE, Cluster
from tests.harness.waiting import wait_until
from tests.hosts.playbooks import cluster_settings
from tests.hosts.support import workload
from tests.hosts.support.packages import OFFER_UPGRADE


@pytest.fixture(scope="module")
def cluster(warm: Path) -> Iterator[Cluster]:
    variables = {"warren_ingress": True, **cluster_settings.AT_CREATION}
    cluster = Cluster(name=cluster_settings.FLEET, variables=variables, ansible_playbook=warm)
    is_prepared = cluster.is_kept()
    with cluster.installed():
        if not is_prepared:
            workload.push_images(cluster)
            workload.deploy(cluster, workload.manifests(cluster))
        yield cluster


@pytest.fixture(autouse=True)
def check_workload(cluster: Cluster) -> Iterator[None]:
    yield
    workload.check(cluster)


@pytest.fixture
def client(cluster: Cluster) -> Iterator[Client]:
    with cluster.client() as connected:
        yield connected


def test_site_changes_every_changeable_setting(cluster: Cluster, client: Client) -> None:
    cluster.run_module("warren_secret", name="acme-binding", value="id a2V5")
    cluster.set_variables(cluster_settings.CHANGED)

    cluster.play("site.yml")

    assert settings(client) == cluster_settings.AT_CREATION | cluster_settings.CHANGED


def test_a_service_is_deployed_compared_and_removed(
    cluster: Cluster, client: Client, tmp_path: Path
) -> None:
    extra = {"name": "extra", "image": f"{cluster.registry}/hello:1", "replicas": 1}
    declaration = tmp_path / "services.yml"
    declaration.write_text(yaml.safe_dump({"services": [*workload.manifests(cluster), extra]}))

    cluster.play("deploy-service.yml", service=extra)
    cluster.play("drift.yml", drift_src=declaration)
    cluster.play("remove-service.yml", service_name="extra")

    assert "drift detected in service extra;" in cluster.refusal("drift.yml", drift_src=declaration)
    assert [view.service.spec.name for view in client.list_services()] == ["report", "store", "web"]


def test_the_audit_writes_its_report(cluster: Cluster, tmp_path: Path) -> None:
    report = tmp_path / "report.txt"

    cluster.play("audit.yml", audit_report=report, audit_fail_on="never")

    assert "HOST-03" in report.read_text()
    assert "ERROR" not in report.read_text()


def test_a_job_runs(cluster: Cluster) -> None:
    assert "hello from store" in cluster.play("run-job.yml", job_name="report")


def test_a_canary_is_analyzed_and_rolled_back(cluster: Cluster, client: Client) -> None:
    before = web_release(client)

    cluster.play(
        "canary-service.yml",
        service=web_manifest(cluster, "canary"),
        canary_weights=[50],
        canary_url=f"http://{cluster.address('m1')}:{workload.PUBLISHED}/",
        canary_requests=2,
        canary_analysis="examples/canary-analysis.yml",
    )
    released = web_release(client)
    cluster.play("rollback.yml", service_name="web")

    assert (released, web_release(client)) == ("canary", before)


def test_a_blue_green_rollout_waits_and_is_promoted(cluster: Cluster, client: Client) -> None:
    cluster.play(
        "blue-green-service.yml",
        service=web_manifest(cluster, "green"),
        blue_green_grace_period="1s",
        blue_green_promote=False,
    )
    waiting = client.get_rollout("web").rollout.state.value
    cluster.play("promote.yml", service_name="web")

    assert (waiting, web_release(client)) == ("waiting", "green")


def test_a_secret_is_rotated(cluster: Cluster, client: Client) -> None:
    version = client.get_secret(workload.SECRET).versions[-1].number + 1
    value = workload.secret_value(version)

    cluster.play("rotate-secret.yml", secret_name=workload.SECRET, secret_value=value)

    assert client.get_secret(workload.SECRET).versions[-1].number == version


def test_the_secrets_key_is_rotated(cluster: Cluster, client: Client) -> None:
    before = client.get_secret_keys().id

    cluster.play("rotate-secrets-key.yml")

    assert client.get_secret_keys().id != before


def test_join_tokens_are_rotated(cluster: Cluster, client: Client, tmp_path: Path) -> None:
    before = {token.id for token in client.list_join_tokens()}

    cluster.play("rotate-join-tokens.yml", join_token_max_age="0s", join_token_dest=tmp_path / "t")

    (token,) = client.list_join_tokens()
    assert token.id not in before
    assert (tmp_path / "t").read_text()


def test_mesh_keys_are_rotated(cluster: Cluster, client: Client) -> None:
    before = {view.node.mesh.public_key for view in client.list_nodes()}

    cluster.play("rotate-mesh-keys.yml")

    assert before.isdisjoint(view.node.mesh.public_key for view in client.list_nodes())


def test_the_ca_is_rotated(cluster: Cluster, client: Client) -> None:
    before = client.get_cluster().ca_digest

    cluster.play("rotate-ca.yml", warren_ca_overlap="0s")

    with cluster.client() as renewed:
        after = renewed.get_cluster()
    assert (after.ca_digest != before, after.ca_rotation) == (True, None)


def test_a_restarted_manager_is_unlocked(cluster: Cluster, client: Client) -> None:
    cluster.run_module("warren_autolock", state="enabled", passphrase=PASSPHRASE)
    cluster.ssh("m2", "systemctl restart warren-manager")
    wait_until(lambda: locked_managers(client) == ["m2"], seconds=120)

    cluster.play("unlock.yml", warren_cluster_unlock_key=PASSPHRASE)

    assert locked_managers(client) == []
    cluster.run_module("warren_autolock", state="disabled", passphrase=PASSPHRASE)


def test_a_volume_is_backed_up_and_restored(
    cluster: Cluster, client: Client, tmp_path: Path
) -> None:
    cluster.play("backup-volume.yml", volume_name=workload.VOLUME, volume_dest=tmp_path)
    (archive,) = tmp_path.glob("*.volume")
    assert workload.in_store(client, "echo overwritten > /data/note") == ""

    cluster.play(
        "restore-volume.yml",
        volume_name=workload.VOLUME,
        volume_archive=archive,
        volume_quiesce="stop",
    )


def test_a_node_is_renamed_unless_a_service_would_lose_it(cluster: Cluster, client: Client) -> None:
    node_id, tasks = client.get_node("m2").node.id, client.get_service("web").tasks

    refusal = cluster.refusal("rename-node.yml", "--limit", "m1", warren_node_name="edge-1")
    cluster.play("rename-node.yml", "--limit", "m2", warren_node_name="edge-2")
    renamed = client.get_node(node_id).node.spec.name
    cluster.play("rename-node.yml", "--limit", "m2")

    assert "store would lose the node m1" in refusal
    assert renamed == "edge-2"
    assert [task.id for task in client.get_service("web").tasks] == [task.id for task in tasks]


def test_tasks_are_rebalanced(cluster: Cluster, client: Client) -> None:
    """Runs before the reboots, because a node gets tasks only after five minutes of being ready."""
    set_availability(client, Availability.PAUSE, "m2", "m3")
    crowded = {"name": "crowded", "image": f"{cluster.registry}/hello:1", "replicas": 2}
    cluster.play("deploy-service.yml", service=crowded)
    set_availability(client, Availability.ACTIVE, "m2", "m3")
    wait_until(lambda: client.rebalance(dry_run=True).moves, seconds=330)

    cluster.play("rebalance.yml", rebalance_budget=3)

    tasks = client.get_service("crowded").tasks
    assert len({task.node_id for task in tasks if task.wanted}) == 2
    client.delete_service("crowded")


def test_maintenance_reboots_the_node_with_the_volume(cluster: Cluster) -> None:
    before = started_at(cluster, "m1", "systemd-journald")

    cluster.play("maintain.yml", maintain_nodes="m1", maintain_drain_deadline="5s")

    assert started_at(cluster, "m1", "systemd-journald") > before


def test_maintenance_runs_the_documented_tasks(cluster: Cluster) -> None:
    before = started_at(cluster, "m2", "containerd")

    cluster.play(
        "maintain.yml", maintain_nodes="m2", maintain_tasks="examples/maintenance-tasks.yml"
    )

    assert started_at(cluster, "m2", "containerd") > before


def test_the_operating_system_is_upgraded(cluster: Cluster) -> None:
    cluster.ssh("m1", OFFER_UPGRADE)
    before = started_at(cluster, "m1", "systemd-journald")

    cluster.play("upgrade-os.yml", maintain_drain_deadline="5s")

    assert cluster.ssh("m1", "dpkg-query --show probe") == "probe\t2"
    assert started_at(cluster, "m1", "systemd-journald") > before


def test_a_dead_node_is_replaced(cluster: Cluster, client: Client) -> None:
    before = client.get_node("m3").node
    cluster.destroy_host("m3")
    cluster.boot("m3")

    cluster.play("replace-node.yml", "--limit", "m3")

    after = client.get_node("m3").node
    assert (after.id != before.id, after.spec) == (True, before.spec)


def test_a_node_is_removed_and_joins_again(cluster: Cluster, client: Client) -> None:
    cluster.play("remove-node.yml", "--limit", "m3", warren_reset_confirm="yes")
    left = [view.node.spec.name for view in client.list_nodes()]
    cluster.play("site.yml", "--limit", "m3")

    assert left == ["m1", "m2"]


def test_managers_are_demoted_and_promoted_by_the_inventory(cluster: Cluster) -> None:
    def run_site(managers: str) -> None:
        out = ("--out", str(cluster.directory / "inventory"))
        cluster.fleet("inventory", *out, "--managers", managers, "--workers", "m1,m2,m3")
        cluster.play("site.yml")

    run_site("m1")
    left = cluster.ssh("m3", "find /var/lib/warren -maxdepth 1 -name 'raft*'")
    run_site("m1,m2,m3")

    assert left == ""


def test_the_cluster_recovers_from_the_loss_of_two_managers(
    cluster: Cluster, client: Client
) -> None:
    before = settings(client), {task.id for task in client.get_service("web").tasks}
    for host in ("m2", "m3"):
        cluster.ssh(host, "systemctl stop warren-manager && rm -r /var/lib/warren/raft")

    cluster.play("recover.yml", warren_recover_confirm="yes")

    assert (settings(client), {task.id for task in client.get_service("web").tasks}) == before


def test_the_cluster_is_backed_up_reset_and_restored(
    cluster: Cluster, client: Client, tmp_path: Path
) -> None:
    before = settings(client)
    cluster.play("backup.yml", warren_backup_dest=tmp_path)
    (archive,) = tmp_path.glob("*.backup")

    cluster.play("reset.yml", warren_reset_confirm="yes")
    left = [cluster.ssh(host, "find /var/lib -maxdepth 1 -name warren") for host in cluster.hosts]
    # dpkg-reconfigure runs the same scripts as an upgrade of the packages.
    units = cluster.ssh(
        "m1", "dpkg-reconfigure haproxy unbound >&2; systemctl is-active haproxy unbound; true"
    )
    cluster.play("restore.yml", warren_restore_archive=archive)

    assert left == [""] * 3
    assert units.split() == ["inactive", "inactive"]
    with cluster.client() as restored:
        assert settings(restored) == before


def test_a_mesh_connects_hosts_outside_the_cluster(cluster: Cluster, tmp_path: Path) -> None:
    addresses = {"w1": "10.86.0.1", "w2": "10.86.0.2"}
    cluster.boot(*addresses)
    hosts = {
        host: {"ansible_host": cluster.address(host), "warren_mesh_address": address}
        for host, address in addresses.items()
    }
    inventory = tmp_path / "mesh.yml"
    # The group warren_fleet has the variables that ssh needs.
    groups = {"warren_fleet": {"children": {"warren_mesh": {"hosts": hosts}}}}
    inventory.write_text(yaml.safe_dump(groups))

    cluster.play("mesh.yml", "-i", str(inventory))

    banner = cluster.ssh("w1", f"timeout 30 bash -c 'head -c 4 < /dev/tcp/{addresses['w2']}/22'")
    assert banner == "SSH-"
    for host in addresses:
        cluster.destroy_host(host)


def web_manifest(cluster: Cluster, release: str) -> dict[str, Any]:
    return workload.web(cluster) | {"env": {"RELEASE": release}, "update": {"parallelism": 3}}


def web_release(client: Client) -> str:
    return client.get_service("web").service.spec.env.get("RELEASE", "")


def settings(client: Client) -> dict[str, Any]:
    return cluster_settings.as_variables(manifest.to_dict(client.get_cluster().spec))


def set_availability(client: Client, availability: Availability, *nodes: str) -> None:
    for name in nodes:
        client.apply_node(name, NodeSpec(name=name, availability=availability), ["availability"])


def locked_managers(client: Client) -> list[str]:
    return [each.name for each in client.get_autolock().managers if each.locked]


def started_at(cluster: Cluster, host: str, unit: str) -> int:
    return int(cluster.ssh(host, f"systemctl show -p ActiveEnterTimestampMonotonic --value {unit}"))
