"""Measures the speed of durable writes through the API: `python -m tests.bench.api_writes`.

Managers are real processes on loopback with real disks. This process is the client and uses an
operator certificate over mTLS. Each write applies a service without tasks, so it is synced on a
quorum and wakes the leader's loops, but causes no further writes.
"""

import argparse
import os
import statistics
import tempfile
import threading
import time
from pathlib import Path

from warren.client import Client
from warren.client.connection import Connection, Credentials
from warren.model.services import ServiceSpec
from warren.pki import certificates

from tests.bench import figures
from tests.bench.manager_latency import API_PORT, grow
from tests.bench.processes import Process
from tests.contract.support.manager_processes import Host, hosts

IMAGE = "registry.example/web:1"
WARM_UP = 20
"""The number of writes before the measured ones."""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("--managers", type=int, default=3)
    parser.add_argument("--writes", type=int, default=1000, help="number of sequential writes")
    parser.add_argument("--clients", type=int, default=64, help="number of concurrent clients")
    parser.add_argument("--each", type=int, default=50, help="number of writes per client")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory, hosts(Path(directory), options.managers) as h:
        leader = grow(h)
        others = [host for host in h if host is not leader]
        for name, first in (("leader", leader), ("follower", others[0] if others else None)):
            if first is None:
                continue
            connection = operator_connection(leader, [first, *(x for x in h if x is not first)])
            before = _cpu(h)
            p50, p99 = latency_ms(connection, options.writes)
            print(f"one write, via {name}: p50 {p50:.2f} ms, p99 {p99:.2f} ms")
            leader_ms = _print_cpu(h, leader, before, options.writes + WARM_UP)
            before = _cpu(h)
            rate = throughput(connection, options.clients, options.each)
            print(f"{options.clients} in flight, via {name}: {rate:.0f} writes/s")
            _print_cpu(h, leader, before, options.clients * (options.each + 1))
            if first is leader:
                figures.offer("one write through the API, p50, p99", p50, p99)
                figures.offer("64 writes in flight through the API", rate)
                figures.offer("leader's CPU time for a write", leader_ms)


def operator_connection(leader: Host, order: list[Host]) -> Connection:
    """Returns an operator's connection that tries the managers in the given order."""
    key = certificates.new_key()
    with leader.client() as client:
        issued = client.issue_operator_certificate(certificates.signing_request(key, "op"), "op")
    credentials = Credentials(
        ca_cert=issued.ca_certificate, client_cert=issued.certificate, client_key=key
    )
    endpoints = tuple(f"{host.address}:{API_PORT}" for host in order)
    return Connection(endpoints=endpoints, credentials=credentials, source="bench")


def latency_ms(connection: Connection, count: int) -> tuple[float, float]:
    """Returns the median and the 99th percentile of sequential writes."""
    with Client(connection) as client:
        for number in range(WARM_UP):
            write(client, "register", -number - 1)
        times = []
        for number in range(count):
            begin = time.perf_counter()
            write(client, "register", number)
            times.append((time.perf_counter() - begin) * 1000)
    return statistics.median(times), statistics.quantiles(times, n=100)[98]


def throughput(connection: Connection, clients: int, each: int) -> float:
    """Returns the writes per second of concurrent clients."""
    begin: list[float] = []
    barrier = threading.Barrier(clients, action=lambda: begin.append(time.perf_counter()))

    def work(number: int) -> None:
        with Client(connection, timeout=60.0) as client:
            write(client, f"register-{number}", -1)
            barrier.wait()
            for count in range(each):
                write(client, f"register-{number}", count)

    threads = [threading.Thread(target=work, args=(number,)) for number in range(clients)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    return clients * each / (time.perf_counter() - begin[0])


def write(client: Client, name: str, number: int) -> None:
    spec = ServiceSpec(name=name, image=IMAGE, replicas=0, labels={"n": str(number)})
    client.apply_service(spec, ("image", "replicas", "labels"))


def _cpu(made: list[Host]) -> dict[str, float]:
    """Returns each process's CPU time so far, in seconds."""
    own = os.times()
    used = {"client": own.user + own.system}
    for host in made:
        assert host.process is not None
        used[host.name] = Process(pid=host.process.pid).seconds_with_children
    return used


def _print_cpu(made: list[Host], leader: Host, before: dict[str, float], writes: int) -> float:
    """Prints each process's CPU time per write, and returns the leader's in ms."""
    after = _cpu(made)
    spent = {name: (after[name] - before[name]) / writes * 1000 for name in after}
    leader_ms = spent.pop(leader.name)
    print(f"  leader's CPU time per write: {leader_ms:.2f} ms", end="; ")
    print(", ".join(f"{name} {ms:.2f} ms" for name, ms in spent.items()))
    return leader_ms


if __name__ == "__main__":
    main()
