"""Measures the control node's CPU time per host for `site.yml --check` on simulated bare hosts.

    python -m tests.bench.control_node                        10, 100 and 1,000 hosts; records them
    python -m tests.bench.control_node 10 300 --tags cluster  other sizes, or a part; prints only

The playbook, roles, templates, filters and action plugins are real, and each module is packaged for
its host. The measurement excludes SSH, the bundle, and the tasks that check mode skips without a
cluster, such as the API calls that wait for each node. The time for a run with only the managers is
subtracted, so that Ansible's startup does not inflate the result for few hosts.
"""

import argparse
import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from ipaddress import IPv4Address
from pathlib import Path

from tests.bench import figures

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
SIZES = (10, 100, 1000)
MANAGERS = 3
FIGURE = "`site.yml --check`, control node per host"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("sizes", nargs="*", type=int, help=f"host counts above {MANAGERS}")
    parser.add_argument("--tags", default="all", help="the tags of site.yml to run")
    options = parser.parse_args()
    base = cpu_seconds(MANAGERS, options.tags)
    values = []
    for size in options.sizes or SIZES:
        values.append((cpu_seconds(size, options.tags) - base) / (size - MANAGERS))
        print(f"{size} hosts: {values[-1]:.2f} s of CPU time per host", flush=True)
    if not options.sizes and options.tags == "all":
        figures.record(FIGURE, figures.WARREN, values)
    return 0


def cpu_seconds(count: int, tags: str) -> float:
    """Runs the playbook on `count` hosts, and returns the CPU time of all of its processes."""
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory) / "hosts.json"
        path.write_text(json.dumps(inventory([f"n{number}" for number in range(count)])))
        environment = {
            **os.environ,
            "ANSIBLE_CONNECTION_PLUGINS": str(HERE / "connection_plugins"),
            "WARREN_CONFIG_DIR": directory,
        }
        argv = ["ansible-playbook", "-i", str(path), "site.yml", "--check", "--tags", tags]
        before = os.times()
        done = subprocess.run(
            argv,
            cwd=ROOT,
            env=environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
        )
        after = os.times()
    if done.returncode:
        raise SystemExit(f"site.yml failed on {count} hosts:\n{done.stdout[-3000:]}{done.stderr}")
    return (
        after.children_user + after.children_system - before.children_user - before.children_system
    )


def inventory(names: Sequence[str]) -> dict[str, object]:
    """Returns an inventory in which all hosts are workers, and the first ones also managers."""
    first = IPv4Address("198.18.0.1")
    hosts = {name: {"ansible_host": str(first + number)} for number, name in enumerate(names)}
    variables = {
        "ansible_connection": "simulated",
        "ansible_python_interpreter": "/usr/bin/python3",
        "warren_agent_package": "warren-cluster[daemon]",
    }
    return {
        "warren_managers": {"hosts": dict.fromkeys(names[:MANAGERS])},
        "warren_workers": {"hosts": hosts, "vars": variables},
    }


if __name__ == "__main__":
    sys.exit(main())
