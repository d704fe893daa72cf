"""Measures the cost of a playbook task that changes nothing.

Run `python -m tests.bench.module_tasks`. `--record` also updates docs/reference/benchmarks.md. The
manager is a real process on loopback with mTLS, and its worker is simulated. "Another Python" is
how Ansible runs a task on a host: it packages the module, and a new interpreter imports everything.
"""

import argparse
import os
import resource
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from xml.etree import ElementTree

import yaml
from warren.model.nodes import NodeState
from warren.model.services import Port, ServiceSpec
from warren.pki import certificates

from tests.bench import figures
from tests.bench.manager_latency import API_PORT
from tests.bench.task_node import TaskNode
from tests.contract.support.manager_processes import Host, form_cluster, hosts, wait_until

ROOT = Path(__file__).resolve().parents[2]
SERVICES = 20
TASKS = 20
NAMES = [f"web-{number}" for number in range(SERVICES)]
IMAGE = "registry.example/web:1"
TASK = "task with an unchanged service, median and worst"
PROCESSOR = "… processor time, with Ansible's own; sent to another Python"
APPLY = f"{SERVICES} unchanged services in one task"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("--record", action="store_true", help="write docs/reference/benchmarks.md")
    parser.add_argument(
        "--busy", action="store_true", help="mark the results as from a busy machine"
    )
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as made, _cluster(Path(made)) as environment:
        another = f"{sys.prefix}/bin/./python3"  # Ansible sees this as a different Python
        here = _measure(Path(made), environment, sys.executable)
        sent = _measure(Path(made), environment, another)
    here[PROCESSOR] += sent[PROCESSOR]
    others = {"task, sent to another Python": sent[TASK], "20 services, likewise": sent[APPLY]}
    for name, values in {**here, **others}.items():
        print(f"{name:64} {figures.quantity(tuple(map(figures.short, values)), 's')}")
    for name, values in here.items() if options.record else ():
        figures.record(name, figures.WARREN, values, busy=options.busy)


@contextmanager
def _cluster(directory: Path) -> Iterator[dict[str, str]]:
    """Runs a cluster with converged services, and yields an operator's environment."""
    with hosts(directory, 1) as made:
        manager = form_cluster(made)
        worker = TaskNode(manager, made, 1)
        try:
            wait_until(lambda: _is_ready(manager), "the worker is ready")
            with manager.client() as client:
                for name in NAMES:
                    ports = (Port(name="http", target=80, published=8000 + NAMES.index(name)),)
                    spec = ServiceSpec(name=name, image=IMAGE, replicas=2, ports=ports)
                    client.apply_service(spec, ("name", "image", "replicas", "ports"))
                wait_until(
                    lambda: all(view.status.converged for view in client.list_services()),
                    "all services run",
                )
            yield _operator(manager, directory)
        finally:
            worker.close()


def _is_ready(host: Host) -> bool:
    with host.client() as client:
        return all(view.node.status.state is NodeState.READY for view in client.list_nodes())


def _operator(manager: Host, directory: Path) -> dict[str, str]:
    key = certificates.new_key()
    with manager.client() as client:
        issued = client.issue_operator_certificate(certificates.signing_request(key, "op"), "op")
    texts = {"CA_CERT": issued.ca_certificate, "CLIENT_CERT": issued.certificate, "CLIENT_KEY": key}
    for name, text in texts.items():
        (directory / name).write_text(text)
    return {
        **os.environ,
        **{f"WARREN_{name}": str(directory / name) for name in texts},
        "WARREN_ENDPOINTS": f"{manager.address}:{API_PORT}",
        "ANSIBLE_CONFIG": str(ROOT / "ansible.cfg"),
    }


def _measure(
    directory: Path, environment: Mapping[str, str], python: str
) -> dict[str, tuple[float, ...]]:
    """Returns the seconds for each result name, excluding the overhead of the play."""
    service = {"warren.core.warren_service": {"name": NAMES[0], "image": IMAGE}}
    manifests = [{"name": name, "image": IMAGE, "replicas": 2} for name in NAMES]
    apply = {"warren.core.warren_apply": {"services": manifests}}
    _one, processor = _play([service], directory, environment, python)
    tasks, with_more = _play([service] * (TASKS + 1), directory, environment, python)
    applied, _processor = _play([service, *[apply] * 5], directory, environment, python)
    return {
        TASK: figures.summary(tasks[1:]),
        PROCESSOR: ((with_more - processor) / TASKS,),
        APPLY: (statistics.median(applied[1:]),),
    }


def _play(
    tasks: list[dict[str, object]], directory: Path, environment: Mapping[str, str], python: str
) -> tuple[list[float], float]:
    """Returns the seconds of each task and the total CPU time."""
    playbook, results = directory / "play.yml", Path(tempfile.mkdtemp(dir=directory))
    play = {
        "hosts": "localhost",
        "gather_facts": False,
        "vars": {"ansible_connection": "local", "ansible_python_interpreter": python},
        "tasks": [
            {"name": f"task {number}", **task, "register": "done", "failed_when": "done is changed"}
            for number, task in enumerate(tasks)
        ],
    }
    playbook.write_text(yaml.safe_dump([play], sort_keys=False))
    told = {"ANSIBLE_CALLBACKS_ENABLED": "ansible.builtin.junit", "JUNIT_OUTPUT_DIR": str(results)}
    before = _processor_time()
    command = [Path(sys.executable).with_name("ansible-playbook"), "-i", "localhost,", playbook]
    subprocess.run(
        command, env={**environment, **told}, check=True, stdout=subprocess.PIPE, cwd=ROOT
    )
    used = _processor_time() - before
    (report,) = results.glob("*.xml")
    cases = ElementTree.parse(report).iter("testcase")
    return [float(case.get("time", "nan")) for case in cases], used


def _processor_time() -> float:
    """Returns the CPU time of all child processes that have exited."""
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


if __name__ == "__main__":
    main()
