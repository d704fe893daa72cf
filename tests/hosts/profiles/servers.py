"""A rented server: the hosts of a profile, and a user who installs and maintains them."""

import os
import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path
from unittest import mock

from warren.client.client import Client, connect
from warren.client.readiness.node_readiness import wait_ready

from tests.harness import ROOT, commands
from tests.harness.cluster import Cluster
from tests.harness.waiting import EMULATED_SECONDS, wait_for
from tests.hosts.quickstart import newcomer
from tests.hosts.quickstart.newcomer import TRUST, Newcomer

PAGE = "Hello from the shop"
RESTART_NETWORK = "systemctl restart systemd-networkd"

# The mirror rarely has newer versions. A reinstallation runs the same maintainer scripts as an
# upgrade. It covers the packages that Warren has installed, and those of the system that it uses.
UPGRADE_PACKAGES = r"""
set -e
export DEBIAN_FRONTEND=noninteractive
own=$(apt-mark showmanual | grep -vxF -f /root/packages-before)
system=$(dpkg-query -W -f '${db:Status-Status} ${Package}\n' | sed -n 's/^installed //p' |
  grep -xE 'dbus|iptables.*|libc6|net(filter-persistent|plan.io)|python3[.0-9]*|runc|systemd.*')
apt-get -q update
apt-get -qy dist-upgrade
apt-get -qy install --reinstall $own $system
"""
# A server's systemd manages the cgroup v1 controllers from boot on. In a container, they become
# writable later, and systemd takes them over at its first re-execution, which moves all processes.
TAKE_CONTROLLERS = "systemctl daemon-reexec"
TASK_PROCESS = "pgrep --oldest --full '^/busybox httpd' || true"
BOOT_ID = "cat /proc/sys/kernel/random/boot_id"


@dataclass(frozen=True)
class Servers:
    """Each step ends by checking the nodes and requesting the page from each."""

    hosts: Cluster
    user: Newcomer
    login: str

    def run_as_login(self, command: str) -> str:
        """Runs a documented command with the login of these servers."""
        return self.user.run(re.sub(r"(?<=^warren init )\w+", self.login, command), TRUST)

    def follow_the_readme(self) -> None:
        for command in newcomer.commands(ROOT / "README.md", "Quick start"):
            assert "the CA rejected" not in self.run_as_login(command)
        self.check("m1")

    def maintain(self, script: str) -> str:
        """Runs a script on all hosts, which must restart no task. Returns its last output."""
        before = self._on_all(TASK_PROCESS)
        output = self._on_all(script)[-1]
        self.check(*self.hosts.hosts)
        assert any(before)
        assert self._on_all(TASK_PROCESS) == before
        return output

    def upgrade_packages(self) -> None:
        output = self.maintain(UPGRADE_PACKAGES)
        configured = set(re.findall(r"^Setting up ([^ :]+)", output, re.MULTILINE))
        assert configured >= {"containerd", "haproxy", "nftables", "systemd", "unbound"}

    def reboot(self) -> None:
        before = {"", *self._on_all(BOOT_ID)}
        self._on_all("systemd-run --quiet --on-active=1 systemctl reboot")
        # systemd waits 90 seconds for the application, which ignores SIGTERM.
        wait_for(self._boot_ids, before.isdisjoint)
        timeout = timedelta(seconds=EMULATED_SECONDS)
        with self._client() as client:
            for alias, host in newcomer.ALIASES.items():
                if host in self.hosts.hosts:
                    wait_ready(client, alias.partition(".")[0], timeout=timeout, conditions=True)
        self.check(*self.hosts.hosts)

    def check(self, *hosts: str) -> None:
        self.user.run("warren node check")
        for host in hosts:
            assert newcomer.page_from(self.user, self.hosts, host) == PAGE
            assert self.hosts.ssh(host, "systemctl --failed --plain --no-legend") == ""

    def _boot_ids(self) -> list[str]:
        """Returns "" for a host that is down."""
        queries = (self.hosts.ssh_command(host, BOOT_ID) for host in self.hosts.hosts)
        return [commands.attempt(*query).stdout.strip() for query in queries]

    def _client(self) -> Client:
        with mock.patch.dict(os.environ, self.user.environment(), clear=True):
            return connect()

    def _on_all(self, script: str) -> list[str]:
        return [self.hosts.ssh(host, script) for host in self.hosts.hosts]


@contextmanager
def rented(
    profile: str, home: Path, *, login: str = "root", names: tuple[str, ...] = ("m1",)
) -> Iterator[Servers]:
    hosts = Cluster(
        name=f"pr-{profile}",
        managers=names,
        profile=profile,
        tuned=False,
        variables={"warren_bundle": ""},
    )
    with hosts.bare(), newcomer.of(hosts, home) as user:
        for name in names:
            hosts.ssh(name, f"apt-mark showmanual > /root/packages-before && {TAKE_CONTROLLERS}")
        yield Servers(hosts, user, login)
