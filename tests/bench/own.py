"""The benchmarks of `tools/bench.py` that apply only to Warren, such as playbooks and secrets."""

import itertools
import threading
import time
from collections.abc import Callable, Iterator

from warren.client.client import connect
from warren.model.security import Security

from tests.bench import hosts, installation, large_apply, large_node, rollouts, secret_tasks
from tests.bench.compared import Measured, created, several
from tests.bench.hosts import CLUSTER, say
from tests.bench.rollouts import SERVICE
from tests.bench.warren_cluster import Warren, compose_up, deploy_service

DEPLOY = ("deploy-service.yml", "-e", "@examples/hello/service.yml", "-e")
RESTART = "systemctl restart --no-block warren-manager"
OWN_SANDBOX = Security(sysctls={"net.ipv4.tcp_syncookies": "1"})
"""A task with a sysctl cannot use a reserve sandbox."""


def bootstrap() -> Iterator[Measured]:
    """Measures site.yml on three bare hosts, and then on the unchanged cluster."""
    say("Warren: bootstrap")
    yield "bootstrap of three hosts from the bundle", (timed(lambda: CLUSTER.play("site.yml")),)
    yield "`site.yml` again, unchanged", (timed(lambda: CLUSTER.play("site.yml")),)


def measure(rounds: int) -> Iterator[Measured]:
    cluster = Warren()
    cluster.wait_whole()
    say("Warren: without the reserve")
    unready = Warren(security=OWN_SANDBOX)
    unready.wait_whole()
    for replicas, name in ((1, "one replica"), (10, "ten replicas")):
        runs = several(5, created, unready, {SERVICE: replicas})
        yield f"{name}, each with a new sandbox", runs
    say("Warren: secrets and switches")
    with connect() as client:
        secrets = secret_tasks.to_new_tasks(client, hosts.IMAGE, rounds)
        last, spread = rollouts.switches(client, hosts.IMAGE, hosts.FLEET, rounds)
    yield "secret created, to readable in a new task", secrets
    yield "blue/green, promotion to the rules of the last node", last
    yield "… from the first node to the last", spread
    say("Warren: an unchanged deployment")
    deploy = (*DEPLOY, f"registry={hosts.REGISTRY}")
    CLUSTER.play(*deploy)
    unchanged = tuple(timed(lambda: CLUSTER.play(*deploy)) for _ in range(3))
    yield "`deploy-service.yml`, unchanged", unchanged
    cluster.clear()
    yield from first_deployments(cluster)
    yield from memory(cluster)
    say("Warren: planned restarts")
    yield "leader restarted, to the next write", tuple(restarted(cluster) for _ in range(5))


def without_cluster() -> Iterator[Measured]:
    """Measures the CPU time of what needs no running cluster."""
    say("Warren: a large service, a large declaration, and one host")
    yield "one endpoint of 1,000 changed", large_node.endpoint_changes(10)
    locked = tuple(large_apply.locked_seconds("stack", 4000) for _ in range(3))
    yield "writes locked out by 4,000 services in a stack", locked
    yield "installation of one host, all CPU time", (installation.install("trixie").total,)


def first_deployments(cluster: Warren) -> Iterator[Measured]:
    """Yields how long each way to deploy 10 and 200 new services outlasts the slowest one."""
    for name, command in (("compose up", compose_up), ("deploy-service.yml", deploy_service)):
        for count, rounds in ((10, 3), (200, 1)):
            say(f"Warren: {name}, {count} services")
            runs = []
            for _ in range(rounds):
                hosts.wait_idle()
                runs.append(cluster.seconds_after_slowest(command, count))
                cluster.clear()
            yield f"`{name}`, {count} new services, after the slowest", tuple(runs)


def memory(cluster: Warren) -> Iterator[Measured]:
    """Yields memory usage in MB on each host, with ten tasks per host."""
    cluster.create(SERVICE, 30)
    cluster.wait_running({SERVICE: 30})
    time.sleep(2.0)
    for unit, name in (
        ("warren-manager", "resident memory of a manager"),
        ("warren-worker", "resident memory of a worker with ten tasks"),
    ):
        found = (hosts.daemons(host, unit) for host in cluster.hosts)
        yield name, tuple(sum(each.resident for each in daemons) for daemons in found)
    cluster.clear()


def restarted(cluster: Warren) -> float:
    """Returns the longest time without an acknowledged write while the leader restarts."""
    leader = cluster.leader()
    cluster.ask(next(host for host in cluster.hosts if host != leader))
    restart = threading.Thread(target=hosts.CLUSTER.ssh, args=(leader, RESTART))
    restart.start()
    times = [time.perf_counter()]
    while restart.is_alive() or times[-1] - times[0] < 2.0:
        cluster.create(f"{SERVICE}-{len(times)}", 0)
        times.append(time.perf_counter())
    restart.join()
    cluster.wait_whole()
    cluster.clear()
    return max(after - before for before, after in itertools.pairwise(times))


def timed(act: Callable[[], object]) -> float:
    began = time.perf_counter()
    act()
    return time.perf_counter() - began
