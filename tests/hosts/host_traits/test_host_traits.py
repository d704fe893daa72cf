"""Runs a cluster of two Debian 13 hosts that have the programs which other systems come with.

Both hosts run the real systemd-resolved, NetworkManager and Docker. At first m1 uses ufw and w1
uses firewalld, and then they swap. m1 has the system runtime, and w1 the portable one. The tests
share one fleet and run in order.
"""

import json
import re
import shutil
import socket
import subprocess
from collections.abc import Iterator
from functools import partial
from pathlib import Path

import pytest

from tests.contract.support import images
from tests.harness import ROOT, debs
from tests.harness.cluster import Cluster
from tests.harness.commands import changed_hosts
from tests.harness.waiting import wait_until
from tests.hosts.support.ingress import request_via

HOSTS = ("m1", "w1")
PACKAGES = (
    *("systemd-resolved", "network-manager", "docker.io", "docker-cli"),
    *("ufw", "firewalld", "nftables"),
)
PORTS = {"m1": 8080, "w1": 8081}
"""The published port of each host's service."""
GATEWAY_PORT, FOREIGN_PORT = 7442, 5999
EXTRA_NETWORK = "10.96.0.0/14"
CLUSTER = Cluster(
    name="traits",
    managers=("m1",),
    workers=("w1",),
    variables={
        "warren_cluster_extra_task_networks": [EXTRA_NETWORK],
        "warren_gateway_port": GATEWAY_PORT,
        "warren_ingress": True,
        "warren_sandbox_reserve": 0,
    },
)
CTR = {"m1": "ctr", "w1": "/opt/warren/runtime/bin/ctr -a /run/warren-containerd/containerd.sock"}
UNBOUND_CONF = "/var/lib/warren-dns/unbound.conf"
"""The configuration of the DNS server on w1."""
UPSTREAMS = (str(CLUSTER.subnet[201]), str(CLUSTER.subnet[202]))
"""Addresses of m1 at which the site's DNS server listens."""
SITE_DNS = f"""
server:
  interface: {UPSTREAMS[0]}
  interface: {UPSTREAMS[1]}
  access-control: {CLUSTER.subnet} allow
  username: ""
  chroot: ""
  pidfile: ""
  local-zone: "." static
  local-zone: "site.example." redirect
  local-data: "site.example. A 192.0.2.7"
"""
UNMANAGED = "interface-name:host0;interface-name:veth???????"
"""The uplink and Docker's links, whose names are one character shorter than those of Warren's.

These hosts lack udev, whose rules exclude such links. NetworkManager would race with Docker, and
sometimes take a container's link off the bridge.
"""
PREPARE = f"""
set -e
ln -sf /run/systemd/resolve/stub-resolv.conf /etc/resolv.conf
printf '[keyfile]\\nunmanaged-devices={UNMANAGED}\\n' > /etc/NetworkManager/conf.d/own.conf
ufw allow 22/tcp
ufw allow 443/tcp
ufw allow to {CLUSTER.subnet[200]}/30 port 53
firewall-offline-cmd --zone=dmz --add-interface=host0
firewall-offline-cmd --zone=dmz --add-service=dns
firewall-offline-cmd --zone=dmz --add-port=443/tcp
systemctl disable firewalld
"""
"""The administrator's settings. Warren needs port 443 too, and must leave that rule alone."""
STORED_RULES = "ufw show added; firewall-offline-cmd --list-all-zones | sed '/^docker/,/^$/d'"
"""Docker adds a zone of its own when it first starts with firewalld running."""
HOST_FETCH = (
    "python3 -c 'from urllib.request import urlopen;"
    """print(urlopen("http://{}", timeout=5).read().decode())' 2>&1; true"""
)
OF_DOCKER = """
systemctl show --property=MainPID,DropInPaths containerd docker
find /etc/containerd /etc/docker -type f -exec sha256sum {} + | sort
docker inspect --format '{{.State.Pid}} {{.State.StartedAt}}' own
"""


