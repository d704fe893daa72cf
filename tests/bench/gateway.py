"""Measures the gateway's cost to a manager: `python -m tests.bench.gateway [--seconds 30]`.

One real manager without tasks is measured with the gateway off and on. Lists of 1,000 services with
5,000 tasks are built in this process. All times are CPU time.
"""

import argparse
import tempfile
import time
from collections.abc import Callable
from datetime import timedelta
from pathlib import Path

import requests
from warren.manager.gateway import lists
from warren.manager.gateway.lists import ListQuery
from warren.model.accesses import AccessRole
from warren.model.clusters import ClusterSpec
from warren.state.cluster import ClusterState
from warren.testing.builders import a_node, a_service, a_state, a_task

from tests.bench.processes import Process
from tests.contract.support.manager_processes import Host, form_cluster, hosts, wait_until

PORT = 21442
SERVICES, REPLICAS, NODES = 1000, 5, 50
ROUNDS = 5


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("--seconds", type=float, default=30.0, help="duration of each measurement")
    seconds = parser.parse_args().seconds
    with tempfile.TemporaryDirectory() as name, hosts(Path(name), 1) as made:
        host = form_cluster(made)
        before = _at_rest(host, seconds)
        _open(host)
        after = _at_rest(host, seconds)
    print(f"memory of an idle manager: {before[0]:.1f} MB, with the gateway {after[0]:.1f} MB")
    print(f"CPU time: {before[1]:.2f} % of a core, with the gateway {after[1]:.2f} %")
    state = _large_state()
    everything = ListQuery(limit=SERVICES)
    _print("1,000 services, as a table", lambda: lists.services(state, everything, is_short=True))
    _print("1,000 services, in full", lambda: lists.services(state, everything))
    _print("a page of 100 services", lambda: lists.services(state, ListQuery()))
    _print("a page of 100 of 5,000 tasks", lambda: lists.tasks(state, ListQuery()))


def _open(host: Host) -> None:
    """Enables the gateway and completes one request, so that all its modules are loaded."""
    ca = host.config.state_dir / "pki/ca.crt"
    with host.client() as client, requests.Session() as session:
        session.trust_env = False
        client.apply_cluster(ClusterSpec(gateway_port=PORT), ("gateway_port",))
        token = client.create_token("bench", role=AccessRole.VIEWER, valid=timedelta(hours=1))
        headers = {"authorization": f"Bearer {token.text}"}

        def answers() -> bool:
            url = f"https://{host.address}:{PORT}/api/v1/services"
            try:
                return session.get(url, headers=headers, verify=str(ca), timeout=5).ok
            except requests.ConnectionError:
                return False

        wait_until(answers, "the gateway answers")


def _at_rest(host: Host, seconds: float) -> tuple[float, float]:
    """Returns the idle manager's memory in MB and its CPU use in percent of a core."""
    assert host.process is not None
    process = Process(pid=host.process.pid)
    begun, used = time.monotonic(), process.seconds
    time.sleep(seconds)
    share = (process.seconds - used) / (time.monotonic() - begun) * 100
    rollup = Path(f"/proc/{process.pid}/smaps_rollup").read_text().splitlines()
    sizes = dict(line.split()[:2] for line in rollup[1:])
    return int(sizes["Private_Dirty:"]) * 1024 / 1e6, share


def _large_state() -> ClusterState:
    names = [f"web{number}" for number in range(SERVICES)]
    tasks = [
        a_task(slot, f"n{(place + slot) % NODES}", service=name)
        for place, name in enumerate(names)
        for slot in range(1, REPLICAS + 1)
    ]
    return a_state(
        nodes=[a_node(f"n{number}") for number in range(NODES)],
        services=[a_service(name, replicas=REPLICAS) for name in names],
        tasks=tasks,
    )


def _print(what: str, make: Callable[[], object]) -> None:
    """Prints the median CPU time of several rounds."""
    spent = []
    for _ in range(ROUNDS):
        begun = time.process_time()
        make()
        spent.append(time.process_time() - begun)
    print(f"{what}: {sorted(spent)[ROUNDS // 2] * 1000:.0f} ms")


if __name__ == "__main__":
    main()
