"""Tests the importer's loop against a real exporter, with a direct call in place of the stream."""

import asyncio
import logging
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, replace
from datetime import timedelta
from typing import Any

import pytest
from warren.core.base import imported_files
from warren.manager.federation.files import LOCKED, FileExporter, FileImporter
from warren.manager.workers.task_files import SecretDecryptor
from warren.model.catalogs import Catalog, ExportedFile
from warren.model.errors import InvalidInput
from warren.model.secrets import VALUE_BYTES_MAX, FileImport, SecretReference
from warren.state.commands import SetPeeringCatalog
from warren.store.store import snapshot_chunks
from warren.testing.builders import a_spec
from warren.testing.federation_builders import a_peering, federated

from tests.unit.manager.api.test_autolock import a_lock, lock
from tests.unit.manager.api.test_secrets import ONE, TWO, an_apply, apply, apply_service, opened
from tests.unit.manager.manager_kit import M1, Kit, a_cluster_state, a_kit

MINUTE = timedelta(minutes=1)


@dataclass
class Pair:
    west: Kit
    east: Kit
    forged: bytes | None = None
    """A value that west sends in place of the real one."""
    requests: int = 0

    async def fetch(self, peering: str, file: ExportedFile) -> bytes:
        self.requests += 1
        if peering == "silent":
            await asyncio.Event().wait()
        if self.forged is not None:
            return self.forged
        return FileExporter(self.west.context).value("east", file)

    async def export(self, value: bytes, name: str = "db", peering: str = "west") -> None:
        await apply(self.west, an_apply(name, value, export_to=("east",)))
        catalog = Catalog(
            cluster_id="c1", files=imported_files.exported_files(self.west.state, "east")
        )
        command = SetPeeringCatalog(name=peering, access_id="", catalog=catalog)
        await self.east.context.store.commit(command)

    @asynccontextmanager
    async def leading(self) -> AsyncIterator[None]:
        task = asyncio.create_task(FileImporter(self.east.context, self.fetch).run())
        yield
        task.cancel()
        with suppress(asyncio.CancelledError):
            await task

    async def wait(self, condition: Callable[[FileImport], object]) -> FileImport:
        async with asyncio.timeout(10):
            while not condition(found := self.east.state.secrets["db"].imported or FileImport()):
                await self.east.wait_newer_state(self.east.state.index)
        return found

    async def wait_current(self) -> None:
        file = imported_files.offered(self.east.state, self.east.state.secrets["db"])
        await self.wait(lambda progress: file and progress.revision == file.revision)

    def advance(self, time: timedelta) -> None:
        self.east.clock.advance(time)
        self.east.context.store.wake()


@asynccontextmanager
async def a_pair(**spec: Any) -> AsyncIterator[Pair]:
    """Yields two clusters. East imports the secret `db`, whose first value is ONE."""
    state = a_cluster_state(nodes=[M1])
    async with (
        a_kit(federated(state, peerings=[a_peering("east")])) as west,
        a_kit(federated(state, peerings=[a_peering("west"), a_peering("silent")])) as east,
    ):
        pair = Pair(west, east)
        await apply(east, an_apply(from_="west", **spec))
        await pair.export(ONE)
        async with pair.leading():
            await pair.wait_current()
        yield pair


async def test_a_new_value_is_sealed_locally_and_starts_one_rollout(
    caplog: pytest.LogCaptureFixture,
) -> None:
    caplog.set_level(logging.DEBUG)
    async with a_pair() as pair, pair.leading():
        await apply_service(
            pair.east, a_spec(secrets=(SecretReference(name="db"),)), "image", "secrets"
        )

        await pair.export(TWO)
        await pair.wait_current()

        state = pair.east.state
        assert opened(pair.east) == [ONE, TWO]
        assert [each.started_by for each in state.services["web"].rollouts] == ["peer west"]
        assert state.audit is not None
        assert '"by":"peer west"' in state.audit.line
        assert TWO not in b"".join(snapshot_chunks(state)) + caplog.text.encode()


async def test_a_new_leader_continues_the_delay() -> None:
    async with a_pair(delay=10 * MINUTE) as pair:
        async with pair.leading():
            await pair.export(TWO)
            await pair.wait(lambda progress: progress.pending)
        pair.advance(9 * MINUTE)

        async with pair.leading():
            await apply(pair.east, an_apply(labels={"changed": "meanwhile"}))
            assert (opened(pair.east), pair.requests) == ([ONE], 1)
            pair.advance(MINUTE)
            await pair.wait_current()

        assert opened(pair.east) == [ONE, TWO]


