"""Tests that a bad host, inventory or bundle is reported before anything is changed."""

import re
import shutil
import subprocess
from collections.abc import Callable, Iterator
from dataclasses import replace
from datetime import timedelta
from functools import partial
from ipaddress import IPv4Address, IPv4Network
from pathlib import Path

import pytest
from warren.client.client import Client
from warren.client.waits import wait_service_gone
from warren.model.nodes import NodeState
from warren.model.services import Placement, ServiceSpec

from tests.harness import ROOT
from tests.harness.commands import changed_hosts, run
from tests.harness.shared import CLUSTER, FLEET, INVENTORY, REGISTRY, inventory_with, on_host
from tests.harness.waiting import wait_until

Playbook = Callable[..., subprocess.CompletedProcess[str]]
FAKETIME = "/usr/lib/x86_64-linux-gnu/faketime/libfaketime.so.1"
HOST = "w3"
FOREIGN_NETWORK = "/etc/cni/net.d/10-containerd-net.conflist"
STATE = """
ip -4 -br address; ip -4 route show table all; nft list tables
cat /proc/sys/net/ipv4/ip_forward /proc/sys/net/netfilter/nf_conntrack_tcp_be_liberal
cat /etc/resolv.conf
systemctl list-unit-files --no-legend --state=masked
find / -xdev -iname '*warren*' -not -path '/proc/*' -not -path '/var/log/journal/*'
ls -d /sys/fs/cgroup/*/warren* /sys/fs/cgroup/warren* 2> /dev/null
grep -rIil warren /etc; true
"""
"""A script that prints the host state that Warren changes, and all files named after Warren."""


@pytest.fixture(scope="module")
def bare_host() -> Iterator[str]:
    """Yields an extra Debian 12 host that is not in a cluster. It has another program's CNI
    network, whose name sorts before Warren's.
    """
    replace(CLUSTER, release="bookworm").boot(HOST)
    on_host(HOST, f"mkdir -p /etc/cni/net.d; echo '{{}}' > {FOREIGN_NETWORK}")
    yield HOST
    CLUSTER.fleet("kill", HOST)


@pytest.fixture
def playbook(playbook: Playbook, tmp_path: Path) -> Playbook:
    """Returns a playbook runner whose inventory includes the bare host."""
    return partial(playbook, *inventory_with(HOST, tmp_path))


@pytest.fixture(scope="module", autouse=True)
def state_before(bare_host: str) -> str:
    """Returns the initial state of the bare host."""
    return on_host(bare_host, STATE)


def test_an_even_number_of_managers_is_refused(tmp_path: Path) -> None:
    hosts = (
        f"warren_managers: {{hosts: {{a: {{ansible_host: {CLUSTER.address('w71')}}}, "
        f"b: {{ansible_host: {CLUSTER.address('w72')}}}}}}}"
    )
    (tmp_path / "hosts.yml").write_text(hosts)

    command = ["ansible-playbook", "-i", str(tmp_path), "site.yml"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)

    assert done.returncode != 0
    assert "2 managers" in done.stdout
    assert "UNREACHABLE" not in done.stdout


def test_a_host_whose_clock_is_five_minutes_off_is_named(
    playbook: Playbook, bare_host: str, fleet: Callable[..., str]
) -> None:
    put(bare_host, Path(FAKETIME), "/root/libfaketime.so.1")
    wrapper = (
        "printf '#!/bin/sh\\nLD_PRELOAD=/root/libfaketime.so.1 FAKETIME=+5m"
        ' exec /usr/bin/python3 "$@"\\n\' > /root/python-ahead && chmod 755 /root/python-ahead'
    )
    fleet("ssh", bare_host, wrapper)
    interpreter = "ansible_python_interpreter=/root/python-ahead"

    done = playbook("site.yml", "--limit", bare_host, "-e", interpreter)

    assert done.returncode != 0
    assert "clock" in done.stdout
    assert bare_host in done.stdout
    assert changed_hosts(done.stdout).get(bare_host, 0) == 0


