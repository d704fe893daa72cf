"""Measures how soon a controller is called after a change: `python -m tests.bench.extensions_sdk`.

Three managers run as processes on loopback, with real disks. The controller runs in this process
with a deployer's certificate. The time starts before the user's write is sent. The changes are
made while the controller is still busy with its first pass over all 10,000 resources.
"""

import os
import queue
import statistics
import tempfile
import time
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

from warren import sdk
from warren.client import Client, contexts, issuing
from warren.model import declarations
from warren.model.accesses import AccessRole

from tests.bench import targets
from tests.bench.api_writes import operator_connection
from tests.bench.manager_latency import grow
from tests.contract.support.manager_processes import hosts
from tests.unit.sdk.sdk_kit import KIND, define, put, running

RESOURCES = 10_000
BATCH = 1000
CHANGES = 100


def main() -> None:
    with tempfile.TemporaryDirectory() as directory, hosts(Path(directory), 3) as managers:
        os.environ["WARREN_CONFIG_DIR"] = f"{directory}/config"
        leader = grow(managers)
        # The controller starts on a follower, which is the slower case.
        connection = operator_connection(leader, sorted(managers, key=lambda each: each is leader))
        with Client(connection, timeout=60) as client:
            create_resources(client)
            context = issuing.issue(
                client, "bench", role=AccessRole.DEPLOYER, valid=timedelta(days=1), controls=[KIND]
            )
            contexts.save("bench", replace(context, endpoints=connection.endpoints, renew_at=""))
            times = measure(client)
    title = f"a change until its controller is called, {RESOURCES:,} objects"
    targets.report(f"{title}, median", statistics.median(times), 100, "ms")
    targets.report(f"{title}, slowest of {CHANGES}", max(times), 100, "ms")
    print()


def create_resources(client: Client) -> None:
    define(client)
    for start in range(0, RESOURCES, BATCH):
        names = (f"site-{number}" for number in range(start, start + BATCH))
        manifests = [{"kind": KIND, "name": name, "spec": {"change": 0}} for name in names]
        client.apply_declaration(declarations.parse({"custom_resources": manifests}, str.encode))


def measure(client: Client) -> list[float]:
    """Returns the milliseconds from each change to the call for it."""
    calls: queue.Queue[tuple[int, float]] = queue.Queue()

    def reconcile(site: sdk.Resource) -> sdk.Result:
        calls.put((site.spec["change"], time.perf_counter()))
        return sdk.Result(manifests={"configs": {site.name: {"content": str(site.spec)}}})

    times = []
    with running(sdk.run, KIND, reconcile, context="bench"):
        calls.get(timeout=30)
        for change in range(1, CHANGES + 1):
            began = time.perf_counter()
            put(client, f"site-{change}", change=change)
            while (call := calls.get(timeout=30))[0] != change:
                pass
            times.append((call[1] - began) * 1000)
    return times


if __name__ == "__main__":
    main()
