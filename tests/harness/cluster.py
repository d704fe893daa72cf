"""Creates a cluster on a local fleet, and operates it as a user does: by playbook, CLI and ssh.

    with Cluster(name="etcd", managers=("m1",), workers=("w1",)).installed() as cluster:
        cluster.play("backup.yml")

Use `bare` instead of `installed` if the test is about the installation.
"""

import json
import os
import shutil
import subprocess
import sys
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from datetime import datetime
from ipaddress import IPv4Network
from pathlib import Path
from typing import Any, Self

import pytest
import yaml
from warren.client import contexts
from warren.client.client import Client, connect
from warren.core.placement.condition_filters import is_starting
from warren.model.errors import WarrenError
from warren.model.nodes import NodeState

from tests.harness import ROOT, commands, snapshots, subnets
from tests.harness.fleet import base, fleets, locks, profiles, ssh, wan
from tests.harness.fleet import host as fleet_host
from tests.harness.waiting import EMULATED_SECONDS, wait_until

MANAGERS = ("m1", "m2", "m3")
PASSPHRASE = "correct horse battery"
FLEETS = ROOT / "dist/fleets"
KEEP_FLEET = bool(os.environ.get("WARREN_KEEP_FLEET"))
"""Whether the hosts keep running after a test, and `installed` uses those of an earlier run."""
FOR_SHARED_CPUS = {"warren_cluster_node_down_after": "60s", "warren_sandbox_reserve": 1}
FOR_EMULATED_CPUS = {
    "warren_cluster_node_down_after": "3m",
    "warren_cluster_heartbeat_interval": "5s",
    "warren_preflight_max_clock_skew": 120,
    "warren_cluster_wait_timeout": EMULATED_SECONDS,
    "warren_cluster_check_timeout": 180,
}


def use_test_contexts() -> None:
    """Makes this process and its children keep their contexts apart from the user's."""
    os.environ["WARREN_CONFIG_DIR"] = str(FLEETS / "config")


