"""Tests the preflight checks that need no host."""

import os
import socket
from pathlib import Path

import pytest
from ansible_collections.warren.core.plugins.action.warren_preflight import difference
from ansible_collections.warren.core.plugins.module_utils.host import (
    dpkg,
    host_networks,
    host_system,
)
from ansible_collections.warren.core.plugins.modules import warren_preflight


@pytest.mark.parametrize(
    ("read", "skew"),
    [(100.0, 0.0), (104.0, 0.0), (110.0, 0.0), (410.0, 300.0), (-200.0, -300.0)],
)
def test_clock_skew_excludes_the_round_trip_time(read: float, skew: float) -> None:
    assert difference(read, sent_at=100.0, received_at=110.0) == skew


def test_a_port_in_use_is_reported_with_its_process() -> None:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as holder:
        holder.bind(("127.0.0.1", 0))
        port = holder.getsockname()[1]

        found = host_networks.port_problems("udp", [port])

    assert len(found) == 1
    assert found[0].startswith(f"port {port}/udp is in use by ")
    assert f"(pid {os.getpid()})" in found[0]


def test_an_ingress_port_in_use_is_reported_with_advice() -> None:
    with socket.socket(socket.AF_INET, socket.SOCK_STREAM) as holder:
        holder.bind(("127.0.0.1", 0))
        holder.listen()
        port = holder.getsockname()[1]

        found = host_networks.port_problems("tcp", [port], host_networks.EDGE_PORT_HINT)

    name = Path("/proc/self/comm").read_text().strip()
    assert found == [
        f"port {port}/tcp is in use by {name} (pid {os.getpid()}), but the HTTP ingress needs it: "
        "stop that program, or remove the host from warren_edges"
    ]


def test_a_file_that_closes_during_the_search_does_not_hide_its_process(monkeypatch):
    with socket.create_server(("127.0.0.1", 0)) as holder:
        names = ("closed", str(holder.fileno()))
        monkeypatch.setattr(Path, "iterdir", lambda path: [path / name for name in names])

        (found,) = host_networks.port_problems("tcp", [holder.getsockname()[1]])

    assert f"(pid {os.getpid()})" in found


def test_a_port_that_is_released_during_the_search_is_accepted(monkeypatch):
    search = host_networks.owner_of
    with socket.create_server(("127.0.0.1", 0)) as holder:
        monkeypatch.setattr(
            host_networks, "owner_of", lambda inode: holder.close() or search(inode)
        )

        assert host_networks.port_problems("tcp", [holder.getsockname()[1]]) == []


def test_a_port_whose_program_restarts_during_the_search_is_reported(monkeypatch):
    search, holders = host_networks.owner_of, [socket.create_server(("127.0.0.1", 0))]
    address = holders[0].getsockname()

    def restart_once(inode):
        if len(holders) == 1:
            holders[0].close()
            holders.append(socket.create_server(address))
        return search(inode)

    monkeypatch.setattr(host_networks, "owner_of", restart_once)
    found = host_networks.port_problems("tcp", [address[1]])
    holders[1].close()

    assert len(found) == 1


def test_a_free_port_is_accepted() -> None:
    with socket.socket(socket.AF_INET, socket.SOCK_STREAM) as probe:
        probe.bind(("127.0.0.1", 0))
        port = probe.getsockname()[1]

    assert host_networks.port_problems("tcp", [port]) == []


ROUTES = """\
Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT
eth0\t00000000\t010200C0\t0003\t0\t0\t0\t00000000\t0\t0\t0
eth0\t0000000A\t010200C0\t0003\t0\t0\t0\t000000FF\t0\t0\t0
eth0\t000200C0\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0
docker0\t00035C0A\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0
*\t0003580A\t00000000\t0201\t0\t0\t0\t00FFFFFF\t0\t0\t0
warren0\t0000580A\t00000000\t0001\t0\t0\t0\t0000FCFF\t0\t0\t0
"""


def test_an_overlap_with_the_default_podman_subnet_is_reported(tmp_path: Path) -> None:
    networks = {"mesh": "10.86.0.0/16", "tasks": "10.88.0.0/14"}
    assert host_networks.podman_problems(networks, tmp_path) == []
    for name, text in {
        "usr/bin/podman": "",
        "usr/share/containers/containers.conf": '#default_subnet = "10.1.0.0/16"\n',
    }.items():
        (tmp_path / name).parent.mkdir(parents=True)
        (tmp_path / name).write_text(text)

    (found,) = host_networks.podman_problems(networks, tmp_path)

    assert "tasks 10.88.0.0/14 overlaps podman's default subnet 10.88.0.0/16" in found
    (tmp_path / "etc/containers").mkdir(parents=True)
    (tmp_path / "etc/containers/containers.conf").write_text('default_subnet = "10.130.0.0/16"\n')
    assert host_networks.podman_problems(networks, tmp_path) == []


def test_overlapping_networks_are_reported() -> None:
    networks = {"mesh": "10.86.0.0/16", "tasks": "10.88.0.0/14", "vips": "10.92.0.0/16"}

    assert host_networks.network_problems(networks, ROUTES) == [
        "vips 10.92.0.0/16 overlaps the host's route to 10.92.3.0/24 on docker0"
    ]
    assert host_networks.network_problems({**networks, "mesh": "10.91.0.0/16"}, "") == [
        "mesh 10.91.0.0/16 overlaps tasks 10.88.0.0/14"
    ]
    assert host_networks.network_problems({"mesh": "ten"}, "") == [
        "mesh is not an IPv4 network: Expected 4 octets in 'ten'"
    ]


DOCKER = "containerd.io|{version}|ii |containerd, runc|containerd, runc|\n"


@pytest.mark.parametrize(
    ("listing", "problems"),
    [
        (DOCKER.format(version="1.7.27-1"), []),
        ("containerd|1.4.13|ii |||\n", []),
        (
            DOCKER.format(version="1.4.13-1"),
            [
                "package containerd.io provides containerd 1.4.13-1, but Warren requires 1.6 or "
                "later: upgrade it"
            ],
        ),
        (
            "other|1|ii ||runc|\n",
            [
                "the installed package other conflicts with runc, which Warren needs, and Warren "
                "never removes packages: remove other manually, or exclude this host"
            ],
        ),
    ],
)
def test_an_existing_runtime_is_used_or_reported(listing: str, problems: list[str]) -> None:
    names = ["containerd", "runc"]

    assert warren_preflight.package_problems(names, dpkg.parse(listing)) == problems


def test_finds_the_data_directory_of_containerd(tmp_path: Path) -> None:
    config = tmp_path / "config.toml"
    config.write_text('disabled_plugins = ["cri"]\nroot = "/data/containerd"\noom_score = 0\n')

    assert warren_preflight.containerd_directories(config) == {"root": "/data/containerd"}
    assert warren_preflight.containerd_directories(tmp_path / "none.toml") == {}


def test_a_daemon_directory_that_is_a_link_is_reported(tmp_path: Path) -> None:
    (tmp_path / "lib").mkdir()
    (tmp_path / "log").symlink_to("/data/log")

    found = host_system.directory_problems([tmp_path / "lib", tmp_path / "log", tmp_path / "no"])

    assert found == [
        f"{tmp_path}/log is a symbolic link to /data/log, which prevents systemd from starting "
        "the daemons: replace it with a directory and mount the disk there"
    ]
