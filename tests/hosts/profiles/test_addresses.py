"""Builds a cluster across two networks with `warren init`. The tests run in order.

m1 and m2 are cloud instances, whose sudo-rs needs a password. m3 is outside of their network. No
instance can reach a public address of the cloud, and m3 cannot reach a private one.
"""

import json
import socket
import ssl
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
import yaml
from warren.client import contexts

from tests.harness import commands
from tests.harness.cluster import FOR_SHARED_CPUS, Cluster
from tests.harness.fleet import cloud, fleets
from tests.harness.waiting import wait_until

pytestmark = pytest.mark.fleet

PASSWORD = "correct horse"
NEEDS_PASSWORD = f"""
echo '{cloud.USER}:{PASSWORD}' | chpasswd
sed -i 's/NOPASSWD://' /etc/sudoers.d/90-cloud-init-users
"""
GATEWAY_PORT = 8443


@pytest.fixture(scope="module")
def hosts() -> Iterator[Cluster]:
    instances = Cluster(name="addresses", managers=("m1", "m2"), profile="cloud", debian_only=True)
    with instances.bare():
        everything = replace(instances, managers=("m1", "m2", "m3"), profile="")
        everything.boot("m3")
        for name in instances.hosts:
            instances.ssh(name, f"cloud-init status --wait > /dev/null; {NEEDS_PASSWORD}")
            instances.ssh(name, "systemctl stop hold-dpkg-lock")
        variables = {
            **FOR_SHARED_CPUS,
            "ansible_ssh_common_args": f"-F {fleets.existing(instances.name).ssh_config}",
            "warren_bundle": str(instances.bundle),
            "warren_containerd_registries": [{"host": instances.registry, "insecure": True}],
            "warren_gateway_port": GATEWAY_PORT,
        }
        for path in instances.inventory.rglob("*.yml"):
            path.unlink()
        instances.set_variables(variables)
        instances.push_example_image()
        yield everything


def init(hosts: Cluster, *arguments: str) -> None:
    options = ("-K", "--name", hosts.name, "--inventory", hosts.inventory)
    commands.checked(hosts.attempt("warren", "init", *options, *arguments, stdin=f"{PASSWORD}\n"))


def play(hosts: Cluster, playbook: str, *options: str, **variables: object) -> None:
    hosts.play(playbook, *options, ansible_become_password=PASSWORD, **variables)


def private(hosts: Cluster, name: str) -> str:
    fleet = fleets.existing(hosts.name)
    return cloud.private_address(fleet, fleet.host(name))


def assert_public_endpoints(hosts: Cluster) -> None:
    """Checks the context, also after a call that makes the client refresh it."""
    expected = {f"{hosts.address(name)}:7443" for name in hosts.hosts}
    assert set(contexts.load(hosts.name).endpoints) == expected
    hosts.warren("node", "ls")
    assert set(contexts.load(hosts.name).endpoints) == expected


def keepalive_peers(hosts: Cluster) -> list[str]:
    command = "sed -n 's/^mesh_keepalive_peers = //p' /etc/warren/warren.toml"
    return [json.loads(hosts.ssh(name, command)) for name in hosts.hosts]


def test_init_finds_the_addresses_and_the_prompt_of_an_instance(hosts: Cluster) -> None:
    init(hosts, f"{cloud.USER}@{hosts.address('m1')}")

    written = yaml.safe_load((hosts.inventory / "hosts.yml").read_text())
    assert written["warren_workers"]["hosts"]["m1"] == {
        "ansible_host": hosts.address("m1"),
        "ansible_user": cloud.USER,
        "ansible_become": True,
        "ansible_become_method": "warren.core.sudo_rs",
        "warren_advertise_address": private(hosts, "m1"),
        "warren_public_address": hosts.address("m1"),
    }
    assert contexts.load(hosts.name).endpoints == (f"{hosts.address('m1')}:7443",)


