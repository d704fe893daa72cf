"""Tests that the ports of the SSH server are found wherever they are set."""

from pathlib import Path

import pytest
from warren.drivers.firewall.ssh_ports import SshPorts

CONFIG, UNIT = "etc/ssh/sshd_config", "usr/lib/systemd/system/ssh.socket"
ENABLED = {"etc/systemd/system/sockets.target.wants/ssh.socket": "", UNIT: "ListenStream=22\n"}
LISTENING = {"proc/net/tcp6": "heading\n0: 00000000:08AE 0:0 0A 0 0 0 0 0 7\n", "proc/9/cgroup": ""}


@pytest.mark.parametrize(
    ("files", "ports"),
    [
        ({}, set()),
        ({CONFIG: "#Port 23\nListenAddress fe80::1\nGatewayPorts no"}, {22}),
        ({CONFIG: "port=23\n ListenAddress [::1]:24\nListenAddress 192.0.2.1:25"}, {23, 24, 25}),
        (
            {
                CONFIG: 'Include /etc/ssh/sshd_config.d/*.conf "own"',
                "etc/ssh/sshd_config.d/a.conf": "Port 23",
                "etc/ssh/own": "Port 24\nInclude own",
            },
            {23, 24},
        ),
        (ENABLED, {22}),
        (
            {
                **ENABLED,
                "etc/systemd/system/ssh.socket.d/a.conf": "ListenStream=\nListenStream=[::]:23",
            },
            {23},
        ),
        ({UNIT: "ListenStream=22"}, set()),
        ({**LISTENING, "proc/9/comm": "sshd\n"}, {2222}),
        ({**LISTENING, "proc/9/comm": "postgres\n"}, set()),
        (
            {**LISTENING, "proc/9/comm": "sshd\n", "proc/9/cgroup": "0::/warren.slice/a.scope"},
            set(),
        ),
    ],
)
def test_the_ports_are_found(tmp_path: Path, files: dict[str, str], ports: set[int]) -> None:
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    (tmp_path / "proc/9/fd").mkdir(parents=True)
    (tmp_path / "proc/9/fd/3").symlink_to("socket:[7]")

    assert SshPorts(tmp_path, tmp_path / "proc").read() == ports
