"""A whole manager on a disk that is full, read-only or failing, at moments chosen by a seed.

The `Manager`, the store, the Raft engine and the files are real. Only the system calls of
`store/raft/disks.py` are replaced, so the translation of error numbers is tested as well. The seed
decides the faults, the sizes of writes and the restarts. The engine runs in its own thread, and
waits for the event loop before each system call, so the manager sees every intermediate state.
"""

import asyncio
import errno
import os
import random
import threading
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest
from warren.bootstrap import create, node_files
from warren.bootstrap.engines import raft_config
from warren.config import Config
from warren.manager.context import ManagerContext
from warren.manager.manager import Manager
from warren.model.backoff import Backoff
from warren.model.clusters import ClusterSpec
from warren.model.errors import FailedPrecondition, OutcomeUnknown, Unavailable
from warren.model.nodes import NodeRole, NodeSpec
from warren.model.secrets import ConfigSpec, ConfigVersion
from warren.state.commands import PutConfig
from warren.store.raft import disks, engine, reserve
from warren.store.raft.compaction import SnapshotLimits
from warren.store.raft.snapshot_files import SnapshotMetadata
from warren.store.store import Store
from warren.testing.builders import NOON

FAILING_CALLS = {
    errno.ENOSPC: {"open", "write", "fdatasync", "rename"},
    errno.EROFS: {"open", "write", "ftruncate", "rename", "unlink"},
    errno.EIO: {"open", "write", "ftruncate", "rename", "unlink", "fdatasync", "fsync"},
}
DEADLINE = 60.0
"""The number of seconds after which a manager that has not resumed counts as stuck."""


class InvariantError(AssertionError):
    """The manager has lost data, or has not resumed."""