async def test_a_value_that_is_reverted_during_the_delay_makes_no_version() -> None:
    async with a_pair(delay=MINUTE) as pair, pair.leading():
        await pair.export(TWO)
        bad = await pair.wait(lambda progress: progress.pending)
        await pair.export(ONE)
        await pair.wait(lambda progress: progress.pending != bad.pending)

        pair.advance(MINUTE)
        await pair.wait_current()

        assert opened(pair.east) == [ONE]


@pytest.mark.parametrize(
    ("value", "reason"),
    [
        (b"", "must not be empty"),
        (bytes(VALUE_BYTES_MAX + 1), "512001 bytes exceeds the limit of 500 KiB"),
        (b"a\0b", "PASSWORD"),
    ],
    ids=["empty", "large", "unusable"],
)
async def test_a_bad_value_is_refused_and_tried_again(value: bytes, reason: str) -> None:
    async with a_pair() as pair, pair.leading():
        spec = a_spec(secrets=(SecretReference(name="db", env="PASSWORD"),))
        await apply_service(pair.east, spec, "image", "secrets")
        pair.forged = value

        await pair.export(TWO)
        failed = await pair.wait(lambda progress: progress.problem)

        assert failed.problem.startswith("cannot use the value from west: db.value: ")
        assert reason in failed.problem
        assert (opened(pair.east), pair.requests) == ([ONE], 2)
        pair.forged = None
        await apply(pair.east, an_apply(labels={"after": "the backoff has begun"}))
        pair.advance(MINUTE)
        await pair.wait_current()


@pytest.mark.parametrize(
    ("side", "problem", "requests"),
    [("east", LOCKED, 1), ("west", f"cannot get the value from west: {LOCKED}", 2)],
)
async def test_a_locked_manager_transfers_nothing(side: str, problem: str, requests: int) -> None:
    async with a_pair() as pair:
        kit, key = getattr(pair, side), a_lock()
        await pair.export(TWO)
        await lock(kit, key)
        kit.context.keyring.__init__()

        async with pair.leading():
            failed = await pair.wait(lambda progress: progress.problem)
            assert (failed.problem, pair.requests) == (problem, requests)
            kit.context.keyring.unlock("c1", kit.state.secret_keys, key.key)
            await apply(pair.east, an_apply(labels={"after": "the backoff has begun"}))
            pair.advance(MINUTE)
            await pair.wait_current()

        assert SecretDecryptor(pair.east.context.keyring).newest(pair.east.state, "db") == TWO


async def test_a_value_that_breaks_a_parser_does_not_stop_the_leader(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async with a_pair() as pair:
        await pair.export(TWO)
        monkeypatch.setattr("warren.core.plans.secrets.check_users", lambda *words: int(words[-1]))

        async with pair.leading():
            failed = await pair.wait(lambda progress: progress.problem)

        assert failed.problem == "cannot use the value from west: its check raised ValueError"


async def test_a_silent_peer_does_not_delay_another() -> None:
    async with a_pair() as pair, pair.leading():
        await apply(pair.east, an_apply("a", from_="silent"))
        await pair.export(ONE, "a", peering="silent")

        await pair.export(TWO)
        await pair.wait_current()

        assert (opened(pair.east), opened(pair.east, "a")) == ([ONE, TWO], [])


async def test_a_value_is_dropped_if_the_import_ends_during_its_transfer() -> None:
    async with a_pair() as pair:
        await pair.export(TWO)

        async def fetch(peering: str, file: ExportedFile) -> bytes:
            await apply(pair.east, an_apply(from_=""))
            return TWO

        (file,) = imported_files.exported_files(pair.west.state, "east")
        await FileImporter(pair.east.context, fetch)._import("west", file)

        assert opened(pair.east) == [ONE]


async def test_ending_the_import_keeps_the_value_and_allows_a_local_one() -> None:
    async with a_pair(delay=MINUTE) as pair:
        before = pair.east.state.secrets["db"].spec
        with pytest.raises(InvalidInput, match="db is imported from west"):
            await apply(pair.east, an_apply(value=TWO))

        ended = await apply(pair.east, an_apply(from_=""))
        await apply(pair.east, an_apply(value=TWO))

        assert ended.after == replace(before, from_="", delay=timedelta())
        assert (opened(pair.east), pair.east.state.secrets["db"].imported) == ([ONE, TWO], None)
