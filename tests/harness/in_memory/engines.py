"""Lets the real `MovableLog` move between fake logs.

tests/contract/manager/test_store_moves.py tests moves between the real engines.
"""

from dataclasses import replace

from warren.model.stores import EtcdEndpointView, EtcdView, StoreEngine
from warren.store.locations import LogLocation
from warren.store.log import LogMetrics
from warren.store.raft.members import Configuration, Member
from warren.store.seeds import LogSeed

from tests.harness.in_memory.followers import LeaderLog

ETCD = EtcdView(
    prefix="/warren/demo",
    endpoints=(
        EtcdEndpointView(
            endpoint="https://192.0.2.1:2379", version="3.5.16", size_bytes=1 << 20, is_leader=True
        ),
    ),
    size_bytes=1 << 20,
    quota_bytes=2 << 30,
)


class MemoryEngine(LeaderLog):
    """A fake log that reports either engine. A test can replace `etcd`."""

    needs_operator = False
    etcd: EtcdView | None = None

    async def capture(self) -> LogSeed:
        status = self.status()
        members = (
            Member(node_id=m.node_id, address=m.address, voter=m.voter) for m in status.roster
        )
        return LogSeed(
            term=status.term,
            configuration=Configuration(members=tuple(members)),
            snapshot=self._require_leader().snapshot(),
        )

    async def retire(self) -> None:
        await self.stop()

    async def metrics(self) -> LogMetrics:
        return replace(await super().metrics(), etcd=self.etcd)

    def successor(self, engine: StoreEngine, seed: LogSeed) -> "MemoryEngine":
        made = MemoryEngine(self._address, snapshot=b"".join(seed.snapshot))
        made.set_members(*self.status().roster)
        made._change(engine=engine, term=seed.term)
        made.etcd = ETCD if engine is StoreEngine.ETCD else None
        return made


class MemoryEngines:
    """Implements `Engines`. A test can set `refusal` to the error of a target."""

    def __init__(self, first: MemoryEngine) -> None:
        self.current = first
        self.refusal: Exception | None = None
        self._location = LogLocation()
        self._logs = {"": first}

    def location(self):
        return self._location

    def record(self, location):
        self._location = location

    def open(self, location):
        self.current = self._logs[location.log_id]
        return self.current

    def check(self, source, engine):
        if self.refusal is not None:
            raise self.refusal
        return (1, ETCD.prefix) if engine is StoreEngine.ETCD else (0, "")

    def stage(self, source, target, seed, state_index):
        self._logs[target.log_id] = self.current.successor(target.engine, seed)