def on(host: str, command: str, data: bytes = b"") -> str:
    argv = CLUSTER.ssh_command(host, command)
    done = subprocess.run(argv, input=data, capture_output=True, check=False)
    assert done.returncode == 0, (command, done.stdout, done.stderr)
    return done.stdout.decode().strip()


def in_task(host: str, command: str) -> str:
    """Returns what the command prints in the host's task, or why it could not run."""
    return on("m1", f"warren exec -n {host}-web -- {command} 2>&1; true")


def install(host: str) -> None:
    """Installs the packages without starting their services."""
    root = CLUSTER.root(host)
    for package in PACKAGES:
        shutil.copytree(debs.fetched(package), root / "root/debs", dirs_exist_ok=True)
    (root / "usr/sbin/policy-rc.d").write_text("#!/bin/sh\nexit 101\n")
    (root / "usr/sbin/policy-rc.d").chmod(0o755)
    on(host, "DEBIAN_FRONTEND=noninteractive dpkg -iE debs/*.deb && rm /usr/sbin/policy-rc.d")


def reboot(host: str) -> None:
    CLUSTER.fleet("kill", host)
    CLUSTER.fleet("start", host)


def fetch(host: str, url: str) -> str:
    """Returns the page that the host's task gets, or the error."""
    return in_task(host, f"busybox timeout 3 busybox wget -qO- {url}")


def resolve(host: str, name: str) -> str:
    return in_task(host, f"busybox nslookup -type=a {name}")


def resolves_upstream(host: str) -> bool:
    return "192.0.2.7" in resolve(host, "a.site.example")


def is_open(host: str, port: int) -> bool:
    with socket.socket() as client:
        client.settimeout(2)
        return client.connect_ex((CLUSTER.address(host), port)) == 0


def serves(host: str) -> bool:
    """Returns True if the host's published ports and routes reach the tasks of both hosts."""
    urls = [f"http://{each}.example:{port}" for each, own in PORTS.items() for port in (80, own)]
    pages = [request_via(CLUSTER.address(host), url).strip() for url in urls]
    return pages == ["m1", "m1", "w1", "w1"]


def start_container(host: str, directory: Path) -> None:
    """Runs a web server in Docker that publishes only one of its two ports."""
    on(host, "docker load", (directory / "busybox.tar").read_bytes())
    serve = "echo docker > index.html; busybox httpd -p 81; exec busybox httpd -f -p 80"
    options = "--detach --name own --restart always --stop-timeout 0 --publish 8090:80"
    on(host, f"docker run {options} --entrypoint sh {images.BUSYBOX} -c '{serve}'")


def use_upstreams(host: str, *addresses: str) -> None:
    """Sets the DNS servers of the host's link, as a DHCP client would."""
    on(host, f"resolvectl dns host0 {' '.join(addresses) or repr('')}")


def forwarders(host: str) -> list[str]:
    return re.findall(r"forward-addr: (\S+)", on(host, f"cat {UNBOUND_CONF}"))


def printed_commands(output: str) -> list[str]:
    """Returns the commands that `--diff` shows."""
    return sorted(re.findall(r"^(?:ufw|firewall-cmd|systemctl|nmcli|iptables) .*", output, re.M))


