"""Measures the control node's CPU time per host for `site.yml --check` on simulated bare hosts.

    python -m tests.bench.control_node           record both results; ten minutes of CPU time
    python -m tests.bench.control_node 300 1000  print the first result for these numbers of hosts

The first result covers the whole playbook. Its roles, templates, filters and action plugins are
real, and each module is packaged for its host. It excludes SSH, the bundle, and the tasks that
check mode skips without a cluster, such as the API calls that wait for each node. A run with only
the managers is subtracted, so that Ansible's startup does not inflate the result for few hosts.

That would take an hour for 1,000 hosts. The second result therefore covers only the cluster role's
steps for a worker, and ends the play after a sample of its hosts.
"""

import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Mapping, Sequence
from ipaddress import IPv4Address
from pathlib import Path

from tests.bench import figures

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
MANAGERS = 3
SAMPLE = 7
WHOLE = "`site.yml --check`, control node per host"
STEPS = "steps of the cluster role, control node per worker"


def main(sizes: Sequence[int]) -> int:
    whole = whole_playbook(sizes or (10, 100))
    if not sizes:
        figures.record(WHOLE, figures.WARREN, whole)
        figures.record(STEPS, figures.WARREN, [worker_steps(size) for size in (10, 100, 1000)])
    return 0


def whole_playbook(sizes: Sequence[int]) -> list[float]:
    """Returns the CPU seconds per host for each number of hosts."""
    base = cpu_seconds(MANAGERS, "site.yml")
    values = []
    for size in sizes:
        values.append((cpu_seconds(size, "site.yml") - base) / (size - MANAGERS))
        print(f"site.yml on {size} hosts: {values[-1]:.2f} s of CPU time per host", flush=True)
    return values


def worker_steps(size: int) -> float:
    """Returns the CPU seconds that one worker's cluster steps take in a play of `size` hosts."""
    steps = [
        {"ansible.builtin.import_role": {"name": "warren.core.cluster", "tasks_from": name}}
        for name in ("join", "ready", "conditions")
    ]
    facts = json.dumps({"ansible_facts": {"warren_host": {"member": {}}}, "__cluster_live": {}})
    play = {"hosts": "warren_workers:!warren_managers", "gather_facts": False, "serial": SAMPLE}
    seconds = []
    with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:
        for tasks in ([], steps):
            ended = {**play, "tasks": [*tasks, {"ansible.builtin.meta": "end_play"}]}
            Path(file.name).write_text(json.dumps([ended]))
            seconds.append(cpu_seconds(size, file.name, "-e", facts))
    value = (seconds[1] - seconds[0]) / SAMPLE
    print(f"cluster steps among {size} hosts: {value:.2f} s of CPU time per worker", flush=True)
    return value


def cpu_seconds(count: int, *arguments: str) -> float:
    """Runs a playbook on `count` hosts, and returns the CPU time of all of its processes."""
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory) / "hosts.json"
        path.write_text(json.dumps(inventory([f"n{number}" for number in range(count)])))
        environment = {
            **os.environ,
            "ANSIBLE_CONNECTION_PLUGINS": str(HERE / "connection_plugins"),
            "WARREN_CONFIG_DIR": directory,
        }
        argv = ["ansible-playbook", "-i", str(path), "--check", *arguments]
        before = os.times()
        done = subprocess.run(
            argv, cwd=ROOT, env=environment, input="", capture_output=True, text=True
        )
        after = os.times()
    if done.returncode:
        raise SystemExit(f"the run on {count} hosts failed:\n{done.stdout[-3000:]}{done.stderr}")
    return sum(after[2:4]) - sum(before[2:4])


def inventory(names: Sequence[str]) -> Mapping[str, object]:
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
    sys.exit(main([int(size) for size in sys.argv[1:]]))
