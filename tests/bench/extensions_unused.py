"""Measures the cost of unused extension points: `python -m tests.bench.extensions_unused`.

The same measurements run in this checkout and in the last commit without extension points, which
requires the git history. Work is counted in function calls, which are the same on every machine.
"""

import asyncio
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

from warren.api import convert, warren_pb2
from warren.model.secrets import ConfigSpec

from tests.bench import targets
from tests.contract.support.manager_clusters import apply
from tests.contract.support.manager_processes import hosts, wait_until
from tests.unit.manager.api.test_call_costs import a_cluster, caller_of, cost_of, new_service
from tests.unit.manager.manager_kit import a_kit

ROOT = Path(__file__).resolve().parents[2]
BASELINE = "95dc2f60"


def main() -> None:
    with tempfile.TemporaryDirectory() as directory:
        archive = ["git", "archive", BASELINE, "agent", "tests"]
        files = subprocess.run(archive, cwd=ROOT, check=True, capture_output=True).stdout
        subprocess.run(["tar", "-x", "-C", directory], input=files, check=True)
        before, after = measure_in(Path(directory)), measure_in(ROOT)
    for name, value in after.items():
        title = f"{name}: {before[name]:,.0f} before, {value:,.0f} now"
        targets.report(title, (value / before[name] - 1) * 100, 0, "%")
    print()


def measure_in(checkout: Path) -> dict[str, float]:
    """Runs this file with the packages of a checkout, and returns its measurements."""
    environment = {**os.environ, "PYTHONPATH": f"{checkout / 'agent'}:{checkout}"}
    command = [sys.executable, "-P", __file__, "--measure"]
    found: dict[str, float] = json.loads(subprocess.check_output(command, env=environment))
    return found


async def function_calls() -> dict[str, float]:
    """Returns the calls of each write, including its plan and the change to the state."""

    def service(name: str, **values: object) -> dict[str, object]:
        request = new_service(name, **values)
        return {"spec": request.spec, "fields": request.fields}

    def config(name: str) -> dict[str, object]:
        return {"spec": convert.to_message(ConfigSpec(name=name)), "value": b"text"}

    def declaration(name: str) -> dict[str, list[warren_pb2.ApplyServiceRequest]]:
        return {"services": [new_service(f"{name}-{number}") for number in range(100)]}

    writes = {
        "create a service": ("ApplyService", service),
        "scale it to 100 tasks": ("ApplyService", lambda name: service(name, replicas=100)),
        "create a config": ("ApplyConfig", config),
        "declare 100 services": ("ApplyDeclaration", declaration),
    }
    found: dict[str, float] = {}
    async with a_kit(a_cluster(nodes=20, count=20)) as kit:
        call = caller_of(kit)
        for title, (method, fields) in writes.items():
            await call(method, **fields("first"))  # This fills the caches.
            found[f"Calls to {title}"] = (await cost_of(call(method, **fields("second")))).total
    return found


def manager_memory() -> dict[str, float]:
    """Returns the private memory of a manager process that has stored 20 services."""
    with tempfile.TemporaryDirectory() as directory, hosts(Path(directory), 1) as (host,):
        host.create()
        for _ in range(2):  # The first start may compile modules, which takes memory.
            host.kill()
            host.start()
            wait_until(host.cluster, "the manager serves")
        for number in range(20):
            apply(host, f"web{number}")
        assert host.process is not None
        rollup = Path(f"/proc/{host.process.pid}/smaps_rollup").read_text().splitlines()
    sizes = dict(line.split()[:2] for line in rollup[1:])
    return {"Memory of a manager in KiB": int(sizes["Anonymous:"])}


if __name__ == "__main__":
    if "--measure" in sys.argv:
        print(json.dumps(asyncio.run(function_calls()) | manager_memory()))
    else:
        main()
