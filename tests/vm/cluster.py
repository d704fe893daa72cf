"""A fleet with virtual machines, operated as a user would: by playbooks, `warren` and ssh."""

import dataclasses
import json
import os
import subprocess
import sys
import time
import urllib.request
from contextlib import contextmanager
from pathlib import Path

import pytest
import yaml

from tests.fleet import fleets, ssh

ROOT = Path(__file__).resolve().parents[2]
TIMEOUT_S = 400
"""The timeout for one step on an emulated CPU."""


@dataclasses.dataclass(frozen=True, kw_only=True)
class Cluster:
    name: str
    subnet: str
    directory: Path

    @property
    def registry(self):
        return f"{self.fleet.gateway}:5000"

    @property
    def fleet(self):
        return fleets.existing(self.name)

    def address(self, name):
        return self.fleet.host(name).address

    def fleet_command(self, verb, *arguments):
        argv = (sys.executable, "-m", "tests.fleet", *verb.split(), "--name", self.name)
        return self.run(*argv, *arguments)

    def create_host(self, name, *options):
        """Creates a host without booting it."""
        where = ("--subnet", self.subnet, "--names", name)
        self.fleet_command("up", *where, "--compile-once", "--no-boot", *options)

    def write_inventory(self, *, managers, workers, **variables):
        groups = ("--managers", managers, "--workers", workers)
        self.fleet_command("inventory", "--out", str(self.directory / "inventory"), *groups)
        defaults = {
            "warren_cluster_name": self.name,
            "warren_bundle": str(ROOT / "bundle"),
            "warren_containerd_registries": [{"host": self.registry, "insecure": True}],
            # An emulated CPU needs these longer limits.
            "warren_cluster_node_down_after": "3m",
            "warren_cluster_heartbeat_interval": "5s",
            "warren_preflight_max_clock_skew": 120,
            "warren_cluster_wait_timeout": TIMEOUT_S,
        }
        text = yaml.safe_dump(defaults | variables)
        (self.directory / "inventory/group_vars").mkdir(exist_ok=True)
        (self.directory / "inventory/group_vars/all.yml").write_text(text)

    @contextmanager
    def booted_as_container(self, name):
        """Runs a VM's files as a container before its first boot, to install packages natively."""
        self.fleet_command("start", "--as-container", name)
        yield
        self.fleet_command("stop", name)

    def play(self, playbook, *arguments):
        inventory = ("-i", str(self.directory / "inventory"))
        return self.run("ansible-playbook", *inventory, playbook, *arguments)

    def deploy(self, *services):
        """Deploys services as the README does, and waits until they have converged."""
        path = self.directory / "services.yml"
        declaration = {"services": list(services), "deploy_wait_timeout": TIMEOUT_S}
        path.write_text(yaml.safe_dump(declaration))
        return self.play("deploy-service.yml", "-e", f"@{path}")

    def warren(self, *arguments):
        return self.run("warren", *arguments)

    def warren_json(self, *arguments):
        return json.loads(self.warren(*arguments, "-o", "json"))

    def in_task(self, service, script):
        """Runs a shell script in a task of the service, and returns its output."""
        return self.warren("exec", service, "--", "/bin/busybox", "sh", "-c", script)

    def on_host(self, name, script):
        return self.run(*ssh.argv(self.fleet, self.fleet.host(name), script))

    def get(self, name, port, *, site=None):
        """Returns the body of an HTTP request to a host, or the error if it fails."""
        headers = {"Host": site} if site else {}
        request = urllib.request.Request(f"http://{self.address(name)}:{port}/", headers=headers)
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                request, timeout=10
            ) as response:
                return response.read().decode().strip()
        except OSError as error:
            return repr(error)

    def run(self, *argv):
        done = self.attempt(*argv)
        assert done.returncode == 0, f"{' '.join(argv)}\n{done.stdout[-6000:]}{done.stderr[-3000:]}"
        return done.stdout.strip()

    def attempt(self, *argv):
        environment = {
            **os.environ,
            "ANSIBLE_CONFIG": str(ROOT / "ansible.cfg"),
            "ANSIBLE_NOCOLOR": "1",
            "WARREN_CONFIG_DIR": str(self.directory / "contexts"),
            "WARREN_CONTEXT": self.name,
        }
        print(time.strftime("%T"), *argv)  # pytest shows this when a test fails
        return subprocess.run(
            argv,
            cwd=ROOT,
            env=environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=3600,
        )


@contextmanager
def empty_cluster(name, subnet, directory):
    """Provides a fleet without hosts and an up-to-date bundle, and removes the fleet afterwards."""
    cluster = Cluster(name=name, subnet=subnet, directory=directory)
    cluster.fleet_command("down")
    try:
        cluster.run("ansible-playbook", "bundle.yml")
        yield cluster
    finally:
        cluster.fleet_command("down")


@contextmanager
def cluster_with_vm_worker(name, subnet, directory, release):
    """Provides the manager m1, a container, and the worker w1, a VM.

    To save time, the VM's packages are installed before its first boot.
    """
    with empty_cluster(name, subnet, directory) as cluster:
        cluster.create_host("m1")
        cluster.create_host("w1", "--vm", "--release", release)
        cluster.fleet_command("start", "m1")
        cluster.fleet_command("registry up")
        cluster.run("examples/hello/build.sh", cluster.registry)
        cluster.write_inventory(managers="m1", workers="m1,w1", warren_sandbox_reserve=0)
        with cluster.booted_as_container("w1"):
            cluster.play("tests/vm/install_node.yml")
        cluster.fleet_command("start", "w1")
        cluster.play("site.yml")
        yield cluster


def wait_for(read, accept):
    """Polls `read` until `accept` returns True for its value, and returns that value."""
    deadline = time.monotonic() + TIMEOUT_S
    while not accept(value := read()):
        if time.monotonic() > deadline:
            pytest.fail(f"timed out after {TIMEOUT_S} s; the last value was {value!r}")
        time.sleep(1)
    return value
