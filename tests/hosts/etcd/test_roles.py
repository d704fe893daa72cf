"""Creates a cluster on the etcd that Warren installs, and operates both with the playbooks.

The first members are a Debian 13 manager with firewalld (m1), a worker with the portable runtime
(w1), and a Debian 12 host that is not a node (w2). The tests share one fleet and run in order.
"""

import json
import re
import shutil
import tomllib
import uuid
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest
import yaml

from tests.harness import debs
from tests.harness.cluster import Cluster
from tests.harness.commands import changed_hosts, run
from tests.harness.fleet import fleets
from tests.harness.waiting import wait_until
from tests.hosts.support import portable

HOSTS = ("m1", "m2", "w1", "w2", "w3")
PREFIX = "/warren/etcd"
DATA = "/var/lib/warren-etcd/data"


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    cluster = Cluster(name="etcd", managers=("m1", "m2"), variables={"warren_store": "etcd"})
    with cluster.bare():
        replace(cluster, release="foreign").boot("w1")
        replace(cluster, release="bookworm").boot("w2", "w3")
        set_groups(cluster, fleet=" ".join(HOSTS), workers="m1 m2 w1", etcd="m1 w1 w2")
        start_firewalld(cluster, "m1")
        run("examples/hello/build.sh", cluster.registry)
        yield cluster


def start_firewalld(cluster: Cluster, host: str) -> None:
    root = fleets.existing(cluster.name).host(host).root
    for package in ("firewalld", "nftables"):
        shutil.copytree(debs.fetched(package), root / "root/debs", dirs_exist_ok=True)
    cluster.ssh(host, "DEBIAN_FRONTEND=noninteractive dpkg -iE debs/*.deb")
    cluster.ssh(host, "systemctl enable --now dbus firewalld && firewall-cmd --state")


def set_groups(cluster: Cluster, **groups: str) -> None:
    path = cluster.directory / "inventory/hosts.yml"
    inventory = yaml.safe_load(path.read_text())
    for group, names in groups.items():
        hosts = {name: {"ansible_host": cluster.address(name)} for name in names.split()}
        inventory.setdefault(f"warren_{group}", {})["hosts"] = hosts
    path.write_text(yaml.safe_dump(inventory))


def etcdctl(cluster: Cluster, arguments: str) -> str:
    return cluster.ssh("m1", f"warren-etcdctl {arguments}")


def voters(cluster: Cluster) -> dict[str, int]:
    members = json.loads(etcdctl(cluster, "member list -w json"))["members"]
    return {each["name"]: each["ID"] for each in members if not each.get("isLearner")}


def users(cluster: Cluster) -> list[str]:
    return [name.partition(".")[0] for name in etcdctl(cluster, "user list").split()]


def process(cluster: Cluster, host: str, unit: str) -> str:
    return cluster.ssh(host, f"systemctl show -P InvocationID warren-{unit}")


def wait_writable(cluster: Cluster, manager: str = "m1") -> None:
    def write() -> bool:
        command = f"echo value | warren config create c{uuid.uuid4().hex} >&2; echo $?"
        return cluster.ssh(manager, command) == "0"

    wait_until(write, seconds=60)


def copy_credentials(cluster: Cluster, manager: str) -> None:
    """Keeps a copy of the manager's credentials on m1, for `read_with_copy`."""
    pem = cluster.ssh(manager, "cat /etc/warren/etcd/manager.crt /etc/warren/etcd/manager.key")
    cluster.ssh("m1", f"echo '{pem}' > /root/copy.pem")


def read_with_copy(cluster: Cluster, prefix: str) -> str:
    credentials = "--cert /root/copy.pem --key /root/copy.pem"
    return etcdctl(cluster, f"{credentials} get --prefix --keys-only {prefix}/ 2>&1 || true")


def one_line(output: str) -> str:
    return " ".join(output.split())


