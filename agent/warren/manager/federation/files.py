"""Sends the values of exported secrets and configs to peers, and stores those of imported ones.

`core/base/imported_files.py` makes the decisions. Both classes run on the leader, and a secret's
plaintext exists only in its memory. All progress is in the log, so a new leader continues a delay.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any

from warren.core.base import imported_files
from warren.core.federation import stream_problems
from warren.core.plans import secrets
from warren.manager.context import ManagerContext, ensure_secret_keys
from warren.manager.workers.task_files import SecretDecryptor
from warren.model.backoff import Backoff
from warren.model.catalogs import ExportedFile
from warren.model.errors import FailedPrecondition, InvalidInput, WarrenError
from warren.model.secrets import FileKind, VersionedConfig
from warren.retrying import RetryBackoff
from warren.state import references
from warren.state.cluster import ClusterState
from warren.state.commands import Batch, PutConfig, PutSecret, Transaction
from warren.state.references import Versioned
from warren.store.watch import Watch, wait_until

logger = logging.getLogger(__name__)

Fetch = Callable[[str, ExportedFile], Awaitable[bytes]]
"""Asks the named peer for the value of a revision. Raises WarrenError."""

BACKOFF = Backoff(first=timedelta(seconds=0.5), longest=timedelta(seconds=15))
LOCKED = "the managers are locked (warren cluster unlock)"


class FileExporter:
    """Answers the requests of peers for values."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context
        self._decryptor = SecretDecryptor(context.keyring)

    def value(self, peering: str, file: ExportedFile) -> bytes:
        """Returns the revision's value, or raises a WarrenError that may be sent to the peer."""
        state = self._context.store.state
        key = imported_files.exported_version(state, peering, file)
        if file.kind is FileKind.CONFIG:
            value = state.configs[file.name].newest.data
        elif self._decryptor.is_locked(state):
            raise FailedPrecondition(LOCKED)
        else:
            value = self._decryptor.newest(state, file.name)
        logger.info("sending %s to peer %s", key, peering)
        return value


@dataclass(frozen=True, slots=True)
class _Retry:
    backoff: Backoff
    at: datetime


