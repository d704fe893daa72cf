"""The benchmarks that `tools/bench.py` runs on both Warren and Swarm, timed by the same code.

Times are measured at the client, from sending the request until it learns that all tasks are
running. Each run starts on an idle cluster, so it excludes cleanup from the previous run.
"""

import time
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import Protocol

from tests.bench import hosts
from tests.bench.hosts import HostProcess, say
from tests.bench.rollouts import SERVICE

Measured = tuple[str, tuple[float, ...]]
"""The name of a result and the value of each run."""


class Cluster(Protocol):
    """Three hosts that are managers and workers, and a client that calls the leader."""

    who: str
    hosts: tuple[str, ...]
    units: str
    """A regular expression that matches the cluster's systemd units."""
    leading_unit: str

    def ask(self, host: str) -> None: ...
    def leader(self) -> str: ...
    def wait_whole(self) -> None: ...
    def create(self, name: str, replicas: int) -> None: ...
    def create_again(self, name: str) -> None: ...
    def wait_running(self, services: Mapping[str, int]) -> None: ...
    def replicas_on(self, name: str, host: str) -> int: ...
    def wait_elsewhere(self, name: str, replicas: int, lost: str) -> None: ...
    def replace(self, replicas: int, revision: int) -> None: ...
    def clear(self) -> None: ...
    def deploy_with_cli(self, services: int) -> float: ...
    def cli_cpu_ms(self, *arguments: str) -> float: ...


@dataclass(frozen=True, slots=True, kw_only=True)
class Rounds:
    """The number of runs of each benchmark. A benchmark with 0 runs is skipped."""

    one: int = 10
    ten: int = 5
    twenty_four: int = 3
    sixty: int = 3
    services: int = 3
    calls: int = 100
    single_calls: int = 20
    updates: int = 5
    deployments: int = 3
    commands: int = 10
    kills: int = 3
    cuts: int = 3
    rest: float = 30.0
    """The duration of the idle measurement, in seconds. A shim does its periodic work in bursts,
    which a shorter measurement would miss or overweight.
    """


QUICK = Rounds(
    one=3,
    ten=2,
    twenty_four=1,
    sixty=1,
    services=0,
    calls=30,
    single_calls=0,
    updates=1,
    deployments=0,
    commands=3,
    kills=0,
    cuts=0,
    rest=0.0,
)


def measure(cluster: Cluster, rounds: Rounds, groups: Collection[str]) -> Iterator[Measured]:
    """Runs the named `GROUPS`, and yields each result as soon as it is measured."""
    cluster.wait_whole()
    created(cluster, {SERVICE: 9})  # warms up the hosts
    for name, group in GROUPS.items():
        if name in groups:
            say(f"{cluster.who}: {name}")
            yield from (measured for measured in group(cluster, rounds) if measured[1])


def _starts(cluster: Cluster, rounds: Rounds) -> Iterator[Measured]:
    thirty = {f"{SERVICE}-{number}": 1 for number in range(30)}
    for name, count, services in (
        ("one replica", rounds.one, {SERVICE: 1}),
        ("ten replicas", rounds.ten, {SERVICE: 10}),
        ("24 replicas", rounds.twenty_four, {SERVICE: 24}),
        ("60 replicas", rounds.sixty, {SERVICE: 60}),
        ("30 services at once", rounds.services, thirty),
    ):
        yield f"{name}, create to running", several(count, created, cluster, services)


def _writes(cluster: Cluster, rounds: Rounds) -> Iterator[Measured]:
    yield "a single call that creates a service", single_calls(cluster, rounds.single_calls)
    yield "the call that creates a service", calls(cluster, rounds.calls)


def _updates(cluster: Cluster, rounds: Rounds) -> Iterator[Measured]:
    yield "rolling update of ten replicas, two at a time", updates(cluster, rounds.updates)


def _commands(cluster: Cluster, rounds: Rounds) -> Iterator[Measured]:
    yield "ten new services, with the CLI", several(rounds.deployments, deployed, cluster, 10)
    for number in range(10):
        cluster.create(f"{SERVICE}-{number}", 0)
    hosts.wait_idle()
    for words in ("--help", "service ls"):
        runs = several(1 + rounds.commands, cluster.cli_cpu_ms, *words.split())
        yield f"CPU time of `{words}`", runs[1:]  # The first run fills the caches.
    cluster.clear()


def _resources(cluster: Cluster, rounds: Rounds) -> Iterator[Measured]:
    yield "memory of a host with ten tasks", memory(cluster)
    if rounds.rest:
        yield "idle CPU usage of a host with 20 tasks", at_rest(cluster, rounds.rest)
    cluster.clear()


def _faults(cluster: Cluster, rounds: Rounds) -> Iterator[Measured]:
    yield "leader killed, to the next write", several(rounds.kills, leader_killed, cluster)
    yield "power cut of a host, to all replicas elsewhere", several(rounds.cuts, power_cut, cluster)


GROUPS: Mapping[str, Callable[[Cluster, Rounds], Iterator[Measured]]] = {
    "starts": _starts,
    "writes": _writes,
    "updates": _updates,
    "commands": _commands,
    "resources": _resources,
    "faults": _faults,
}


def several(rounds: int, measured: Callable[..., float], *arguments: object) -> tuple[float, ...]:
    return tuple(measured(*arguments) for _ in range(rounds))


