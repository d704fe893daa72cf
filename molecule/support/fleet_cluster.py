"""A cluster on a local fleet of its own, for the suites that create and remove their hosts."""

import json
import os
import shutil
import subprocess
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime
from pathlib import Path
from typing import Any, Self

import pytest
import yaml
from conftest import ROOT, run
from warren.client.client import Client, connect

from tests.fleet import fleets, ssh

MANAGERS = ("m1", "m2", "m3")
PASSPHRASE = "correct horse battery"
PLAYBOOK_SECONDS = 1200
KEEP_FLEET = bool(os.environ.get("WARREN_KEEP_FLEET"))
"""Whether a suite leaves its hosts running, and uses those of an earlier run."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FleetCluster:
    """The managers, which also run tasks, and any further workers."""

    name: str
    """The name of the fleet, the cluster and its context."""
    subnet: str
    """The first three octets of the fleet's addresses."""
    managers: tuple[str, ...] = MANAGERS
    workers: tuple[str, ...] = ()
    release: str = "trixie"
    other_releases: Mapping[str, str] = field(default_factory=dict, hash=False)
    """The release of each host that does not run `release`."""
    checkout: Path = ROOT
    """The source tree whose playbooks, Python package and bundle are used."""
    ansible_playbook: Path = Path("ansible-playbook")
    existing_inventory: Path | None = None
    """The inventory of hosts that `create_hosts` did not create."""

    @property
    def fleet_name(self) -> str:
        return self.name

    @property
    def hosts(self) -> tuple[str, ...]:
        return (*self.managers, *self.workers)

    @property
    def registry(self) -> str:
        return f"{self.subnet}.1:5000"

    @property
    def directory(self) -> Path:
        """Holds the inventory and the output of the playbooks, also after the hosts are gone."""
        return ROOT / "dist" / "fleets" / self.fleet_name

    def at_commit(self, commit: str, directory: Path) -> Self:
        """Returns this cluster as operated with an earlier commit, which it extracts."""
        archive, checkout = directory / "release.tar", directory / commit
        command = ["git", "archive", "--output", archive, commit]
        done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
        if done.returncode:
            pytest.fail(
                f"This test needs commit {commit} ({done.stderr.strip()}). "
                "If the clone is shallow, run `git fetch --unshallow`.",
                pytrace=False,
            )
        checkout.mkdir()
        run("tar", "-xf", str(archive), "-C", str(checkout))
        return replace(self, checkout=checkout, ansible_playbook=Path("ansible-playbook"))

    def create_hosts(self, variables: dict[str, Any]) -> None:
        """Replaces any earlier fleet of this name with bare hosts, a registry and an inventory."""
        self.fleet("down")
        shutil.rmtree(self.directory, ignore_errors=True)
        Path(os.environ["WARREN_CONFIG_DIR"], f"contexts/{self.name}.yml").unlink(missing_ok=True)
        self.boot(*self.hosts)
        run("python3", "-m", "tests.fleet", "registry", "up", "--name", self.fleet_name)
        inventory = self.directory / "inventory"
        groups = ("--managers", ",".join(self.managers), "--workers", ",".join(self.hosts))
        self.fleet("inventory", "--out", str(inventory), *groups)
        (inventory / "group_vars").mkdir()
        self.set_variables(
            {
                "warren_cluster_name": self.name,
                # All hosts share the CPUs of one machine with Ansible.
                "warren_cluster_node_down_after": "60s",
                "warren_sandbox_reserve": 1,
                "warren_ingress": True,
                "warren_containerd_registries": [{"host": self.registry, "insecure": True}],
                **variables,
            }
        )

    def set_variables(self, variables: dict[str, Any]) -> None:
        """Adds or changes variables of all hosts in the inventory."""
        path = self.directory / "inventory/group_vars/all.yml"
        before = yaml.safe_load(path.read_text()) if path.exists() else {}
        path.write_text(yaml.safe_dump(before | variables))

    def boot(self, *hosts: str) -> None:
        releases = {host: self.other_releases.get(host, self.release) for host in hosts}
        for release in dict.fromkeys(releases.values()):
            names = ",".join(host for host in hosts if releases[host] == release)
            options = ("--subnet", f"{self.subnet}.0/24", "--release", release, "--compile-once")
            self.fleet("up", "--names", names, *options)

    def destroy_host(self, host: str) -> None:
        """Cuts the power and deletes the disk. `boot` then creates a bare host of that name."""
        self.fleet("kill", host)
        shutil.rmtree(fleets.existing(self.fleet_name).host(host).root)

    def fleet(self, verb: str, *arguments: str) -> None:
        run("python3", "-m", "tests.fleet", verb, "--name", self.fleet_name, *arguments)

    def address(self, host: str) -> str:
        return fleets.existing(self.fleet_name).host(host).address

    def ssh(self, host: str, command: str) -> str:
        fleet = fleets.existing(self.fleet_name)
        return run(*ssh.argv(fleet, fleet.host(host), command)).stdout.strip()

    def client(self) -> Client:
        return connect(context=self.name)

    def play(self, playbook: str, *options: str, **variables: Any) -> str:
        """Runs a playbook that must succeed, and returns its output."""
        code, output = self._run(playbook, options, variables)
        assert code == 0, output[-5000:]
        return output

    def run_module(self, module: str, **options: Any) -> None:
        """Runs one module of the collection on the control node."""
        play = {
            "hosts": "localhost",
            "connection": "local",
            "gather_facts": False,
            "vars": {"ansible_python_interpreter": "{{ ansible_playbook_python }}"},
            "tasks": [{f"warren.core.{module}": {"context": self.name, **options}}],
        }
        path = self.directory / f"{module}.yml"
        path.write_text(yaml.safe_dump([play]))
        self.play(str(path))

    def refusal(self, playbook: str, *options: str, **variables: Any) -> str:
        """Runs a playbook that must fail, and returns its output."""
        code, output = self._run(playbook, options, variables)
        assert code != 0, output[-5000:]
        return output

    def warren(self, *arguments: str, succeeds: bool = True) -> str:
        """Runs the CLI, checks whether it succeeds, and returns its output."""
        code, output = self._logged(arguments[0], "warren", "--context", self.name, *arguments)
        assert (code == 0) == succeeds, output[-5000:]
        return output

    def _run(
        self, playbook: str, options: tuple[str, ...], variables: dict[str, Any]
    ) -> tuple[int, str]:
        extra = json.dumps({"warren_bundle": self.checkout / "bundle", **variables}, default=str)
        inventory = self.existing_inventory or self.directory / "inventory"
        command = [self.ansible_playbook, "-i", inventory, playbook, "-e", extra]
        return self._logged(Path(playbook).stem, *command, *options)

    def _logged(self, name: str, *command: str | Path) -> tuple[int, str]:
        environment = {
            **os.environ,
            "ANSIBLE_CONFIG": str(self.checkout / "ansible.cfg"),
            "ANSIBLE_FORCE_COLOR": "0",
            "ANSIBLE_NOCOLOR": "1",
            "PYTHONPATH": f"{self.checkout / 'agent'}:{ROOT / 'tests/speed'}",
            "WARREN_BACKUP_PASSPHRASE": PASSPHRASE,
        }
        self.directory.mkdir(parents=True, exist_ok=True)
        log = self.directory / f"{datetime.now().astimezone():%H%M%S.%f}-{name}.log"
        with log.open("w") as output:
            done = subprocess.run(
                command,
                cwd=self.checkout,
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.STDOUT,
                timeout=PLAYBOOK_SECONDS,
            )
        return done.returncode, log.read_text()