def test_site_creates_the_cluster_on_etcd_and_then_changes_nothing(cluster: Cluster) -> None:
    preview = cluster.play("site.yml", "--check", "--diff")
    assert "add w2 to etcd as a learner" in preview
    assert portable.leftovers(partial(cluster.ssh, "w2")) == []

    first = cluster.play("site.yml", "--diff", "-v")
    cluster.run_module(
        "warren_service", name="web", image=f"{cluster.registry}/hello:1", replicas=3
    )

    assert "PRIVATE KEY" not in first
    assert set(changed_hosts(cluster.play("site.yml")).values()) == {0}
    assert set(changed_hosts(cluster.play("etcd.yml", "--check")).values()) == {0}
    assert set(voters(cluster)) == {"m1", "w1", "w2"}
    assert json.loads(cluster.ssh("m2", "cat /var/lib/warren/store.json"))["engine"] == "etcd"


def test_one_manager_is_enough_and_no_second_member_is_stopped(cluster: Cluster) -> None:
    before = process(cluster, "w1", "etcd")
    cluster.fleet("kill", "m1")

    wait_writable(cluster, "m2")
    restart = cluster.refusal(
        "etcd.yml",
        "--limit",
        "w1",
        warren_etcd_compaction_retention="1h",
        warren_etcd_wait_timeout=1,
    )
    reboot = cluster.refusal("maintain.yml", maintain_nodes="w1", maintain_ready_timeout=1)

    cluster.fleet("start", "m1")
    wait_writable(cluster)
    for output in (restart, reboot):
        assert "cannot stop the etcd member w1 while etcd is unhealthy on m1" in one_line(output)
    assert process(cluster, "w1", "etcd") == before


def test_no_service_can_publish_a_port_of_etcd(cluster: Cluster, tmp_path: Path) -> None:
    manifest = tmp_path / "team-etcd.yml"
    for port in (2379, 2380):
        ports = [{"target": 2379, "published": port}]
        spec = {"image": f"{cluster.registry}/hello:1", "ports": ports}
        manifest.write_text(yaml.safe_dump({"services": {"team-etcd": spec}}))

        refusal = cluster.warren("apply", "-f", str(manifest), succeeds=False)

        assert re.search(f"{port}.*etcd", refusal), refusal


def test_certificates_are_renewed_without_a_restart(cluster: Cluster) -> None:
    served = (
        "import ssl, socket; context = ssl.create_default_context(cafile='ca.crt');"
        f"context.load_cert_chain('admin.crt', 'admin.key'); host = '{cluster.address('m1')}';"
        "plain = socket.create_connection((host, 2379));"
        "print(context.wrap_socket(plain, server_hostname=host).getpeercert()['notAfter'])"
    )
    commands = (f'cd /etc/warren-etcd; python3 -c "{served}"', "cat /etc/warren/etcd/manager.crt")
    before = {cluster.ssh("m1", each) for each in commands}
    processes = [process(cluster, "m1", unit) for unit in ("etcd", "manager")]

    cluster.play("etcd.yml", warren_etcd_certificate_days=4000)

    assert before.isdisjoint(cluster.ssh("m1", each) for each in commands)
    assert [process(cluster, "m1", unit) for unit in ("etcd", "manager")] == processes
    wait_writable(cluster)


def test_a_wiped_member_is_replaced_without_a_bundle(cluster: Cluster) -> None:
    before = voters(cluster)
    cluster.destroy_host("w2")
    replace(cluster, release="bookworm").boot("w2")

    cluster.play("etcd.yml", "--limit", "w2", warren_bundle="")

    assert [name for name, _ in voters(cluster).items() - before.items()] == ["w2"]


def test_site_continues_without_a_dead_member(cluster: Cluster) -> None:
    cluster.fleet("kill", "w2")

    output = cluster.refusal("site.yml", "--tags", "etcd,cluster")

    assert "Wait until all subsystems of the node are healthy" in output
    assert output.count("failed=0") == 4


def test_a_dead_member_is_replaced_only_on_request(cluster: Cluster) -> None:
    set_groups(cluster, etcd="m1 w1 w3")

    refusal = cluster.refusal("etcd.yml", "--limit", "w3", warren_etcd_wait_timeout=1)
    cluster.play("etcd.yml", etcd_remove="w2")

    assert "cannot add w3 while etcd is unhealthy on w2" in one_line(refusal)
    assert set(voters(cluster)) == {"m1", "w1", "w3"}
    endpoints = tomllib.loads(cluster.ssh("m2", "cat /etc/warren/etcd.toml"))["endpoints"]
    assert endpoints == [f"https://{cluster.address(each)}:2379" for each in ("m1", "w1", "w3")]


