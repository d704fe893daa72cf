"""Measures the cost of 1,000 secrets to managers: `python -m tests.bench.secrets [--autolock]`.

Three managers run in this process, with real Raft over loopback, the real API and one disk. It
prints the added memory per manager (a third of the process's) and the time to re-encrypt all
secrets. On a busy machine, use the CPU time, which is the total of all three.
"""

import argparse
import asyncio
import gc
import os
import tempfile
import time
from collections.abc import Awaitable
from dataclasses import dataclass
from pathlib import Path

from warren.model.errors import OutcomeUnknown
from warren.model.services import Secret
from warren.store import locking, passphrases
from warren.store.raft.raft_state import Timing
from warren.testing.builders import NOON

from tests.bench import figures
from tests.contract.support.raft_members import CLUSTER
from tests.contract.support.secret_managers import SecretManager, three_managers

SIZE = 1024
PORT = 23745
WARM_UP = 50
PATIENT = Timing(
    heartbeat=0.2, election_min=15.0, election_max=20.0, quorum_check=18.0, pause_after=2.0
)
"""These timeouts keep the leader stable on a busy machine."""
_PAGE = os.sysconf("SC_PAGE_SIZE")


@dataclass(frozen=True, slots=True, kw_only=True)
class Cost:
    """The cost of one operation."""

    wall_s: float
    processor_s: float
    resident_mb: float
    """The resident memory per manager."""

    def show(self, what: str, target: str) -> None:
        times = f"{self.wall_s:.2f} s, CPU {self.processor_s:.2f} s"
        print(f"{what:36}{times}, memory of each {self.resident_mb:+.1f} MB  {target}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--secrets", type=int, default=1000)
    parser.add_argument("--autolock", action="store_true", help="enable autolock")
    options = parser.parse_args()
    asyncio.run(measure(options.secrets, locked=options.autolock))


async def measure(count: int, *, locked: bool) -> None:
    with tempfile.TemporaryDirectory() as name:
        async with three_managers(Path(name), PORT, PATIENT) as managers:
            leader = managers[0]
            # The warm-up excludes the one-time costs of the first secrets and the first rotation.
            await put(leader, "warm-up", WARM_UP)
            if locked:
                passphrase = Secret("correct horse battery")
                opened = locking.new_lock(CLUSTER, passphrase, NOON, cost=passphrases.DEFAULT_COST)
                await leader.lock(opened)
            else:
                await leader.rotate()
            await leader.reseal()

            created = await cost(put(leader, "secret", count))
            created.show(f"{count} secrets of {SIZE} bytes created", "10 MB")
            await leader.rotate()
            resealed = await cost(leader.reseal())
            resealed.show(f"all re-encrypted, plus {WARM_UP} more", "5 s")
    figures.offer("1,000 secrets of 1 KiB: more memory for each manager", created.resident_mb)
    figures.offer("re-encryption of 1,000 secrets", resealed.wall_s)


async def put(manager: SecretManager, prefix: str, count: int) -> None:
    for number in range(count):
        value = os.urandom(SIZE)
        try:
            await manager.put(f"{prefix}-{number}", value)
        except OutcomeUnknown:
            await manager.put(f"{prefix}-{number}", value)


async def cost(work: Awaitable[None]) -> Cost:
    gc.collect()
    resident, wall, processor = resident_mb(), time.perf_counter(), time.process_time()
    await work
    done = time.perf_counter() - wall, time.process_time() - processor
    gc.collect()
    return Cost(wall_s=done[0], processor_s=done[1], resident_mb=(resident_mb() - resident) / 3)


def resident_mb() -> float:
    return int(Path("/proc/self/statm").read_text().split()[1]) * _PAGE / 1e6


if __name__ == "__main__":
    main()