def created(cluster: Cluster, services: Mapping[str, int]) -> float:
    """Returns the seconds from the first request until all replicas of all services are running."""
    hosts.wait_idle()
    began = time.perf_counter()
    for name, replicas in services.items():
        cluster.create(name, replicas)
    cluster.wait_running(services)
    seconds = time.perf_counter() - began
    cluster.clear()
    return seconds


def deployed(cluster: Cluster, services: int) -> float:
    """Returns the seconds that the CLI needs to deploy new services and wait for them."""
    hosts.wait_idle()
    seconds = cluster.deploy_with_cli(services)
    cluster.clear()
    return seconds


def single_calls(cluster: Cluster, count: int) -> tuple[float, ...]:
    """Returns the latency of each create call in ms. The previous task is running before each."""
    hosts.wait_idle()
    times = []
    for number in range(count):
        times.append(_create_latency(cluster, f"{SERVICE}-{number}"))
        cluster.wait_running({f"{SERVICE}-{number}": 1})
        hosts.wait_idle(calm=0.2, most=1.0)
    cluster.clear()
    return tuple(times)


def calls(cluster: Cluster, count: int) -> tuple[float, ...]:
    """Returns the latency of each create call in ms. Earlier tasks are still starting meanwhile."""
    names = [f"{SERVICE}-{number}" for number in range(count)]
    hosts.wait_idle()
    began = time.perf_counter()
    times = tuple(_create_latency(cluster, name) for name in names)
    cluster.wait_running(dict.fromkeys(names, 1))
    say(f"{cluster.who}: {count} services are running after {time.perf_counter() - began:.1f} s")
    cluster.clear()
    return times


def _create_latency(cluster: Cluster, name: str) -> float:
    began = time.perf_counter()
    cluster.create(name, 1)
    return (time.perf_counter() - began) * 1000


def updates(cluster: Cluster, count: int) -> tuple[float, ...]:
    """Returns the seconds from each update request until all ten tasks are replaced."""
    cluster.create(SERVICE, 10)
    cluster.wait_running({SERVICE: 10})
    times = []
    for revision in range(2, 2 + count):
        hosts.wait_idle()
        began = time.perf_counter()
        cluster.replace(10, revision)
        times.append(time.perf_counter() - began)
    cluster.clear()
    return tuple(times)


def memory(cluster: Cluster) -> tuple[float, ...]:
    """Starts ten tasks per host, and returns each host's overhead as PSS in MB."""
    _start_and_settle(cluster, f"{SERVICE}-first")
    return tuple(
        _total(cluster, host, "MB", ((each, each.proportional) for each in found))
        for host, found in _overhead(cluster).items()
    )


def at_rest(cluster: Cluster, seconds: float) -> tuple[float, ...]:
    """Starts ten more tasks per host, and returns each host's overhead in percent of a core."""
    _start_and_settle(cluster, f"{SERVICE}-second")
    processes = _overhead(cluster)
    before = {each: each.seconds_with_children for found in processes.values() for each in found}
    time.sleep(seconds)
    shares = {}
    for each, spent in before.items():
        with suppress(OSError):  # It was a short-lived child, which its parent accounts for.
            shares[each] = (each.seconds_with_children - spent) / seconds * 100
    return tuple(
        _total(cluster, host, "%", ((each, shares.get(each, 0.0)) for each in found))
        for host, found in processes.items()
    )


def _start_and_settle(cluster: Cluster, name: str) -> None:
    replicas = 10 * len(cluster.hosts)
    cluster.create(name, replicas)
    cluster.wait_running({name: replicas})
    time.sleep(10.0)  # lets startup work finish, and Warren refill its sandbox reserve


def _overhead(cluster: Cluster) -> dict[str, tuple[HostProcess, ...]]:
    return {host: hosts.overhead(host, cluster.units) for host in cluster.hosts}


def _total(
    cluster: Cluster, host: str, unit: str, values: Iterable[tuple[HostProcess, float]]
) -> float:
    """Returns the sum of the values, and prints each component's part."""
    parts: defaultdict[str, float] = defaultdict(float)
    for process, value in values:
        parts[process.component] += value
    listed = ", ".join(f"{name} {value:.3g}" for name, value in sorted(parts.items()))
    say(f"{cluster.who}: {host}: {listed} {unit}")
    return sum(parts.values())


def leader_killed(cluster: Cluster) -> float:
    """Returns the seconds from SIGKILL until another manager acknowledges a write."""
    leader = cluster.leader()
    cluster.ask(next(host for host in cluster.hosts if host != leader))
    cluster.create(SERVICE, 0)
    hosts.kill(leader, cluster.leading_unit)
    began = time.perf_counter()
    cluster.create_again(f"{SERVICE}-after")
    seconds = time.perf_counter() - began
    cluster.wait_whole()
    cluster.clear()
    time.sleep(2.0)
    return seconds


def power_cut(cluster: Cluster) -> float:
    """Returns the seconds from a follower's power failure until ten replicas run on the others."""
    cluster.create(SERVICE, 10)
    cluster.wait_running({SERVICE: 10})
    hosts.wait_idle()
    leader = cluster.leader()
    lost = next(host for host in reversed(cluster.hosts) if host != leader)
    if (replicas := cluster.replicas_on(SERVICE, lost)) < 3:
        raise RuntimeError(f"{cluster.who}: {lost} runs {replicas} of 10 replicas, expected 3 or 4")
    began = time.perf_counter()
    hosts.cut(lost)
    cluster.wait_elsewhere(SERVICE, 10, lost)
    seconds = time.perf_counter() - began
    hosts.CLUSTER.boot(lost)
    cluster.wait_whole()
    cluster.clear()
    return seconds