def test_a_wrong_or_missing_password_is_reported_as_such(hosts: Cluster) -> None:
    options = ("--limit", "m1", "--tags", "preflight")

    wrong = hosts.refusal("site.yml", *options, ansible_become_password="wrong")
    missing = hosts.refusal("site.yml", *options)

    assert "Incorrect warren.core.sudo_rs password" in wrong
    assert "Missing warren.core.sudo_rs password" in missing


def test_managers_join_from_the_same_network_and_from_another(hosts: Cluster) -> None:
    logins = f"{cloud.USER}@{hosts.address('m2')}", f"root@{hosts.address('m3')}"

    init(hosts, *logins, "--managers", "3")

    wait_until(lambda: hosts.attempt("warren", "mesh", "status").returncode == 0, seconds=120)
    mesh = hosts.warren_json("mesh", "status")
    used = {(each["source"], each["target"]): each["endpoint"] for each in mesh["links"]}
    assert used["m1", "m2"] == f"{private(hosts, 'm2')}:51820"
    assert used["m3", "m2"] == f"{hosts.address('m2')}:51820"
    assert mesh["mtu"] == cloud.MTU - 80
    assert_public_endpoints(hosts)
    for name in hosts.hosts:  # A follower forwards the call to the leader.
        hosts.ssh(name, f"warren config create from-{name} --from-file /etc/hostname")


def test_the_gateway_has_a_certificate_for_the_public_address(hosts: Cluster) -> None:
    trust = ssl.create_default_context(cadata=contexts.load(hosts.name).ca_cert)
    address = hosts.address("m1")

    with (
        socket.create_connection((address, GATEWAY_PORT), 10) as plain,
        trust.wrap_socket(plain, server_hostname=address) as secure,
    ):
        assert ("IP Address", address) in secure.getpeercert()["subjectAltName"]


def test_a_node_and_its_tasks_reach_it_at_its_public_address(hosts: Cluster) -> None:
    address = hosts.address("m1")
    hosts.deploy(
        {
            "name": "web",
            "image": f"{hosts.registry}/hello:1",
            "ports": [{"published": 8000, "target": 8080}],
            "placement": {"constraints": ["node.name == m1"]},
        }
    )

    for port in (80, 7443, 8000):
        hosts.ssh("m1", f"timeout 5 bash -c ': < /dev/tcp/{address}/{port}'")
        hosts.in_task("web", f"/bin/busybox nc -w 5 {address} {port} -e /bin/busybox true")


def test_a_replaced_node_keeps_its_keepalives(hosts: Cluster) -> None:
    play(hosts, "site.yml", "--limit", "m2", warren_keepalive_peers="all")
    hosts.warren("node", "update", "m2", "--mesh-keepalive", "20s")
    hosts.destroy_host("m2")
    hosts.boot("m2")
    hosts.ssh("m2", "cloud-init status --wait > /dev/null; systemctl stop hold-dpkg-lock")

    play(hosts, "replace-node.yml", "--limit", "m2")

    assert keepalive_peers(hosts) == ["nat", "all", "nat"]
    with hosts.client() as client:
        assert client.get_node("m2").node.spec.mesh_keepalive.seconds == 20
    assert_public_endpoints(hosts)


def test_a_restored_cluster_keeps_its_addresses_and_keepalives(
    hosts: Cluster, tmp_path: Path
) -> None:
    play(hosts, "backup.yml", warren_backup_dest=tmp_path)
    (archive,) = tmp_path.glob("*.backup")
    play(hosts, "reset.yml", warren_reset_confirm="yes")

    play(hosts, "restore.yml", warren_restore_archive=archive)

    assert keepalive_peers(hosts) == ["nat", "all", "nat"]
    assert_public_endpoints(hosts)


def test_site_corrects_a_context_with_outdated_endpoints(hosts: Cluster) -> None:
    outdated = (f"{private(hosts, 'm1')}:7443",)
    contexts.save(hosts.name, replace(contexts.load(hosts.name), endpoints=outdated))

    play(hosts, "site.yml", "--limit", "m1")

    assert_public_endpoints(hosts)