class FileImporter:
    """Stores the revisions that are due. Each peer has its own task, so none delays another."""

    def __init__(self, context: ManagerContext, fetch: Fetch) -> None:
        self._context = context
        self._fetch = fetch
        self._decryptor = SecretDecryptor(context.keyring)
        self._busy: set[str] = set()
        self._retries: dict[tuple[str, ExportedFile], _Retry] = {}
        self._finished = Watch("")

    async def run(self) -> None:
        """Runs until canceled."""
        self._busy, self._retries = set(), {}
        retrying = RetryBackoff()
        async with asyncio.TaskGroup() as group:
            while True:
                state, finished = self._context.store.state, self._finished.count
                try:
                    wake_at = await self._step(state, group) if state.peerings else None
                except WarrenError as error:
                    logger.warning("could not record the status of imported files: %s", error)
                    await retrying.wait()
                    continue
                retrying.succeeded()
                await self._wait_change(state, finished, wake_at)

    async def _step(self, state: ClusterState, group: asyncio.TaskGroup) -> datetime | None:
        """Starts the transfers that are due, and returns the time at which more will be."""
        now = self._context.now()
        plan = imported_files.decide(state, now)
        due = {(peering, file) for peering, found in plan.due.items() for file in found}
        self._retries = {key: retry for key, retry in self._retries.items() if key in due}
        waiting = {key: each.at for key, each in self._retries.items() if each.at > now}
        for peering in plan.due.keys() - self._busy:
            if ready := [file for file in plan.due[peering] if (peering, file) not in waiting]:
                self._busy.add(peering)
                group.create_task(self._import_all(peering, ready))
        if plan.commands:
            await self._context.store.commit(Batch(commands=plan.commands))
        return min(filter(None, (plan.wake_at, *waiting.values())), default=None)

    async def _wait_change(
        self, before: ClusterState, finished: int, wake_at: datetime | None
    ) -> None:
        """Waits for a relevant change, so that other writes cause no work for each peering."""
        store, was_locked = self._context.store, self._decryptor.is_locked(before)
        left = None if wake_at is None else (wake_at - self._context.now()).total_seconds()

        def has_changed() -> bool:
            return (
                self._finished.count != finished
                or self._decryptor.is_locked(store.state) != was_locked
                or imported_files.have_changed(before, store.state)
                or (wake_at is not None and wake_at <= self._context.now())
            )

        await wait_until(has_changed, store.changes, self._finished, timeout=left)
        if self._decryptor.is_locked(store.state) != was_locked:
            self._retries.clear()

    async def _import_all(self, peering: str, due: list[ExportedFile]) -> None:
        for file in due:
            try:
                await self._import(peering, file)
            except WarrenError as error:
                logger.warning("could not store %s %s: %s", file.kind.value, file.name, error)
            # A revision that was stored is not due any more, so its entry is dropped.
            last = self._retries.get((peering, file))
            backoff = (last.backoff if last is not None else BACKOFF).failed()
            self._retries[peering, file] = _Retry(backoff, self._context.now() + backoff.length)
        self._busy.remove(peering)
        self._finished.set(peering)

    async def _import(self, peering: str, file: ExportedFile) -> None:
        """Stores one revision, or records why that is not possible."""
        store, now = self._context.store, self._context.now
        value, problem = b"", ""
        if file.kind is FileKind.SECRET:
            await ensure_secret_keys(self._context)
            problem = LOCKED if self._decryptor.is_locked(store.state) else ""
        try:
            value = b"" if problem else await self._fetch(peering, file)
        except WarrenError as error:
            problem = f"cannot get the value from {peering}: {error}"
        state = store.state
        if not imported_files.still_due(state, peering, file, now()):
            return
        found = references.stored(state, file.kind)[file.name]
        if not (problem := problem or await self._store(state, found, file, value)):
            return
        if command := imported_files.record_failure(found, file, problem, now()):
            logger.warning("%s %s: %s", file.kind.value, file.name, problem)
            await store.commit(command)

    async def _store(
        self, state: ClusterState, found: Versioned, file: ExportedFile, value: bytes
    ) -> str:
        """Stores the value as a user's would be stored. Returns the reason if it is refused."""
        peer, now = found.spec.from_, self._context.now()
        try:
            secrets.check_value(file.kind, file.name, value, is_new=False)
            secrets.check_users(state, file.kind, file.name, value)
            put = self._put(state, found, value, now)
        except (InvalidInput, FailedPrecondition) as error:
            return f"cannot use the value from {peer}: {stream_problems.printable(str(error))}"
        except Exception as error:  # noqa: BLE001 - it is recorded as the problem
            # A peer's value must not stop the manager. The error's text might contain the value.
            return f"cannot use the value from {peer}: its check raised {type(error).__name__}"
        record = imported_files.record_stored(found, file)
        if put is None:
            await self._context.store.commit(record)
            return ""
        await self._context.store.commit(Transaction(commands=(record, put), by=put.by, now=now))
        number = found.newest_number + 1
        logger.info("stored %s %s version %d from %s", file.kind.value, file.name, number, peer)
        return ""

    def _put(
        self, state: ClusterState, found: Versioned, value: bytes, now: datetime
    ) -> PutSecret | PutConfig | None:
        """Returns the command for a new version, or None if the latest has the value already."""
        fields: dict[str, Any] = {
            "spec": found.spec,
            "expected_version": found.version,
            "mark": self._context.new_id(),
            "by": f"peer {found.spec.from_}",
            "now": now,
        }
        if isinstance(found, VersionedConfig):
            text = secrets.next_config(found, value, now)
            return PutConfig(value=text, **fields) if text is not None else None
        newest = found.newest if found.versions else None
        version = self._decryptor.sealer(state).successor(newest, found.spec.name, value, now)
        return PutSecret(value=version, **fields) if version is not None else None
