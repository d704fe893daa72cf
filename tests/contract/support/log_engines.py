"""Creates the members of one log on either storage engine, so that a test can run on both."""

import secrets
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Self

from warren.model.stores import StoreEngine
from warren.store import locations
from warren.store.etcd import seeding
from warren.store.etcd.engine import EtcdConfig, EtcdLog
from warren.store.raft.compaction import SnapshotLimits
from warren.store.raft.engine import RaftLog
from warren.store.raft.raft_state import Timing
from warren.store.seeds import LogSeed

from tests.contract.support import raft_members
from tests.contract.support.raft_members import CLUSTER, PORT, SLOW, Pki, address, node_id

if TYPE_CHECKING:  # Member processes start faster without this import.
    from tests.contract.support.etcd_servers import EtcdCluster


class Engines:
    """Creates members of the existing log that `directory` describes, in any process.

    As a context manager, it stops them on exit, because the next test reuses their addresses.
    """

    def __init__(self, directory: Path, port: int = PORT) -> None:
        self.directory, self.port = directory, port
        self.settings = directory / "etcd.toml"
        self.location = locations.read(directory)
        self.pki = Pki(directory / "pki", None)  # type: ignore[arg-type]  # certificates exist
        self._made: list[RaftLog | EtcdLog] = []

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.stop_all()

    def make(
        self,
        number: int = 1,
        *,
        limits: SnapshotLimits | None = None,
        timing: Timing = SLOW,
        version: int = 1,
        on_failure: Callable[[str], None] | None = None,
    ) -> RaftLog | EtcdLog:
        """Returns a member that is not started yet. It has the files of its predecessors."""
        limits, on_failure = limits or SnapshotLimits(), on_failure or _fail
        if self.location.engine is StoreEngine.RAFT:
            raft = raft_members.a_config(self.directory, number, self.pki, port=self.port)
            raft = replace(raft, limits=limits, timing=timing, commands_version=version)
            self._made.append(RaftLog(raft, on_failure=on_failure))
        else:
            etcd = EtcdConfig(
                directory=self.directory / node_id(number),
                settings=self.settings,
                location=self.location,
                node_id=node_id(number),
                address=address(number, self.port),
                commands_version=version,
                limits=limits,
            )
            self._made.append(EtcdLog(etcd, on_failure=on_failure))
        return self._made[-1]

    async def stop_all(self) -> None:
        """Stops the running members, the newest first."""
        while self._made:
            log = self._made.pop()
            await (raft_members.stop_all([log]) if isinstance(log, RaftLog) else log.stop())


class RaftEngines(Engines):
    """A new Raft log, which member 1 creates when it starts."""

    def __init__(self, directory: Path, port: int = PORT) -> None:
        super().__init__(directory, port)
        self.pki = raft_members.a_pki(directory / "pki")
        for number in (1, 2, 3):
            self.pki.files(node_id(number))


class EtcdEngines(Engines):
    """A new log in etcd, under its own prefix, whose only member is member 1."""

    def __init__(
        self, directory: Path, etcd: "EtcdCluster", port: int = PORT, **settings: object
    ) -> None:
        super().__init__(directory, port)
        etcd.write_settings(self.settings, f"/warren/{secrets.token_hex(4)}", **settings)
        seed = LogSeed.single(node_id(1), address(1, port))
        self.location = seeding.create(
            self.settings, cluster_id=CLUSTER, cluster_name="lab", seed=seed
        )
        locations.write(directory, self.location)


def new_log(directory: Path, etcd: "EtcdCluster | None", port: int = PORT) -> Engines:
    """Creates a log in `etcd`, or a Raft log if that is None."""
    return RaftEngines(directory, port) if etcd is None else EtcdEngines(directory, etcd, port)


def _fail(reason: str) -> None:
    raise AssertionError(reason)
