"""Measures the running example, and prints each result beside its target: `make example-bench`.

The load generator, both hosts and the router share this machine's CPUs. The exit code is 1 if a
target is missed.
"""

import argparse
import collections
import contextlib
import dataclasses
import json
import os
import platform
import re
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

from tests.bench.processes import Process
from tests.harness.fleet import cgroups
from tests.harness.fleet.errors import FleetError
from tests.harness.fleet.host import on_network_of
from tests.hosts.example import archive, cluster, network
from tests.hosts.example.network import EDGE, HOME, PUBLIC, SITE, VISITOR

MB = 1_000_000
CONNECTIONS = 10_000
ORDINARY_CONNECTIONS = 64
PROGRAMS = ("haproxy", "wireguard-go", "hello")
"""The programs on the hosts that a request can pass."""


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class Target:
    name: str
    relation: str
    limit: float
    digits: int = 0

    def is_met(self, value: float) -> bool:
        return {"<": value < self.limit, ">": value > self.limit, ">=": value >= self.limit}[
            self.relation
        ]


SIZE = Target(name="Image size, MB", relation="<", limit=15, digits=1)
START = Target(name="Start, s", relation="<", limit=5, digits=1)
RATE = Target(name="Requests per second", relation=">", limit=10_000)
SERVED = Target(name="Concurrent connections", relation=">=", limit=CONNECTIONS)
MEMORY = Target(name="Memory, MB", relation="<", limit=50, digits=1)
PUSH = Target(name="Second push, MB", relation="<", limit=2, digits=2)

Result = tuple[Target, str, float]


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class Client:
    """Where the load comes from, and the URL that it requests."""

    prefix: Sequence[str]
    url: str

    def load(self, seconds: int) -> tuple[float, str]:
        """Returns the successful requests per second, and each program's CPU time for one."""
        before = cpu_seconds()
        options = ("--threads=1", f"--connections={ORDINARY_CONNECTIONS}", f"--duration={seconds}")
        report = cluster.run(*self.prefix, "wrk", *options, self.url)
        total, rate, failed = (
            float(match[1]) if (match := re.search(pattern, report)) else 0
            for pattern in (r"(\d+) requests in", r"Requests/sec: +(\S+)", r"3xx responses: (\d+)")
        )
        if not total:
            return 0, ""
        costs = {name: used / total * 1e6 for name, used in (cpu_seconds() - before).most_common()}
        text = ", ".join(f"{name} {cost:.0f}" for name, cost in costs.items() if cost >= 1)
        return rate * (total - failed) / total, text

    def served(self) -> int:
        program = (sys.executable, "-m", "tests.bench.example_connections")
        return int(cluster.run(*self.prefix, *program, self.url, str(CONNECTIONS)))


def measure(seconds: int, work: Path) -> Iterator[Result]:
    service = json.loads(cluster.run("warren", "service", "inspect", "hello", "-o", "json"))
    images = archive.images(cluster.ARCHIVE)
    for architecture, image in images.items():
        yield SIZE, f"{architecture}, unpacked", sum(map(len, image.files.values())) / MB
    native = images["arm64" if platform.machine() == "aarch64" else "amd64"]
    yield from without_warren(native.write_program(work), seconds)
    try:
        for replicas in 2, 4:
            yield from with_warren(replicas, service["vip"], seconds)
    finally:
        scale(service["replicas"])
    yield PUSH, "1 MB of 21 MB changed; bytes on the network", second_push(work) / MB


def without_warren(program: Path, seconds: int) -> Iterator[Result]:
    client = Client(prefix=network.inside(VISITOR), url="http://127.0.0.1:8080/")
    with subprocess.Popen([*client.prefix, program], stdout=subprocess.PIPE) as server:
        try:
            server.stdout.readline()  # It is listening.
            yield RATE, "without Warren, loopback", client.load(seconds)[0]
            yield MEMORY, "without Warren", peak_memory(server.pid) / MB
            yield SERVED, "without Warren, loopback", client.served()
        finally:
            server.kill()


def with_warren(replicas: int, vip: str, seconds: int) -> Iterator[Result]:
    title = f"{replicas} replicas"
    clients = {
        "virtual IP from w1": Client(prefix=on_network_of(HOME), url=f"http://{vip}:8080/"),
        "TLS through the edge": Client(prefix=network.inside(VISITOR), url=f"https://{SITE}/"),
    }
    scale(0)  # New processes have no peak from an earlier measurement.
    yield START, f"{title}, command to first response through the edge", start(replicas)
    scale(replicas)
    for path, client in clients.items():
        rate, costs = client.load(seconds)
        yield RATE, f"{title}, {path}", rate
        print(row("CPU per request, µs", costs, "", "", ""), flush=True)
    yield MEMORY, f"{title}, all together", sum(map(peak_memory, task_processes(replicas))) / MB
    for path, client in clients.items():
        yield SERVED, f"{title}, {path}", client.served()