def test_the_leader_and_a_returned_host_are_removed_with_their_files(cluster: Cluster) -> None:
    cluster.fleet("start", "w2")
    endpoints = ",".join(f"https://{cluster.address(each)}:2379" for each in voters(cluster))
    etcdctl(cluster, f"--endpoints={endpoints} move-leader {voters(cluster)['w3']:x}")

    cluster.play("etcd.yml", etcd_remove="w2,w3")

    assert set(voters(cluster)) == {"m1", "w1"}
    assert [portable.leftovers(partial(cluster.ssh, host)) for host in ("w2", "w3")] == [[], []]


def test_defragmentation_ends_a_quota_alarm(cluster: Cluster) -> None:
    cluster.set_variables({"warren_etcd_quota_bytes": 16 << 20})
    cluster.play("etcd.yml")
    fill = "head -c 1000000 /dev/zero | warren-etcdctl put /filler"
    cluster.ssh("m1", f"for _ in $(seq 40); do {fill} || break; done")
    assert "NOSPACE" in etcdctl(cluster, "alarm list")

    cluster.play("etcd.yml", etcd_defragment="yes")

    wait_writable(cluster)
    assert etcdctl(cluster, "alarm list") == ""


def test_the_periodic_defragmentation_rewrites_the_database(cluster: Cluster) -> None:
    inode = f"stat -c %i {DATA}/member/snap/db"
    before = cluster.ssh("w1", inode)

    cluster.ssh("w1", "systemctl start warren-etcd-defrag")

    assert cluster.ssh("w1", inode) != before


def test_lost_data_is_restored_and_never_replaced_by_a_new_etcd(cluster: Cluster) -> None:
    etcdctl(cluster, "snapshot save /root/etcd.db")
    for host in voters(cluster):
        cluster.ssh(host, f"systemctl stop warren-etcd && mv {DATA} {DATA}.old")
    url = f"https://{cluster.address('m1')}:2380"
    member = f"--name m1 --initial-cluster m1={url} --initial-advertise-peer-urls {url}"

    refusal = cluster.refusal("site.yml", "--tags", "etcd")
    etcdctl(cluster, f"snapshot restore /root/etcd.db --data-dir {DATA} {member}")
    cluster.play("etcd.yml")

    assert "refusing to create a new etcd" in one_line(refusal)
    assert "PLAY [Create the cluster" not in refusal
    assert set(voters(cluster)) == {"m1", "w1", "w3"}


def test_the_cluster_returns_to_the_restored_etcd(cluster: Cluster) -> None:
    cluster.play("recover.yml", warren_recover_confirm="yes")
    etcdctl(cluster, f"del --prefix {PREFIX}/")

    cluster.play("move-store.yml")

    wait_writable(cluster)
    assert json.loads(cluster.ssh("m2", "cat /var/lib/warren/store.json"))["engine"] == "etcd"


def test_an_etcd_without_a_quorum_is_rebuilt(cluster: Cluster) -> None:
    before = voters(cluster)
    for host in ("w1", "w3"):
        cluster.ssh(host, f"systemctl stop warren-etcd && rm -r {DATA}")

    refusal = cluster.refusal("etcd.yml", warren_etcd_wait_timeout=1)
    cluster.play("recover.yml", warren_recover_confirm="yes")
    cluster.play("etcd.yml", etcd_remove="m1,w1,w3", etcd_force="yes")
    cluster.play("move-store.yml")

    wait_writable(cluster)
    assert "etcd has no quorum" in one_line(refusal)
    assert len(voters(cluster).items() - before.items()) == 3


