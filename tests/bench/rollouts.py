"""Measures rollouts on real hosts for `tools/bench.py`.

A blue/green switch is timed by the hosts' nftables notifications, which share one clock here.
"""

import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from datetime import timedelta
from itertools import count
from pathlib import Path

from warren.client import rollouts
from warren.client.client import Client
from warren.client.waits import wait_service, wait_service_gone
from warren.model.rollouts import RolloutState, Strategy, UpdatePolicy
from warren.model.services import Port, ServiceSpec

from tests.bench.kernels import Kernel, changed
from tests.harness.fleet import cgroups, fleets
from tests.harness.fleet.host import is_running

WAIT_TIMEOUT = timedelta(minutes=2)
SERVICE = "bench"


def roll(client: Client, image: str, policy: UpdatePolicy, revision: int) -> None:
    """Starts a rollout and waits until it is complete."""
    rollout = begin(client, image, policy, revision)
    for view in rollouts.watch(client, SERVICE, rollout, timeout=WAIT_TIMEOUT):
        if view.rollout.state.ended:
            assert view.rollout.state is RolloutState.COMPLETE, view.rollout


def switches(
    client: Client, image: str, fleet: str, rounds: int
) -> tuple[tuple[float, ...], tuple[float, ...]]:
    """Times blue/green switches in milliseconds: from promotion to the last node, and from the
    first node to the last.
    """
    policy = UpdatePolicy(
        strategy=Strategy.BLUE_GREEN,
        auto_promote=False,
        monitor=timedelta(),
        grace_period=timedelta(seconds=2),
    )
    last, spread = [], []
    with a_service(client, image, 6) as revisions, ExitStack() as stack:
        kernels = [kernel_of(each) for each in fleets.existing(fleet).hosts if is_running(each)]
        for kernel in kernels:
            stack.callback(kernel.close)
        for _ in range(rounds):
            rollout = begin(client, image, policy, next(revisions))
            rollouts.wait_rollout(client, SERVICE, rollout, timeout=WAIT_TIMEOUT)
            for kernel in kernels:
                kernel.forget()
            began = time.perf_counter()
            client.promote_rollout(SERVICE, rollout)
            times = changed(kernels, "the switch")
            last.append((max(times) - began) * 1000)
            spread.append((max(times) - min(times)) * 1000)
            for _view in rollouts.watch(client, SERVICE, rollout, timeout=WAIT_TIMEOUT):
                pass  # waits until the old tasks are gone
    return tuple(last), tuple(spread)


@contextmanager
def a_service(client: Client, image: str, replicas: int) -> Iterator[Iterator[int]]:
    """Runs a service with `replicas` tasks, and yields an iterator of further revision numbers."""
    spec = ServiceSpec(
        name=SERVICE, image=image, replicas=replicas, ports=(Port(name="http", target=8080),)
    )
    applied = client.apply_service(spec, ("image", "replicas", "ports"))
    wait_service(
        client,
        SERVICE,
        timeout=WAIT_TIMEOUT,
        stable_for=timedelta(),
        version=applied.version,
        changed=applied.changed,
    )
    try:
        yield count(2)
    finally:
        client.delete_service(SERVICE)
        wait_service_gone(client, SERVICE, timeout=WAIT_TIMEOUT)


def begin(client: Client, image: str, policy: UpdatePolicy, revision: int) -> str:
    """Starts a rollout by changing the environment, and returns the rollout's ID."""
    spec = ServiceSpec(name=SERVICE, image=image, env={"REVISION": str(revision)}, update=policy)
    return client.apply_service(spec, ("env", "update")).rollout


def kernel_of(host: fleets.Host) -> Kernel:
    init = next(filter(cgroups.init_of_host, cgroups.processes(host.cgroup)))
    return Kernel(host.name, Path(f"/proc/{init}/ns/net"))
