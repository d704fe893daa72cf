"""Defines the five-host cluster that many suites in tests/hosts share.

    python -m tests.harness.shared run pytest tests/hosts/traffic

`run` starts the cluster with the service `hello`, runs the command, and removes the hosts. Molecule
installs Warren itself, on one host fewer, so it only calls `create-hosts` and `remove`.
"""

import argparse
import os
import signal
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import yaml

from tests.harness import ROOT, commands
from tests.harness.cluster import Cluster, use_test_contexts

CLUSTER = Cluster(
    name="shared",
    workers=("w1", "w2"),
    other_releases={"w2": "bookworm"},
    variables={
        "warren_cluster_node_down_after": "12s",
        # The first two nodes fill the task network, so that all tests also cover an extra one.
        "warren_cluster_task_network": "10.88.0.0/23",
        "warren_cluster_extra_task_networks": ["10.89.0.0/16"],
        "warren_ingress": True,
        "warren_allow_devices": ["nvidia.com/gpu"],
    },
)
FOR_MOLECULE = replace(
    CLUSTER, workers=("w1",), other_releases={"w1": "bookworm"}, debian_only=True
)
FLEET, HOSTS, INVENTORY, REGISTRY = CLUSTER.name, CLUSTER.hosts, CLUSTER.inventory, CLUSTER.registry


def on_host(host: str, *command: str) -> str:
    """Runs a command that must succeed on a host, and returns its output."""
    return commands.run(*CLUSTER.ssh_command(host, *command)).stdout


def warren(*arguments: str | Path, stdin: str = "") -> subprocess.CompletedProcess[str]:
    """Runs the CLI, and returns its result even if it fails."""
    return CLUSTER.attempt("warren", *arguments, stdin=stdin)


def inventory_with(host: str, directory: Path) -> tuple[str, str]:
    """Returns playbook options that add one worker to the inventory.

    The shared inventory is not changed, because concurrent tests read it.
    """
    workers = {"hosts": {host: {"ansible_host": CLUSTER.address(host)}}}
    path = directory / f"{host}.yml"
    path.write_text(yaml.safe_dump({"warren_workers": workers}))
    return "-i", str(path)


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.harness.shared", description=__doc__)
    parser.add_argument("verb", choices=("run", "create-hosts", "remove"))
    parser.add_argument("command", nargs=argparse.REMAINDER)
    options = parser.parse_args()
    use_test_contexts()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    match options.verb:
        case "run":
            return _run(options.command or parser.error("run needs a command"))
        case "create-hosts":
            FOR_MOLECULE.create_hosts()
            FOR_MOLECULE.push_example_image()
        case "remove":
            CLUSTER.remove()
    return 0


def _run(command: list[str]) -> int:
    with CLUSTER.installed():
        CLUSTER.play("molecule/cluster/deploy.yml")
        environment = {
            **os.environ,
            "WARREN_CONTEXT": FLEET,
            # These options are for the `host` fixture of testinfra.
            "PYTEST_ADDOPTS": f"--connection=ansible --hosts=all --ansible-inventory={INVENTORY}",
        }
        return subprocess.run(command, cwd=ROOT, env=environment).returncode


if __name__ == "__main__":
    sys.exit(main())
