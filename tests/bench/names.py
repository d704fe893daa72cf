"""Measures DNS: queries per second on one unbound core, and how fast a change is served.

Run `python -m tests.bench.names [--services 10000] [--core 0]` as root, with dnsperf installed. It
uses a private network namespace. unbound has the worker's configuration and is pinned to one core,
and the client uses the others. It prints one JSON line per result. Other load on the machine
affects every result.
"""

import argparse
import asyncio
import os
import random
import re
import signal
import statistics
import subprocess
import tempfile
import time
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

from warren.core.traffic.dns import RecordCache
from warren.drivers.dns.protocols import ResolverConfig
from warren.drivers.dns.unbound import Unbound
from warren.model.assignments import ServiceTraffic
from warren.state import maps

from tests.bench import figures
from tests.bench.balancer import many, percentiles, print_result
from tests.contract.support import namespaces
from tests.contract.support.dns_client import Asker
from tests.contract.support.namespaces import run

ADDRESS = "10.88.1.1"
UNIT = Path(__file__).parents[2] / "roles/dns/templates/warren-dns.service.j2"
CONFIG = ResolverConfig(domain="warren.internal", listen=(ADDRESS,), allow=("10.88.0.0/14",))
QUESTIONS = 20_000
CHANGES = 50
SECONDS = 10
ROUNDS = 3
WAIT_TIMEOUT = 5.0


class Running:
    """An unbound process on one core, which the driver starts."""

    def __init__(self, directory: Path, core: int) -> None:
        self._command = ("unbound", "-d", "-c", str(directory / "unbound.conf"))
        self._core = core
        self.process: asyncio.subprocess.Process | None = None

    async def restart(self) -> None:
        await self.end()
        self.process = await asyncio.create_subprocess_exec(
            *("taskset", "-c", str(self._core), *self._command),
            stderr=subprocess.DEVNULL,
            env=os.environ | environment(),
        )

    async def end(self) -> None:
        if self.process is not None and self.process.returncode is None:
            self.process.send_signal(signal.SIGTERM)
            await self.process.wait()

    def processor_seconds(self) -> float:
        assert self.process is not None
        fields = Path(f"/proc/{self.process.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def environment() -> dict[str, str]:
    """Returns the environment that the systemd unit sets."""
    return dict(re.findall(r"^Environment=(\w+)=(.*)$", UNIT.read_text(), re.MULTILINE))


async def measure_changes(
    unbound: Unbound, services: Mapping[str, ServiceTraffic]
) -> dict[str, float]:
    """Measures the time from the worker learning of a change until its DNS server serves it."""
    names, times = RecordCache(), []
    await unbound.apply(CONFIG, names.of(CONFIG.domain, services))
    for number in range(CHANGES):
        name = f"service-{number * 7 % len(services)}"
        endpoints = services[name].endpoints[1:]
        services = maps.put(services, name, replace(services[name], endpoints=endpoints))
        asked = f"tasks.{name}.{CONFIG.domain}"
        began = time.perf_counter()
        await unbound.apply(CONFIG, names.of(CONFIG.domain, services))
        with Asker(ADDRESS) as asker:
            while asker.ask(asked).count != len(endpoints):
                assert time.perf_counter() - began < WAIT_TIMEOUT, (
                    f"{asked} still has its old answer"
                )
        times.append((time.perf_counter() - began) * 1000)
    found = percentiles(times)
    print_result("an endpoint changed, until DNS serves it", services=len(services), **found)
    return found


def measure_rate(running: Running, questions: Path, others: str) -> None:
    """Measures the maximum query rate of one core."""
    rates, costs = [], []
    for _ in range(ROUNDS):
        used = running.processor_seconds()
        printed = run(
            f"taskset -c {others} dnsperf -s {ADDRESS} -d {questions} -l {SECONDS} -c 20 -q 1000"
        )
        costs.append((running.processor_seconds() - used) / SECONDS)
        rates.append(float(_figure(r"Queries per second:\s+([\d.]+)", printed)))
        assert _figure(r"Queries lost:\s+(\d+)", printed) == "0", printed
        assert "NXDOMAIN" not in printed, printed
    print_result(
        "queries a second on one core",
        median=statistics.median(rates),
        worst=min(rates),
        share_of_the_core=statistics.median(costs),
    )
    figure = "name server, questions on one core with 10,000 services"
    figures.offer(figure, statistics.median(rates))


def _figure(pattern: str, printed: str) -> str:
    found = re.search(pattern, printed)
    assert found is not None, printed
    return found[1].strip()


def write_questions(path: Path, services: Mapping[str, ServiceTraffic]) -> None:
    """Writes queries for services, and occasionally for their tasks."""
    names = list(services)
    chance = random.Random(1)
    with path.open("w") as file:
        for number in range(QUESTIONS):
            prefix = "" if number % 10 else "tasks."
            file.write(f"{prefix}{chance.choice(names)}.{CONFIG.domain} A\n")


async def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--services", type=int, default=10_000)
    parser.add_argument("--core", type=int, default=0)
    options = parser.parse_args()
    namespaces.require("unbound", "dnsperf", "taskset")
    others = ",".join(str(core) for core in sorted(os.sched_getaffinity(0) - {options.core}))
    services = maps.bucketed_if_large(many(options.services))
    with tempfile.TemporaryDirectory() as name, namespaces.own_network():
        directory = Path(name)
        run(f"chmod 0755 {name}")
        run(f"ip address add {ADDRESS}/32 dev lo")
        running = Running(directory, options.core)
        unbound = Unbound(directory, restart=running.restart, resolv_conf=directory / "resolv.conf")
        try:
            for some in (100, options.services):
                found = await measure_changes(unbound, maps.bucketed_if_large(many(some)))
            figure = "… to the answer of the name server, p50, p99"
            figures.offer(figure, found["p50_ms"], found["p99_ms"])
            write_questions(directory / "questions", services)
            measure_rate(running, directory / "questions", others)
        finally:
            await running.end()


if __name__ == "__main__":
    asyncio.run(main())