def test_ports_in_use_are_reported_with_their_process(
    playbook: Playbook, bare_host: str, fleet: Callable[..., str]
) -> None:
    hold = (
        "systemd-run --unit=squatter python3 -c 'import socket, time;"
        's = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); s.bind(("", 51820));'
        'web = socket.create_server(("", 80));'
        "time.sleep(600)'"
    )
    fleet("ssh", bare_host, hold)

    done = playbook("site.yml", "--limit", bare_host)

    fleet("ssh", bare_host, "systemctl stop squatter")
    assert done.returncode != 0
    said = " ".join(done.stdout.split())
    assert re.search(r"port 51820/udp is in use by python3 \(pid \d+\), but Warren needs it", said)
    assert re.search(r"port 80/tcp is in use by python3 \(pid \d+\), but the HTTP ingress", said)
    assert changed_hosts(done.stdout).get(bare_host, 0) == 0


def test_a_bundle_with_one_flipped_byte_is_named(
    playbook: Playbook, bare_host: str, tmp_path: Path
) -> None:
    bundle = tmp_path / "bundle"
    shutil.copytree(ROOT / "bundle", bundle, symlinks=True)
    victim = max(bundle.rglob("*.whl"), key=lambda path: path.stat().st_size)
    content = bytearray(victim.read_bytes())
    content[len(content) // 2] ^= 1
    victim.unlink()
    victim.write_bytes(content)

    done = playbook("site.yml", "--limit", bare_host, "-e", f"warren_bundle={bundle}")

    assert done.returncode != 0
    assert victim.name in done.stdout
    assert "corrupted" in done.stdout
    assert changed_hosts(done.stdout).get(bare_host, 0) == 0


def test_an_interrupted_bootstrap_is_finished_by_running_it_again(
    playbook: Playbook,
    bare_host: str,
    client: Client,
    fleet: Callable[..., str],
    tmp_path: Path,
) -> None:
    inventory = ("-i", str(INVENTORY), *inventory_with(bare_host, tmp_path))
    interrupted = subprocess.Popen(
        ["ansible-playbook", *inventory, "site.yml", "--limit", bare_host],
        cwd=ROOT,
        stdout=subprocess.DEVNULL,
    )
    wait_until(lambda: "warren" in fleet("ssh", bare_host, "ls /opt /etc"), seconds=120)
    interrupted.kill()
    interrupted.wait()

    done = playbook("site.yml", "--limit", bare_host)
    again = playbook("site.yml", "--limit", bare_host)

    assert done.returncode == 0, done.stdout[-3000:]
    touched = {name for name, changed in changed_hosts(done.stdout).items() if changed}
    assert touched <= {bare_host, "localhost"}
    assert set(changed_hosts(again.stdout).values()) == {0}
    nodes = {view.node.spec.name: view.node.status.state for view in client.list_nodes()}
    assert nodes[bare_host] is NodeState.READY


def test_a_task_is_in_the_clusters_network_though_the_host_has_another(
    bare_host: str, client: Client, fleet: Callable[..., str]
) -> None:
    placement = Placement(constraints=(f"node.name == {bare_host}",))
    spec = ServiceSpec(name="there", image=f"{REGISTRY}/hello:1", placement=placement)

    client.apply_service(spec, ("name", "image", "placement"))
    wait_until(lambda: client.get_service("there").status.converged, seconds=30)

    (task,) = client.get_service("there").tasks
    assert IPv4Address(task.status.address) in IPv4Network("10.88.0.0/14")
    assert FOREIGN_NETWORK in fleet("ssh", bare_host, "ls /etc/cni/net.d/*")
    client.delete_service("there")
    wait_service_gone(client, "there", timeout=timedelta(seconds=30))


def test_reset_removes_the_node_and_restores_the_host(
    playbook: Playbook,
    bare_host: str,
    state_before: str,
    client: Client,
    fleet: Callable[..., str],
) -> None:
    refused = playbook("reset.yml", "--limit", bare_host)
    done = playbook("reset.yml", "--limit", bare_host, "-e", "warren_reset_confirm=yes")

    assert refused.returncode != 0
    assert "warren_reset_confirm" in refused.stdout
    assert done.returncode == 0, done.stdout[-3000:]
    assert fleet("ssh", bare_host, STATE) == state_before
    assert bare_host not in {view.node.spec.name for view in client.list_nodes()}


def put(name: str, source: Path, target: str) -> None:
    """Copies a file to a fleet host."""
    config = f"/var/lib/warren-fleet/{FLEET}/ssh_config"
    run("scp", "-q", "-F", config, str(source), f"{name}:{target}")