def scale(replicas: int, *options: str) -> None:
    cluster.run("warren", "service", "scale", f"hello={replicas}", *options)


def start(replicas: int) -> float:
    started = time.monotonic()
    scale(replicas, "--detach")
    # The ingress holds a request until a task is ready.
    cluster.run(*cluster.CURL, "--fail", "--retry", "3", "--max-time", "60", f"https://{SITE}/")
    return time.monotonic() - started


def task_processes(replicas: int) -> list[int]:
    found = []
    for process in cgroups.processes(HOME.cgroup):
        with contextlib.suppress(OSError):  # The process has exited.
            if Path(f"/proc/{process}/comm").read_text() == "hello\n":
                found.append(process)
    if len(found) != replicas:
        raise FleetError(f"w1 runs {len(found)} processes of hello instead of {replicas}")
    return found


def cpu_seconds() -> collections.Counter[str]:
    """Returns the CPU time of `PROGRAMS` on both hosts, and of this process's runs of wrk."""
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    used = collections.Counter({"wrk": children.ru_utime + children.ru_stime})
    for process in (*cgroups.processes(EDGE.cgroup), *cgroups.processes(HOME.cgroup)):
        with contextlib.suppress(OSError):  # The process has exited.
            if (name := Path(f"/proc/{process}/comm").read_text().strip()) in PROGRAMS:
                used[name] += Process(pid=process).seconds
    return used


def peak_memory(process: int) -> int:
    status = Path(f"/proc/{process}/status").read_text()
    return 1024 * int(re.search(r"VmHWM:\s+(\d+) kB", status)[1])


def second_push(work: Path) -> int:
    """Pushes two images that differ in one layer, and returns the bytes sent for the second."""
    counter = Path(f"/sys/class/net/{PUBLIC.bridge}/statistics/tx_bytes")
    buildah = ("buildah", f"--root={work}/storage", f"--runroot={work}/run", "--storage-driver=vfs")
    (context := work / "context").mkdir()
    (context / "Containerfile").write_text("FROM scratch\nCOPY large /\nCOPY small /\n")
    (context / "large").write_bytes(os.urandom(20 * MB))  # Random bytes cannot be compressed.
    with contextlib.ExitStack() as cleanup:
        for name in "push-bench:1", "push-bench:2":
            (context / "small").write_bytes(os.urandom(MB))
            cluster.run(*buildah, "build", "--layers", "--tag", name, context)
            cluster.run(*buildah, "push", name, f"oci-archive:{work}/push.tar")
            before = int(counter.read_text())
            cluster.run("warren", "image", "push", work / "push.tar", "--name", name)
            sent = int(counter.read_text()) - before
            cleanup.callback(cluster.run, "warren", "image", "rm", name)
    return sent


def row(measure: str, case: str, value: str, target: str, verdict: str) -> str:
    return f"| {measure:<22} | {case:<54} | {value:>7} | {target:>9} | {verdict:<7} |"


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.bench.example", description=__doc__)
    parser.add_argument("--seconds", type=int, default=10, help="duration of each run of wrk")
    seconds = parser.parse_args().seconds
    _, files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    if not cluster.ARCHIVE.exists():
        print("the example is not running: run `make example` first", file=sys.stderr)
        return 1
    print(f"{os.cpu_count()} CPUs, load {os.getloadavg()[0]:.1f}, {files} open files per process\n")
    print(row("Measure", "Case", "Result", "Target", "Verdict") + "\n|---|---|--:|--:|---|")
    missed = 0
    try:
        with tempfile.TemporaryDirectory() as work:
            for target, case, value in measure(seconds, Path(work)):
                missed += not target.is_met(value)
                shown, goal = f"{value:,.{target.digits}f}", f"{target.relation} {target.limit:,}"
                verdict = "met" if target.is_met(value) else "MISSED"
                print(row(target.name, case, shown, goal, verdict), flush=True)
    except FleetError as error:
        print(error, file=sys.stderr)
        return 1
    print(f"\n{missed} of the results missed their target." if missed else "\nAll targets are met.")
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