@pytest.fixture(scope="module")
def hosts(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """Two hosts without Warren. Yields a directory with the image busybox.tar."""
    directory = tmp_path_factory.mktemp("traits")
    with CLUSTER.bare():
        (CLUSTER.inventory / "host_vars").mkdir()
        (CLUSTER.inventory / "host_vars/w1.yml").write_text("warren_runtime: portable\n")
        images.write_busybox(directory / "busybox.tar")
        for host in HOSTS:
            install(host)
            on(host, PREPARE)
        on("m1", "ufw --force enable")
        on("w1", "systemctl enable firewalld")
        for host in HOSTS:
            reboot(host)
            start_container(host, directory)
        on("w1", "firewall-cmd --zone=dmz --add-port=5998/tcp")
        yield directory


@pytest.fixture(scope="module")
def before(hosts: Path) -> dict[str, str]:
    """Returns the stored firewall rules of each host, and the state of Docker on w1."""
    return {**{host: on(host, STORED_RULES) for host in HOSTS}, "docker": on("w1", OF_DOCKER)}


@pytest.fixture(scope="module")
def planned(hosts: Path, before: dict[str, str]) -> str:
    """Returns the output of check mode before the installation."""
    return CLUSTER.play("site.yml", "--check", "--diff", "--tags", "firewall")


@pytest.fixture(scope="module")
def cluster(hosts: Path, planned: str) -> str:
    """Installs Warren, runs one web server on each host, and returns the output of site.yml."""
    output = CLUSTER.play("site.yml", "--diff")
    for address in UPSTREAMS:
        on("m1", f"ip address add {address}/32 dev host0")
    on("m1", "cat > /var/lib/unbound/site.conf", SITE_DNS.encode())
    on("m1", "systemd-run -p Type=notify unbound -d -c /var/lib/unbound/site.conf")
    for host in HOSTS:
        use_upstreams(host, UPSTREAMS[0])
        on(host, f"{CTR[host]} -n k8s.io images import -", (hosts / "busybox.tar").read_bytes())
    services = [
        {
            "name": f"{host}-web",
            "image": images.BUSYBOX,
            "command": ["sh", "-c", f"echo {host} > index.html; exec busybox httpd -f -p 80"],
            "ports": [{"name": "http", "target": 80, "published": port}],
            "routes": [{"host": f"{host}.example", "tls": "off"}],
            "health": {"tcp": {"port": 80}, "interval": "1s"},
            "resources": {"limits": {"memory": "32MiB"}},
            "oom_score_adj": 1000,
            "placement": {"constraints": [f"node.name == {host}"]},
        }
        for host, port in PORTS.items()
    ]
    CLUSTER.play("deploy-service.yml", "-e", json.dumps({"services": services}))
    return output


def assert_needed_traffic_passes() -> None:
    for host in HOSTS:
        wait_until(partial(serves, host), seconds=120)
    for host, other in (HOSTS, reversed(HOSTS)):
        wait_until(partial(resolves_upstream, host), seconds=60)
        vip = on(host, f"getent hosts {other}-web.warren.internal").split()[0]
        task = re.findall(r"10\.88\.\d+\.\d+", in_task(other, "busybox ip -4 -o address"))[0]

        assert [fetch(host, f"http://{each}-web") for each in HOSTS] == list(HOSTS)
        assert [fetch(host, f"http://{each}") for each in (vip, task)] == [other, other]
        assert on(host, HOST_FETCH.format(vip)) == other
        assert fetch(host, f"http://{CLUSTER.registry}/v2/") == "{}"
        assert "404" in fetch(host, f"http://{CLUSTER.address(host)}")
        assert "NXDOMAIN" in resolve(host, "unknown.example")
    assert [is_open("m1", port) for port in (7443, 7444, GATEWAY_PORT)] == [True] * 3
    assert re.findall(r"\bready\b", on("m1", "warren node ls")) == ["ready"] * 2


def assert_other_traffic_is_blocked() -> None:
    for host, other in (HOSTS, reversed(HOSTS)):
        on(host, f"systemd-run --unit=foreign --collect python3 -m http.server {FOREIGN_PORT}")
        mesh = re.findall(r"10\.86\.\d+\.\d+", on(host, "ip -4 -o address show warren0"))[0]
        url = f"{mesh}:{FOREIGN_PORT}"
        wait_until(lambda: "html" in on(other, HOST_FETCH.format(url)), seconds=30)  # noqa: B023
        container = on(host, "docker inspect --format '{{.NetworkSettings.IPAddress}}' own")

        assert "warren_" in on(other, HOST_FETCH.format(f"{mesh}:7446/metrics"))
        assert not is_open(host, FOREIGN_PORT)
        assert ["html" in fetch(each, f"http://{url}") for each in HOSTS] == [False, False]
        assert on(host, HOST_FETCH.format(f"{container}:81")) == "docker"
        assert "docker" not in fetch(host, f"http://{container}:81")
        assert fetch(other, f"http://{CLUSTER.address(host)}:8090") == "docker"
        assert "-P FORWARD DROP" in on(host, "iptables -S FORWARD")
        on(host, "systemctl stop foreign")


def test_unmanaged_firewalls_are_refused_with_the_documented_commands(hosts: Path) -> None:
    documented = re.findall(
        r"^((?:ufw|firewall-cmd|iptables) (?!blocks).*?)(?: +#.*)?$",
        (ROOT / "docs/install/firewalls.md").read_text().partition("## Add the rules yourself")[0],
        re.MULTILINE,
    )

    output = CLUSTER.refusal("site.yml", "-e", "warren_manage_firewall=false")

    assert set(changed_hosts(output).values()) == {0}
    assert len(documented) > 5
    assert [command for command in documented if command not in output] == []


def test_unmanaged_firewalls_are_not_changed(hosts: Path, before: dict[str, str]) -> None:
    options = "warren_manage_firewall=false warren_preflight_foreign_firewalls=ignore"

    output = CLUSTER.play("site.yml", "--tags", "firewall", "-e", options)

    assert "ufw allow 7443/tcp" in output
    assert "firewall-cmd --permanent --zone=dmz --add-port=51820/udp --add-port=80/tcp" in output
    assert [on(host, STORED_RULES) for host in HOSTS] == [before[host] for host in HOSTS]
    assert [host for host in HOSTS if "WARREN" in on(host, "iptables -S")] == []


def test_check_mode_shows_the_commands_that_then_run(planned: str, cluster: str) -> None:
    assert "ufw allow 7443/tcp comment 'Managed by Warren'" in printed_commands(planned)
    assert printed_commands(planned) == printed_commands(cluster)


@pytest.mark.usefixtures("cluster")
def test_only_the_needed_traffic_passes() -> None:
    assert_needed_traffic_passes()
    assert_other_traffic_is_blocked()


@pytest.mark.usefixtures("cluster")
def test_docker_and_the_runtime_rules_of_firewalld_are_untouched(before: dict[str, str]) -> None:
    assert on("w1", OF_DOCKER) == before["docker"]
    assert "5998/tcp" in on("w1", "firewall-cmd --zone=dmz --list-ports")


@pytest.mark.usefixtures("cluster")
@pytest.mark.parametrize("host", HOSTS)
def test_network_manager_leaves_only_the_listed_interfaces_alone(host: str) -> None:
    links = on(host, "ls /sys/class/net")
    task, docker = (re.findall(rf"veth\w{{{digits}}}\b", links)[0] for digits in (8, 7))

    listing = on(host, "nmcli --terse --fields DEVICE,STATE device")

    states = dict(line.split(":") for line in listing.splitlines())
    assert [states[name] for name in ("warren0", task, "host0", docker)] == ["unmanaged"] * 4
    assert states["docker0"] != "unmanaged"


@pytest.mark.usefixtures("cluster")
def test_a_second_run_changes_nothing(hosts: Path) -> None:
    assert set(changed_hosts(CLUSTER.play("site.yml")).values()) == {0}


@pytest.mark.usefixtures("cluster")
def test_the_user_learns_that_a_command_was_killed_and_the_task_keeps_running() -> None:
    in_task("w1", "sh -c 'echo kept > /tmp/marker'")

    printed = in_task("w1", "busybox dd if=/dev/zero of=/dev/null bs=100M count=1")

    assert "exit code 137 (killed, possibly at the task's memory limit)" in printed
    assert in_task("w1", "cat /tmp/marker") == "kept"


@pytest.mark.usefixtures("cluster")
@pytest.mark.parametrize("upstream", UPSTREAMS)
def test_queries_reach_the_current_upstream_of_resolved_without_a_loop(upstream: str) -> None:
    use_upstreams("w1", upstream)
    wait_until(lambda: forwarders("w1") == [upstream], seconds=60)
    wait_until(lambda: "192.0.2.7" in in_task("w1", "busybox nslookup a.site.example"), seconds=60)

    on_host = on("w1", "resolvectl query --cache=no unknown.example 2>&1; true")
    of_task = in_task("w1", "busybox nslookup -type=a unknown.example")

    assert "not found" in on_host
    assert "NXDOMAIN" in of_task
    assert on("w1", "getent hosts b.site.example").split()[0] == "192.0.2.7"
    assert on("w1", "getent hosts m1-web.warren.internal").startswith("10.92.")


@pytest.mark.usefixtures("cluster")
def test_a_new_worker_removes_the_loop_that_an_older_one_configured() -> None:
    use_upstreams("w1", UPSTREAMS[0])
    on("w1", "systemctl stop warren-worker")
    on("w1", f"sed -i 's/forward-addr: .*/forward-addr: 127.0.0.53/' {UNBOUND_CONF}")
    on("w1", "systemctl restart warren-dns warren-worker")

    wait_until(lambda: forwarders("w1") == [UPSTREAMS[0]], seconds=60)

    wait_until(lambda: "NXDOMAIN" in in_task("w1", "busybox nslookup old.example"), seconds=60)


@pytest.mark.usefixtures("cluster")
def test_services_resolve_when_resolved_has_no_upstream() -> None:
    use_upstreams("w1")

    wait_until(lambda: forwarders("w1") == [], seconds=60)

    wait_until(lambda: in_task("w1", "busybox wget -qO- http://m1-web") == "m1", seconds=60)
    assert on("w1", "getent hosts m1-web.warren.internal").startswith("10.92.")


@pytest.mark.usefixtures("cluster")
def test_the_rules_survive_a_reboot_reloads_and_a_restart_of_docker() -> None:
    reboot("w1")
    on("w1", "docker info && firewall-cmd --reload")
    on("m1", "ufw reload")
    for host in HOSTS:
        on(host, "systemctl restart docker NetworkManager")
        use_upstreams(host, UPSTREAMS[0])

    assert_needed_traffic_passes()
    assert_other_traffic_is_blocked()


@pytest.mark.usefixtures("cluster")
def test_a_firewall_that_is_turned_on_later_is_configured_by_the_next_run(hosts: Path) -> None:
    on("m1", "ufw disable && systemctl start firewalld && systemctl restart docker")
    on("w1", "systemctl stop firewalld && ufw --force enable && systemctl restart docker")

    CLUSTER.play("site.yml", "--tags", "firewall")
    # Without the rules for Docker, only those in ufw let forwarded packets pass.
    on("w1", "iptables -F WARREN-FORWARD")

    assert_needed_traffic_passes()
    assert_other_traffic_is_blocked()


@pytest.mark.usefixtures("cluster")
def test_rules_that_are_no_longer_needed_are_removed(hosts: Path) -> None:
    fewer = {"warren_ingress": False, "warren_gateway_port": 0}
    options = ("--diff", "-e", json.dumps({**fewer, "warren_cluster_extra_task_networks": []}))

    planned = CLUSTER.play("site.yml", "--check", *options)
    output = CLUSTER.play("site.yml", *options)

    active = on("m1", "firewall-cmd --list-all-zones; iptables -S") + on("w1", "iptables -S")
    assert printed_commands(planned) == printed_commands(output)
    assert re.findall(rf"\b80/tcp|ufw.*dport 80\b|{GATEWAY_PORT}|{EXTRA_NETWORK}", active) == []
    assert [fetch(host, "http://m1-web") for host in HOSTS] == ["m1", "m1"]


@pytest.mark.usefixtures("cluster")
def test_reset_removes_only_the_rules_of_warren(hosts: Path, before: dict[str, str]) -> None:
    """One firewall of each host is turned off, and has rules of Warren too."""
    docker = on("w1", OF_DOCKER)

    CLUSTER.play("reset.yml", "-e", "warren_reset_confirm=yes")

    running = on("m1", "firewall-cmd --list-all-zones")
    assert [on(host, STORED_RULES) for host in HOSTS] == [before[host] for host in HOSTS]
    assert re.findall(r"\d+/(?:tcp|udp)|10\.88\.|warren0", running) == ["443/tcp"]
    assert on("w1", OF_DOCKER) == docker
    for host in HOSTS:
        assert re.findall(r"(?i)warren|10\.88\.", on(host, "iptables -S")) == []
        assert on(host, "find /etc -iname '*warren*'") == ""
        assert request_via(CLUSTER.address(host), "http://docker:8090").strip() == "docker"
