"""Tests the scripts that raise and restore kernel limits, on a copy of /proc in a directory."""

import shlex
import subprocess
from pathlib import Path

import jinja2
import pytest
import yaml

ROLES = Path(__file__).resolve().parents[3] / "roles"
DEFAULTS = {
    "ipv4/neigh/default/gc_thresh1": 128,
    "ipv4/neigh/default/gc_thresh2": 512,
    "ipv4/neigh/default/gc_thresh3": 1024,
    "netfilter/nf_conntrack_max": 262144,
    "netfilter/nf_conntrack_buckets": 262144,
}
THRESHOLD, CONNTRACK = "ipv4/neigh/default/gc_thresh3", "netfilter/nf_conntrack_max"


class Host:
    """A host with 8 GiB of memory and the kernel's default limits."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.is_container = False
        (root / "run/warren").mkdir(parents=True)
        for name, value in DEFAULTS.items():
            self.set(name, value)
        (root / "proc/meminfo").write_text("MemTotal:        8132456 kB\n")

    def set(self, name: str, value: int) -> None:
        path = self.root / "proc/sys/net" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"{value}\n")

    def limits(self) -> dict[str, int]:
        return {name: int((self.root / "proc/sys/net" / name).read_text()) for name in DEFAULTS}

    def start(self, neighbors: int = 16384, connections: int | str = "auto") -> None:
        jinja = jinja2.Environment()
        jinja.filters["quote"] = shlex.quote
        template = jinja.from_string((ROLES / "agent/templates/kernel-limits.sh.j2").read_text())
        self._run(
            template.render(warren_neighbor_table_size=neighbors, warren_conntrack_max=connections)
        )

    def reset(self) -> None:
        tasks = yaml.safe_load((ROLES / "reset/tasks/settings.yml").read_text())
        (task,) = (each for each in tasks if each.get("register") == "__reset_limits")
        self._run(task["ansible.builtin.shell"]["cmd"])

    def _run(self, script: str) -> None:
        for directory in ("/proc/", "/run/"):
            script = script.replace(directory, f"{self.root}{directory}")
        script = script.replace("systemd-detect-virt", "true" if self.is_container else "false")
        subprocess.run(["sh", "-c", script], check=True, capture_output=True)


@pytest.fixture
def host(tmp_path: Path) -> Host:
    return Host(tmp_path)


def test_the_limits_are_raised_and_a_reset_restores_them(host: Host) -> None:
    host.start()
    raised = list(host.limits().values())
    host.start(neighbors=65536)
    host.reset()

    assert raised == [2048, 8192, 16384, 1048576, 262144]
    assert host.limits() == DEFAULTS


def test_an_administrators_higher_value_is_never_lowered(host: Host) -> None:
    host.set(THRESHOLD, 100_000)
    host.start()
    host.set(CONNTRACK, 5_000_000)
    host.start()
    host.reset()

    assert host.limits() == {**DEFAULTS, THRESHOLD: 100_000, CONNTRACK: 5_000_000}


def test_zero_leaves_the_limits_unchanged(host: Host) -> None:
    host.start(neighbors=0, connections=0)

    assert host.limits() == DEFAULTS


def test_a_container_leaves_the_limits_to_its_machine(host: Host) -> None:
    host.is_container = True

    host.start()

    assert host.limits() == DEFAULTS


def test_a_missing_setting_does_not_stop_the_others(host: Host) -> None:
    (host.root / "proc/sys/net" / THRESHOLD).unlink()

    host.start(connections=400_000)

    assert (host.root / "proc/sys/net" / CONNTRACK).read_text() == "400000\n"