def test_managers_use_an_existing_etcd_with_a_password(cluster: Cluster, tmp_path: Path) -> None:
    password = 'hidden"word\\'
    etcdctl(cluster, f"user add 'shared:{password}'")
    etcdctl(cluster, "user grant-role shared warren-etcd")
    # This certificate has no user, so only the password gives access.
    files = {"ca": "ca.crt", "cert": "member.crt", "key": "member.key"}
    for name in files.values():
        (tmp_path / name).write_text(cluster.ssh("w3", f"cat /etc/warren-etcd/{name}"))
    set_groups(cluster, etcd="")

    output = cluster.play(
        "etcd.yml",
        "--diff",
        "-vvv",
        warren_etcd_endpoints=",".join(
            f"https://{cluster.address(each)}:2379" for each in ("w1", "w3")
        ),
        warren_etcd_username="shared",
        warren_etcd_password=password,
        **{f"warren_etcd_{key}_file": tmp_path / name for key, name in files.items()},
    )
    for host in ("m1", "m2"):
        cluster.ssh(host, "systemctl restart warren-manager")
    wait_writable(cluster)
    set_groups(cluster, etcd="m1 w1 w3")
    output += cluster.play("etcd.yml", "--diff")

    etcdctl(cluster, "user delete shared")
    wait_writable(cluster)
    output += cluster.ssh("m2", "journalctl")
    assert [secret for secret in ('hidden"', "hidden\\", "PRIVATE KEY") if secret in output] == []


def test_a_demoted_manager_loses_its_access(cluster: Cluster) -> None:
    copy_credentials(cluster, "m2")
    assert read_with_copy(cluster, PREFIX).startswith(PREFIX)
    assert "permission denied" in read_with_copy(cluster, f"{PREFIX}2")
    set_groups(cluster, managers="m1")

    cluster.play("site.yml", "--limit", "m2")

    assert "permission denied" in read_with_copy(cluster, PREFIX)
    assert cluster.ssh("m2", "find /etc/warren -name 'etcd*'") == ""


def test_a_promotion_does_not_revive_the_old_certificate(cluster: Cluster) -> None:
    set_groups(cluster, managers="m1 m2")

    cluster.play("site.yml", "--limit", "m2")

    wait_writable(cluster, "m2")
    assert "permission denied" in read_with_copy(cluster, PREFIX)


def test_a_replaced_manager_loses_its_access(cluster: Cluster) -> None:
    copy_credentials(cluster, "m2")
    cluster.destroy_host("m2")
    cluster.boot("m2")

    cluster.play("replace-node.yml", "--limit", "m2")

    wait_writable(cluster, "m2")
    assert "permission denied" in read_with_copy(cluster, PREFIX)


def test_a_member_is_rebooted_and_upgraded(cluster: Cluster) -> None:
    cluster.play("maintain.yml", maintain_nodes="w1")
    cluster.ssh("w1", """sed -i 's/"id": "/&old/' /opt/warren-etcd/current/runtime.json""")
    cluster.play("etcd.yml", "--limit", "w1", warren_bundle="")

    cluster.play("upgrade.yml", "--limit", "w1")

    assert (
        cluster.ssh("w1", "readlink /proc/$(pgrep -x etcd)/exe") == "/opt/warren-etcd/v-1/bin/etcd"
    )


def test_etcd_stays_while_a_manager_uses_it(cluster: Cluster) -> None:
    cluster.play("reset.yml", "--limit", "m2,w1,w3", warren_reset_confirm="yes")
    refusal = cluster.refusal("etcd.yml", etcd_remove="m1,w1,w3")

    assert "the cluster of m1 is stored in it" in one_line(refusal)
    assert users(cluster) == ["m1", "root"]
    cluster.ssh("w1", "systemctl restart warren-etcd")
    assert (
        etcdctl(cluster, "--command-timeout=30s endpoint health --cluster").count("is healthy") == 3
    )


def test_resetting_the_whole_cluster_removes_etcd(cluster: Cluster) -> None:
    preview = cluster.play("reset.yml", "--check", "--diff", warren_reset_confirm="yes")
    assert "/var/lib/warren-etcd" in preview
    wait_writable(cluster)

    cluster.play("reset.yml", warren_reset_confirm="yes")

    found = [line for host in HOSTS for line in portable.leftovers(partial(cluster.ssh, host))]
    assert [line for line in found if "etcd" in line] == []
    assert cluster.ssh("m1", "firewall-cmd --list-ports") == ""