class FaultyOs:
    """Replaces the `os` module in `disks.py`."""

    def __init__(self) -> None:
        self._loop, self._loop_thread = asyncio.get_running_loop(), threading.current_thread()
        self._error = self._calls_left = 0
        self.first_failure = ""
        """The call that failed first since `fail`."""

    def fail(self, error: int, *, after: int) -> None:
        """Lets `after` calls succeed, and fails all later ones until `repair`."""
        self.first_failure, self._calls_left, self._error = "", after, error

    def repair(self) -> None:
        self._error = 0

    def __getattr__(self, name: str) -> Any:
        real = getattr(os, name)
        if name not in FAILING_CALLS[errno.EIO]:
            return real

        def call(*args: Any, **kwargs: Any) -> Any:
            if name != "open" or args[1] & (os.O_WRONLY | os.O_RDWR):
                self._step(name, args)
            return real(*args, **kwargs)

        return call

    def _step(self, name: str, args: tuple[Any, ...]) -> None:
        if threading.current_thread() is not self._loop_thread:
            asyncio.run_coroutine_threadsafe(_let_others_run(), self._loop).result()
        error = self._error
        if name not in FAILING_CALLS.get(error, ()):
            return
        self._calls_left -= 1
        if self._calls_left >= 0:
            return
        if name == "write" and error != errno.EROFS:
            os.write(args[0], args[1][: len(args[1]) // 2])
        self.first_failure = self.first_failure or name
        raise OSError(error, os.strerror(error))


class InlineJob:
    """Writes a snapshot in the engine's thread, so that a seed fails the same system call."""

    def __init__(self, work: Callable[[], SnapshotMetadata]) -> None:
        self.result = work

    def is_done(self) -> bool:
        return True


class Daemon:
    """A running manager, wired as in `warren.manager.main`."""

    def __init__(self, config: Config, limits: SnapshotLimits) -> None:
        membership = node_files.read_membership(config)
        assert membership is not None
        self._stop, loop = asyncio.Event(), asyncio.get_running_loop()
        self.failure = ""

        def fail(reason: str) -> None:
            self.failure = reason
            loop.call_soon_threadsafe(self._stop.set)

        raft = replace(raft_config(config, membership), limits=limits)
        self.store = Store(engine.RaftLog(raft, on_failure=fail))
        context = ManagerContext(config=config, membership=membership, store=self.store)
        self.task = asyncio.create_task(Manager(context).run(self._stop))

    async def wait_until(self, condition: Callable[[], object]) -> bool:
        """Waits for the condition. Returns False if the daemon exits first."""
        changes = self.store.changes
        async with asyncio.timeout(DEADLINE):
            while not self.task.done() and not condition():
                change = asyncio.create_task(changes.wait_newer(changes.count))
                await asyncio.wait((change, self.task), return_when=asyncio.FIRST_COMPLETED)
                change.cancel()
        return not self.task.done()

    async def stop(self) -> None:
        """Stops the daemon, and raises the error that ended it, if any."""
        self._stop.set()
        await self.task


class Simulation:
    """Subjects the only manager of a cluster to each kind of fault once."""

    def __init__(self, seed: int, directory: Path, patch: pytest.MonkeyPatch) -> None:
        self._seed, self._chance = seed, random.Random(seed)
        self._os = FaultyOs()
        patch.setattr(disks, "os", self._os)
        # This disk stays full, so a write uses up the reserve, with one failed call for each page.
        patch.setattr(reserve, "RESERVE_BYTES", 32 << 10)
        patch.setattr(engine, "ThreadJob", InlineJob)
        patch.setattr(engine, "_RETRY_DISK", Backoff(first=timedelta(milliseconds=2), growth=1))
        self._config = Config(
            state_dir=directory / "state",
            run_dir=directory / "run",
            advertise_address="127.0.1.1",
            listen_address="127.0.1.1",
        )
        spec = ClusterSpec(mesh_network="127.0.0.0/29", api_port=0, join_port=0, raft_port=0)
        node = NodeSpec(name="m1", roles=(NodeRole.MANAGER, NodeRole.WORKER))
        create.create_cluster(self._config, spec, node, "key")
        # Odd seeds write a snapshot after each entry, even seeds never.
        self._limits = (
            SnapshotLimits(snapshot_entries=1, snapshot_entries_max=1)
            if seed % 2
            else SnapshotLimits()
        )
        self._daemon = Daemon(self._config, self._limits)
        self._acknowledged: set[str] = set()
        self._refused: set[str] = set()
        self._writes = 0
        self.faults = Counter[tuple[str, str]]()
        """The number of times that each error hit each system call."""

    async def run(self) -> None:
        """Runs the simulation, and raises an error if an invariant is violated."""
        try:
            await self._resume()
            for error in self._chance.sample(sorted(FAILING_CALLS), len(FAILING_CALLS)):
                await self._live_through(error)
        finally:
            self._os.repair()
            await self._daemon.stop()

    async def _live_through(self, error: int) -> None:
        daemon = self._daemon
        store, index = daemon.store, daemon.store.state.index
        watch = asyncio.create_task(daemon.wait_until(lambda: store.state.index < index))
        self._os.fail(error, after=self._chance.randrange(12))
        while await self._write():
            pass
        await daemon.wait_until(lambda: store.status.trouble)
        self.faults[errno.errorcode[error], self._os.first_failure] += 1
        if error == errno.EIO:
            self._require("Input/output error" in daemon.failure, "it did not report the error")
        else:
            self._require(os.strerror(error) in store.status.trouble, "it did not report the error")

        restarts = self._chance.random() < 0.3 or error == errno.EIO
        if restarts:
            await self._restart_on_the_faulty_disk(error)
        self._os.repair()
        if restarts:
            self._daemon = Daemon(self._config, self._limits)
        await self._resume()
        self._require(not (watch.done() and watch.result()), "its state regressed")
        watch.cancel()

    async def _restart_on_the_faulty_disk(self, error: int) -> None:
        await self._daemon.stop()
        self._daemon = daemon = Daemon(self._config, self._limits)
        await daemon.wait_until(lambda: daemon.store.status.trouble)
        try:
            with suppress(Unavailable):
                await daemon.stop()
        except FailedPrecondition:
            self._require(error == errno.EIO, "it told systemd not to start it again")

    async def _resume(self) -> None:
        """Checks that the manager leads, kept every acknowledged write, and accepts new ones."""
        store = self._daemon.store
        runs = await self._daemon.wait_until(lambda: store.status.is_leader and store.state.nodes)
        runs = runs and await self._write()
        if not runs:
            await self._daemon.stop()
        journals = node_files.raft_path(self._config).glob("journal-*")
        self._require(any(journals), "it deleted its log")
        self._require(runs, "it did not resume")
        self._require(self._acknowledged <= set(store.state.configs), "it lost a write")
        self._require(self._refused.isdisjoint(store.state.configs), "it applied a refused write")

    async def _write(self) -> bool:
        self._writes += 1
        name = f"config-{self._writes}"
        data = bytes(random.Random(f"{self._seed} {name}").randrange(1, 5000))
        value = ConfigVersion(number=1, created_at=NOON, data=data)
        command = PutConfig(spec=ConfigSpec(name=name), value=value, expected_version=0, now=NOON)
        try:
            await self._daemon.store.commit(command)
        except Unavailable:
            self._refused.add(name)
        except OutcomeUnknown:
            pass
        else:
            self._acknowledged.add(name)
        return name in self._acknowledged

    def _require(self, holds: bool, otherwise: str) -> None:
        if not holds:
            raise InvariantError(f"seed {self._seed}, after {list(self.faults)}: {otherwise}")


async def _let_others_run() -> None:
    for _ in range(5):
        await asyncio.sleep(0)