@dataclass(frozen=True, slots=True, kw_only=True)
class Cluster:
    """The managers, which also run tasks, and any further workers."""

    name: str
    """The name of the fleet, the cluster and its context."""
    managers: tuple[str, ...] = MANAGERS
    workers: tuple[str, ...] = ()
    release: str = "trixie"
    other_releases: Mapping[str, str] = field(default_factory=dict, hash=False)
    """The release of each host that does not run `release`."""
    vms: tuple[str, ...] = ()
    """The hosts that are virtual machines."""
    profile: str = ""
    """The profile of all hosts, such as `cloud`."""
    behind_nat: str = ""
    """The fleet that this one reaches through its router, if it has one."""
    link: wan.Link | None = None
    """The delay and loss between the hosts, which must be containers without a profile."""
    variables: Mapping[str, Any] = field(default_factory=dict, hash=False)
    """Inventory variables for all hosts, in addition to those of the harness."""
    groups: Mapping[str, tuple[str, ...]] = field(default_factory=dict, hash=False)
    """The hosts of further inventory groups, such as `warren_etcd`."""
    tuned: bool = True
    """False for Warren's default timeouts, and for none of the shortcuts of `fast_start`."""
    debian_only: bool = False
    """True for a separate bundle without the portable runtime and etcd, which builds faster."""
    checkout: Path = ROOT
    """The source tree whose playbooks, Python package and bundle are used."""
    ansible_playbook: Path = Path("ansible-playbook")

    @property
    def fleet_name(self) -> str:
        return self.name

    @property
    def hosts(self) -> tuple[str, ...]:
        return (*self.managers, *self.workers)

    @property
    def has_vms(self) -> bool:
        return bool(self.vms) or profiles.named(self.profile).vm

    @property
    def subnet(self) -> IPv4Network:
        return subnets.of(self.fleet_name)

    @property
    def gateway(self) -> str:
        """The address at which the hosts reach this machine."""
        return str(self.subnet[1])

    @property
    def registry(self) -> str:
        return f"{self.gateway}:5000"

    @property
    def directory(self) -> Path:
        """Holds the inventory and the output of the playbooks, also after the hosts are gone."""
        return FLEETS / self.fleet_name

    @property
    def inventory(self) -> Path:
        return self.directory / "inventory"

    @property
    def bundle(self) -> Path:
        return ROOT / ("dist/debian-bundle" if self.debian_only else "bundle")

    def address(self, host: str) -> str:
        return fleets.address_of(host, str(self.subnet))

    def root(self, host: str) -> Path:
        """Returns the host's root directory. For a VM, it has the files before the first boot."""
        return fleets.existing(self.fleet_name).host(host).root

    def at_commit(self, commit: str, directory: Path) -> Self:
        """Returns this cluster as operated with an earlier commit, which it extracts."""
        archive, checkout = directory / "release.tar", directory / commit
        done = commands.attempt("git", "archive", "--output", archive, commit)
        if done.returncode:
            pytest.fail(
                f"This test needs commit {commit} ({done.stderr.strip()}). "
                "If the clone is shallow, run `git fetch --unshallow`.",
                pytrace=False,
            )
        checkout.mkdir()
        commands.run("tar", "-xf", archive, "-C", checkout)
        return replace(self, checkout=checkout, ansible_playbook=Path("ansible-playbook"))

    # ------------------------------------------------------------ creation

    @contextmanager
    def bare(self, *, boot: bool = True) -> Iterator[Self]:
        """Provides bare hosts, a registry and an inventory during the block."""
        with self.removed_afterward():
            self.create_hosts(boot=boot)
            yield self

    @contextmanager
    def installed(self) -> Iterator[Self]:
        """Provides a running cluster during the block. Its registry has hello:1 and hello:2."""
        with self.removed_afterward():
            if not self.is_kept():
                self.create()
            yield self

    @contextmanager
    def removed_afterward(self) -> Iterator[Self]:
        try:
            yield self
        finally:
            if not KEEP_FLEET:
                self.remove()

    def is_kept(self) -> bool:
        """Returns True if the hosts of an earlier run are to be used."""
        return KEEP_FLEET and fleets.load(self.fleet_name) is not None

    def create(self) -> None:
        """Replaces any earlier fleet with an installed cluster, from its snapshot if possible."""
        self._reset()
        key, context = snapshots.key_of(self._description()), contexts.path_of(self.name)
        if snapshots.restore(self.fleet_name, key, context):
            self.write_inventory()
        else:
            self._add_hosts(boot=False)
            self.install()
            self.power_off(*self.hosts)
            self.fleet("registry down")
            snapshots.save(self.fleet_name, key, context)
        self.start()

    def start(self) -> None:
        """Boots an installed cluster and its registry, and waits for all nodes."""
        self.boot(*self.hosts)
        self.fleet("registry up")
        wait_until(self._is_ready, seconds=EMULATED_SECONDS)

    def create_hosts(self, *, boot: bool = True) -> None:
        """Replaces any earlier fleet with bare hosts, a registry and an inventory."""
        self._reset()
        self._add_hosts(boot=boot)

    def install(self) -> None:
        """Pushes the example image, boots the hosts and runs site.yml.

        A VM gets its packages before its first boot, because that is much faster than emulation.
        """
        self.push_example_image()
        for host in self.vms:
            with self.booted_as_container(host):
                self.play("tests/harness/install_node.yml", "--limit", host)
        self.boot(*self.hosts)
        self.play("site.yml")

    def build_bundle(self) -> None:
        """Brings the bundle of this checkout up to date."""
        parts = {"warren_bundle_releases": fleets.RELEASES} if self.debian_only else {}
        extra = json.dumps({"warren_bundle_dir": str(self.bundle), **parts})
        with locks.held("bundle"):
            commands.run("ansible-playbook", "-i", "localhost,", "bundle.yml", "-e", extra)

    def push_example_image(self) -> None:
        for tag in "1", "2":
            commands.run("examples/hello/build.sh", self.registry, tag)

    def remove(self) -> None:
        self.fleet("down")

    def write_inventory(self) -> None:
        """Writes the inventory of these hosts, in place of any earlier one."""
        shutil.rmtree(self.inventory, ignore_errors=True)
        roles = ("--managers", ",".join(self.managers), "--workers", ",".join(self.hosts))
        self.fleet("inventory", "--out", str(self.inventory), *roles)
        groups = {name: {"hosts": dict.fromkeys(hosts)} for name, hosts in self.groups.items()}
        if groups:
            (self.inventory / "more-groups.yml").write_text(yaml.safe_dump(groups))
        self.set_variables({"warren_bundle": str(self.bundle), **self._all_variables()})

    def set_variables(self, variables: Mapping[str, Any]) -> None:
        """Adds or changes variables of all hosts in the inventory."""
        path = self.inventory / "group_vars/all.yml"
        path.parent.mkdir(parents=True, exist_ok=True)
        before = yaml.safe_load(path.read_text()) if path.exists() else {}
        path.write_text(yaml.safe_dump({**before, **variables}))

    # ------------------------------------------------------------ hosts

    def boot(self, *hosts: str, create_only: bool = False) -> None:
        """Boots the hosts that are off, after creating those that do not exist."""
        options = ["--subnet", str(self.subnet)]
        options += ["--compile-once"] if self.tuned else []
        options += ["--profile", self.profile] if self.profile else []
        options += ["--behind-nat", self.behind_nat] if self.behind_nat else []
        kinds = {host: (self._release_of(host), host in self.vms) for host in hosts}
        for release, is_vm in dict.fromkeys(kinds.values()):
            names = ",".join(host for host in hosts if kinds[host] == (release, is_vm))
            kind = ["--release", release, *(["--vm"] if is_vm else [])]
            self.fleet("up", "--names", names, *options, *kind, "--no-boot")
        if self.link and not wan.exists(fleets.existing(self.fleet_name)):
            self.set_link(self.link)
        if not create_only:
            self.fleet("up", "--names", ",".join(hosts))

    def set_link(self, link: wan.Link) -> None:
        self.fleet("link", f"--round-trip={link.round_trip_ms}", f"--loss={link.loss_percent}")

    @contextmanager
    def booted_as_container(self, host: str) -> Iterator[None]:
        """Runs the files of a VM as a container, which is possible before its first boot."""
        self.fleet("start", "--as-container", host)
        yield
        self.fleet("stop", host)

    def power_off(self, *hosts: str) -> None:
        """Shuts the hosts down cleanly, all at the same time."""
        fleet = fleets.existing(self.fleet_name)
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda name: fleet_host.stop(fleet, fleet.host(name)), hosts))

    def destroy_host(self, host: str) -> None:
        """Cuts the power and deletes the disk. `boot` then creates a bare host of that name."""
        self.fleet("kill", host)
        shutil.rmtree(self.root(host))

    def fleet(self, verb: str, *arguments: str) -> str:
        """Runs a command of `python3 -m tests.fleet` on this fleet."""
        command = (sys.executable, "-m", "tests.fleet", *verb.split(), "--name", self.fleet_name)
        return commands.run(*command, *arguments).stdout

    def ssh(self, host: str, script: str) -> str:
        """Runs a script that must succeed on a host, and returns its output."""
        return commands.run(*self.ssh_command(host, script)).stdout.strip()

    def ssh_command(self, host: str, *words: str) -> list[str]:
        fleet = fleets.existing(self.fleet_name)
        return ssh.argv(fleet, fleet.host(host), *words)

    # ------------------------------------------------------------ playbooks and clients

    def play(self, playbook: str, *options: str, **variables: Any) -> str:
        """Runs a playbook that must succeed, and returns its output."""
        return commands.checked(self._play(playbook, options, variables)).stdout

    def refusal(self, playbook: str, *options: str, **variables: Any) -> str:
        """Runs a playbook that must fail, and returns its output."""
        done = self._play(playbook, options, variables)
        assert done.returncode != 0, done.stdout[-commands.SHOWN_CHARACTERS :]
        return done.stdout

    def deploy(self, *services: Mapping[str, Any]) -> str:
        """Deploys services with deploy-service.yml, which waits until they have converged."""
        return self.play(
            "deploy-service.yml", services=services, deploy_wait_timeout=EMULATED_SECONDS
        )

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

    def client(self) -> Client:
        return connect(context=self.name)

    def warren(self, *arguments: str | Path, succeeds: bool = True) -> str:
        """Runs the CLI, checks whether it succeeds, and returns all that it prints."""
        done = self._logged(str(arguments[0]), "warren", *arguments)
        assert (done.returncode == 0) == succeeds, done.stdout[-commands.SHOWN_CHARACTERS :]
        return done.stdout

    def warren_json(self, *arguments: str) -> Any:
        return json.loads(commands.checked(self.attempt("warren", *arguments, "-o", "json")).stdout)

    def in_task(self, service: str, script: str) -> str:
        """Runs a shell script in a task of the example image, and returns its standard output."""
        return self.execute(service, "/bin/busybox", "sh", "-c", script)

    def execute(self, service: str, *command: str) -> str:
        """Runs a command that must succeed in a task, and returns its standard output."""
        done = self.attempt("warren", "exec", service, "--", *command)
        return commands.checked(done).stdout.strip()

    def attempt(self, *command: str | Path, stdin: str = "") -> subprocess.CompletedProcess[str]:
        """Runs a command with this cluster's context, and returns its result even if it fails."""
        environment = self.environment()
        return commands.attempt(*command, stdin=stdin, environment=environment, timeout=3600)

    def environment(self) -> dict[str, str]:
        fast_start = f":{ROOT / 'tests/harness/fast_start'}" if self.tuned else ""
        return {
            **os.environ,
            "ANSIBLE_CONFIG": str(self.checkout / "ansible.cfg"),
            "ANSIBLE_FORCE_COLOR": "0",
            "ANSIBLE_NOCOLOR": "1",
            "PYTHONPATH": f"{self.checkout / 'agent'}{fast_start}",
            "WARREN_BACKUP_PASSPHRASE": PASSPHRASE,
            "WARREN_CONTEXT": self.name,
        }

    def _release_of(self, host: str) -> str:
        return self.other_releases.get(host, self.release)

    def _all_variables(self) -> dict[str, Any]:
        return {
            "warren_cluster_name": self.name,
            "warren_containerd_registries": [{"host": self.registry, "insecure": True}],
            **(FOR_SHARED_CPUS if self.tuned else {}),
            **(FOR_EMULATED_CPUS if self.has_vms else {}),
            **self.variables,
        }

    def _description(self) -> list[object]:
        """Returns what distinguishes this installation from another of the same sources."""
        images = {
            host: base.Image(
                release=self._release_of(host), vm=host in self.vms, profile=self.profile
            ).directory.name
            for host in self.hosts
        }
        bundle = (self.bundle / "manifest.json").read_text()
        network = (self.behind_nat, self.profile)
        return [images, bundle, self.managers, self.groups, *network, self._all_variables()]

    def _reset(self) -> None:
        self.remove()
        shutil.rmtree(self.directory, ignore_errors=True)
        contexts.remove(self.name)
        if self.variables.get("warren_bundle") != "":
            self.build_bundle()

    def _add_hosts(self, *, boot: bool) -> None:
        self.boot(*self.hosts, create_only=not boot)
        self.fleet("registry up")
        self.write_inventory()

    def _is_ready(self) -> bool:
        """Returns True once all nodes can get tasks. Their stored state is always `ready`."""
        with suppress(WarrenError), self.client() as client:
            return all(view.reachable for view in client.get_cluster().managers) and all(
                view.node.status.state is NodeState.READY
                and not (view.conditions_stale or is_starting(view.node))
                for view in client.list_nodes()
            )
        return False

    def _play(
        self, playbook: str, options: tuple[str, ...], variables: dict[str, Any]
    ) -> subprocess.CompletedProcess[str]:
        if self.checkout != ROOT:
            variables = {"warren_bundle": self.checkout / "bundle", **variables}
        extra = json.dumps(variables, default=str)
        command = (self.ansible_playbook, "-i", self.inventory, playbook, "-e", extra, *options)
        return self._logged(Path(playbook).stem, *command)

    def _logged(self, name: str, *command: str | Path) -> subprocess.CompletedProcess[str]:
        """Writes the output to a file as it appears, so that a hanging playbook can be examined."""
        self.directory.mkdir(parents=True, exist_ok=True)
        log = self.directory / f"{datetime.now().astimezone():%H%M%S.%f}-{name}.log"
        with log.open("w") as output:
            done = subprocess.run(
                command,
                cwd=self.checkout,
                env=self.environment(),
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.STDOUT,
                timeout=3600 if self.has_vms else 1200,
            )
        return subprocess.CompletedProcess(command, done.returncode, log.read_text())
